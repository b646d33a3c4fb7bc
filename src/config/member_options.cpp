#include "raftkit/config_member.hpp"

namespace raftkit::config {

namespace {

constexpr std::uint64_t kMostYears = 100;
// Far beyond any log, and what is kept for slow followers is a multiple that must not overflow.
constexpr std::uint64_t kMaxEntries = 100'000'000'000'000'000;

void add_name_and_places(OptionTable& table, MemberOptions& options) {
  table.add({.name = std::string(kConfigFileOption),
             .group = "Member",
             .help = "Path to a YAML file with options. It replaces all other flags and the "
                     "environment."},
            bind_plain(options.config_file));
  table.add({.name = "name", .group = "Member", .help = "Human-readable name of this member."},
            bind_plain(options.name));
  table.add({.name = "data-dir",
             .group = "Member",
             .help = "Path to the data directory.",
             .default_text = "${name}.etcd"},
            bind_plain(options.data_dir));
  table.add({.name = "wal-dir",
             .group = "Member",
             .help = "Path to a directory for the log, on a device of its own, e.g.; the same at "
                     "every start. Left out, the log lies in the data directory."},
            bind_plain(options.wal_dir));
  table.add({.name = "log-storage",
             .group = "Member",
             .help = "How the log lies on the disk: as a write-ahead log, or in LevelDB. A member "
                     "stays with what it began with.",
             .scope = OptionScope::first_start},
            bind_choice(options.log_storage,
                        {{"wal", LogStorageKind::wal}, {"leveldb", LogStorageKind::leveldb}}));
}

void add_snapshots_and_timing(OptionTable& table, MemberOptions& options) {
  table.add({.name = "snapshot-count",
             .group = "Member",
             .help = "Number of applied entries that trigger a snapshot. 0 means the default."},
            bind(options.snapshot_count, {.minimum = {}, .maximum = kMaxEntries}));
  table.add({.name = "snapshot-catchup-entries",
             .group = "Member",
             .help = "Number of entries kept behind a snapshot, from which slow followers catch up "
                     "without it; those of the last 64 MiB are kept, too. 0 means the default."},
            bind(options.snapshot_catchup_entries, {.minimum = {}, .maximum = kMaxEntries}));
  table.add({.name = "snapshot-bytes-per-second",
             .group = "Member",
             .help = "Most bytes of a snapshot that go to another member in a second, at least " +
                     std::to_string(kMinSnapshotBytesPerSecond) + "; 0 for no limit."},
            bind(options.snapshot_bytes_per_second));
  table.add({.name = "max-snapshots",
             .group = "Member",
             .help = "Has no effect: a member keeps only its latest snapshot.",
             .scope = OptionScope::never},
            bind(options.max_snapshots));
  table.add({.name = "max-wals",
             .group = "Member",
             .help = "Most files of the write-ahead log to retain that are not needed any more, 0 "
                     "for any number. They are used again, which is faster than new ones."},
            bind(options.max_wals));
  table.add({.name = "heartbeat-interval",
             .group = "Member",
             .help = "Time between heartbeats of the leader.",
             .unit = "ms"},
            bind(options.heartbeat_interval, {.minimum = Milliseconds{1}, .maximum = {}}));
  table.add(
      {.name = "election-timeout",
       .group = "Member",
       .help = "Time without a leader after which a follower campaigns, at least 5 heartbeat "
               "intervals; fractions of a heartbeat interval do not count.",
       .unit = "ms"},
      bind(options.election_timeout, {.minimum = Milliseconds{1}, .maximum = Milliseconds{50000}}));
  table.add({.name = "initial-election-tick-advance",
             .group = "Member",
             .help = "At the start, leave out most of the time that a member waits for a leader. A "
                     "member that is a cluster by itself does not wait at all."},
            bind(options.initial_election_tick_advance));
  table.add({.name = "listen-peer-urls",
             .group = "Member",
             .help = "List of URLs to listen on for other members; IP addresses or localhost."},
            bind(options.listen_peer_urls));
}

void add_clustering_group(OptionTable& table, MemberOptions& options) {
  table.add(
      {.name = "initial-advertise-peer-urls",
       .group = "Clustering",
       .help = "List of this member's peer URLs, as the others reach it. At the first start it "
               "must equal its entry in --initial-cluster. A changed value at a later start "
               "replaces the recorded URLs if those no longer answer."},
      bind(options.initial_advertise_peer_urls));
  table.add({.name = "initial-cluster",
             .group = "Clustering",
             .help = "All members as name=URL, with commas between them; a name may stand several "
                     "times. If only --name is changed: its advertised peer URLs.",
             .scope = OptionScope::first_start},
            bind(options.initial_cluster));
  table.add(
      {.name = "initial-cluster-state",
       .group = "Clustering",
       .help = "Whether all members start together, or this one was added to a running "
               "cluster.",
       .scope = OptionScope::first_start},
      bind_choice(options.initial_cluster_state,
                  {{"new", ClusterState::new_cluster}, {"existing", ClusterState::existing}}));
  table.add({.name = "initial-cluster-token",
             .group = "Clustering",
             .help = "Keeps clusters apart: equal members with another token have other IDs.",
             .scope = OptionScope::first_start},
            bind_plain(options.initial_cluster_token));
  table.add({.name = "pre-vote",
             .group = "Clustering",
             .help = "Ask whether an election could be won before starting it."},
            bind(options.pre_vote));
}

void add_logging_group(OptionTable& table, MemberOptions& options) {
  table.add({.name = "logger",
             .group = "Logging",
             .help = "Format of the log: capnslog (text), zap (JSON) or console (text, to any "
                     "outputs)."},
            bind_plain(options.logger));
  table.add({.name = "log-outputs",
             .group = "Logging",
             .help = "List of default (standard error), stderr, stdout and, except with capnslog, "
                     "file paths."},
            bind_plain(options.log_outputs));
  table.add({.name = "log-level",
             .group = "Logging",
             .help = "Least important lines to be logged: debug, info, warn, error, panic or "
                     "fatal."},
            bind_plain(options.log_level));
}

void add_security_group(OptionTable& table, MemberOptions& options) {
  add_port_tls(table, PortUse::peers, options.peer_tls);
  TlsOptions& tls = options.peer_tls.options;
  const std::vector<Choice<TlsVersion>> versions = {{"TLS1.2", TlsVersion::tls_1_2},
                                                    {"TLS1.3", TlsVersion::tls_1_3}};
  table.add({.name = "experimental-peer-skip-client-san-verification",
             .group = "Security",
             .help = "Let a member connect with a certificate that is for none of the hosts in its "
                     "peer URLs.",
             .file_key = "peer-transport-security.skip-client-san-verification"},
            bind(options.skip_peer_san_verification));
  table.add({.name = "cipher-suites",
             .group = "Security",
             .help = "Cipher suites by their IANA names, for members and clients; empty: all that "
                     "are strong."},
            bind_plain(tls.cipher_suites));
  table.add({.name = "tls-min-version",
             .group = "Security",
             .help = "Lowest version of TLS, for members and clients."},
            bind_choice(tls.min_version, versions));
  table.add({.name = "tls-max-version",
             .group = "Security",
             .help = "Highest version of TLS, for members and clients."},
            bind_choice(tls.max_version, versions));
  table.add({.name = "self-signed-cert-validity",
             .group = "Security",
             .help = "How long a certificate counts that this member makes for itself.",
             .unit = "years"},
            bind(options.self_signed_cert_validity, {.minimum = 1, .maximum = kMostYears}));
}

void add_unsafe_group(OptionTable& table, MemberOptions& options) {
  const std::string& page = table.program().operations_page;
  table.add({.name = "force-new-cluster",
             .group = "Unsafe",
             .help = "Go on as the only member of a new cluster, with the data that is here: for "
                     "when most members are gone for good. " +
                     (page.empty() ? "Leave" : "See " + page + ", and leave") +
                     " it out at the next start."},
            bind(options.force_new_cluster));
  table.add({.name = "unsafe-no-fsync",
             .group = "Unsafe",
             .help = "Make nothing durable, which is faster: a machine that loses its power loses "
                     "what was acknowledged. For tests."},
            bind(options.unsafe_no_fsync));
}

std::string cluster_of_one(const MemberOptions& options) {
  const std::string name = options.name.empty() ? std::string(kDefaultName) : options.name;
  std::string cluster;
  for (const Url& url : options.initial_advertise_peer_urls)
    cluster += (cluster.empty() ? "" : ",") + name + "=" + url.text();
  return cluster;
}

void default_if_zero(std::uint64_t& value,
                     std::uint64_t default_value,
                     const std::string& name,
                     std::vector<Notice>& notices) {
  if (value != 0) return;
  value = default_value;
  notices.push_back({LogLevel::info,
                     "zero_means_default",
                     "--" + name + "=0 means the default",
                     {{name, std::to_string(value)}}});
}

void warn_of_max_snapshots(const MemberOptions& options, Run& run) {
  if (!run.is_set("max-snapshots") || options.max_snapshots == MemberOptions{}.max_snapshots)
    return;
  run.notices.push_back({LogLevel::warn,
                         "option_unused",
                         "--max-snapshots=" + std::to_string(options.max_snapshots) +
                             " has no effect: a member keeps only its latest snapshot"});
}

}  // namespace

void add_member_options(OptionTable& table, MemberOptions& options) {
  add_name_and_places(table, options);
  add_snapshots_and_timing(table, options);
  add_clustering_group(table, options);
  add_security_group(table, options);
  add_logging_group(table, options);
  add_unsafe_group(table, options);
  table.add_check([&options](Run& run) -> Result<void> {
    for (Notice& notice : complete(options))
      run.notices.push_back(std::move(notice));
    warn_of_max_snapshots(options, run);
    if (auto valid = validate(options); !valid) return valid;
    return complete_port_tls(
        PortUse::peers, options.peer_tls, "listen-peer-urls", options.listen_peer_urls, run);
  });
}

std::vector<Notice> complete(MemberOptions& options) {
  std::vector<Notice> notices;
  if (options.data_dir.empty()) {
    options.data_dir = options.name + ".etcd";
    notices.push_back({LogLevel::warn,
                       "data_dir_default",
                       "no --data-dir is given, using one in the working directory",
                       {{"data-dir", options.data_dir}}});
  }
  default_if_zero(options.snapshot_count, kDefaultSnapshotCount, "snapshot-count", notices);
  default_if_zero(options.snapshot_catchup_entries,
                  kDefaultSnapshotCatchupEntries,
                  "snapshot-catchup-entries",
                  notices);
  // By value and not by whether it was set, as in etcd: the default of --initial-cluster holds for
  // the default name only.
  if (options.name != kDefaultName && options.initial_cluster == kDefaultInitialCluster)
    options.initial_cluster = cluster_of_one(options);
  return notices;
}

}  // namespace raftkit::config
