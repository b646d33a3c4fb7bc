#include "raftkit/config_member.hpp"

namespace raftkit::config {

namespace {

constexpr std::uint64_t kMostYears = 100;
// Far beyond any log, and what is kept for slow followers is a multiple that must not overflow.
constexpr std::uint64_t kMaxEntries = 100'000'000'000'000'000;

void add_name_and_places(OptionTable& table, MemberOptions& options) {
  table.add({.name = std::string(kConfigFileOption),
             .group = "Member",
             .help = "YAML file to read the options from. If it is set, all other flags and "
                     "environment variables are ignored, and those for security are refused."},
            bind_plain(options.config_file));
  table.add({.name = "name",
             .group = "Member",
             .help = "Name of this member. It identifies the member in --initial-cluster and in "
                     "member lists."},
            bind_plain(options.name));
  table.add({.name = "data-dir",
             .group = "Member",
             .help = "Directory in which this member stores its data.",
             .default_text = "${name}.etcd"},
            bind_plain(options.data_dir));
  table.add({.name = "wal-dir",
             .group = "Member",
             .help = "Separate directory for the Raft log, for example on a dedicated disk. Use "
                     "the same value at every start. By default the log is in the data directory."},
            bind_plain(options.wal_dir));
  table.add({.name = "log-storage",
             .group = "Member",
             .help = "Storage format of the Raft log: a write-ahead log (WAL) or LevelDB. A member "
                     "keeps the format that it started with.",
             .scope = OptionScope::first_start},
            bind_choice(options.log_storage,
                        {{"wal", LogStorageKind::wal}, {"leveldb", LogStorageKind::leveldb}}));
}

void add_snapshots_and_timing(OptionTable& table, MemberOptions& options) {
  table.add({.name = "snapshot-count",
             .group = "Member",
             .help = "The member takes a snapshot each time it has applied this many entries. 0 "
                     "selects the default."},
            bind(options.snapshot_count, {.minimum = {}, .maximum = kMaxEntries}));
  table.add({.name = "snapshot-catchup-entries",
             .group = "Member",
             .help = "Number of log entries that the member keeps after taking a snapshot, so that "
                     "a slow follower can catch up from the log. The last 64 MiB of entries are "
                     "kept as well. 0 selects the default."},
            bind(options.snapshot_catchup_entries, {.minimum = {}, .maximum = kMaxEntries}));
  table.add({.name = "snapshot-bytes-per-second",
             .group = "Member",
             .help = "Rate limit for sending a snapshot to another member, in bytes per second. "
                     "The lowest limit is " +
                     std::to_string(kMinSnapshotBytesPerSecond) + ". 0 means no limit."},
            bind(options.snapshot_bytes_per_second));
  table.add({.name = "max-snapshots",
             .group = "Member",
             .help = "Has no effect: a member keeps only its latest snapshot.",
             .scope = OptionScope::never},
            bind(options.max_snapshots));
  table.add({.name = "max-wals",
             .group = "Member",
             .help = "Maximum number of obsolete WAL files to keep. The member reuses them, which "
                     "is faster than creating new files. 0 means no limit."},
            bind(options.max_wals));
  table.add({.name = "max-repairs",
             .group = "Member",
             .help = "How often within 24 hours this member repairs damaged data by itself. After "
                     "that it exits, because its disk is failing. 0 forbids automatic repairs.",
             .is_replaceable = true},
            bind(options.max_repairs));
  table.add(
      {.name = "program-name",
       .group = "Member",
       .help = "Name of this program. A data directory refuses a program with another name, so "
               "give a renamed program its old one.",
       .default_text = "the program's own name",
       .is_replaceable = true},
      bind_plain(options.program_name));
  table.add({.name = "heartbeat-interval",
             .group = "Member",
             .help = "Interval at which the leader sends heartbeats.",
             .unit = "ms"},
            bind(options.heartbeat_interval, {.minimum = Milliseconds{1}, .maximum = {}}));
  table.add(
      {.name = "election-timeout",
       .group = "Member",
       .help =
           "Time that a follower waits without hearing from a leader before it starts an election. "
           "It is rounded down to whole heartbeat intervals, and must be at least 5 of them.",
       .unit = "ms"},
      bind(options.election_timeout, {.minimum = Milliseconds{1}, .maximum = Milliseconds{50000}}));
  table.add({.name = "initial-election-tick-advance",
             .group = "Member",
             .help = "Skip most of the election timeout after a start, so that a leader is elected "
                     "sooner. The member of a single-member cluster does not wait at all."},
            bind(options.initial_election_tick_advance));
  table.add({.name = "listen-peer-urls",
             .group = "Member",
             .help = "Comma-separated URLs on which this member accepts connections from other "
                     "members. Each host must be an IP address or localhost."},
            bind(options.listen_peer_urls));
}

void add_clustering_group(OptionTable& table, MemberOptions& options) {
  table.add({.name = "initial-advertise-peer-urls",
             .group = "Clustering",
             .help = "Comma-separated URLs at which the other members reach this member. At the "
                     "first start they must match this member's entry in --initial-cluster. If you "
                     "change them at a later start, the cluster records the new URLs, provided "
                     "that the old ones no longer answer."},
            bind(options.initial_advertise_peer_urls));
  table.add({.name = "initial-cluster",
             .group = "Clustering",
             .help = "All members of the cluster, as comma-separated name=URL pairs. Repeat a name "
                     "to give a member several URLs. If you set --name but not this option, the "
                     "cluster consists of this member at its --initial-advertise-peer-urls.",
             .scope = OptionScope::first_start},
            bind(options.initial_cluster));
  table.add(
      {.name = "initial-cluster-state",
       .group = "Clustering",
       .help = "Use new when all members start together to form a cluster. Use existing when this "
               "member has been added to a running cluster.",
       .scope = OptionScope::first_start},
      bind_choice(options.initial_cluster_state,
                  {{"new", ClusterState::new_cluster}, {"existing", ClusterState::existing}}));
  table.add({.name = "initial-cluster-token",
             .group = "Clustering",
             .help = "Text from which the cluster ID and the member IDs are derived, together with "
                     "the peer URLs. Give each cluster its own token, so that clusters with the "
                     "same URLs get different IDs.",
             .scope = OptionScope::first_start},
            bind_plain(options.initial_cluster_token));
  table.add({.name = "pre-vote",
             .group = "Clustering",
             .help = "Use Raft's pre-vote phase: a member starts an election only after a majority "
                     "has confirmed that it could win."},
            bind(options.pre_vote));
}

void add_status_page(OptionTable& table, MemberOptions& options) {
  const auto row = [](const char* name, const char* group, const char* help) {
    return Option{.name = name, .group = group, .help = help, .is_replaceable = true};
  };
  table.add(row("listen-status-urls",
                "Member",
                "URLs on which to serve a read-only status page of the cluster, with /livez and "
                "/readyz."),
            bind(options.listen_status_urls));
  table.add(row("status-cert-file", "Security", "TLS certificate (PEM) of the status page."),
            bind(options.status_tls.cert_file));
  table.add(row("status-key-file", "Security", "Private key (PEM) for --status-cert-file."),
            bind(options.status_tls.key_file));
  table.add(row("status-trusted-ca-file",
                "Security",
                "Trusted CA bundle (PEM). With it, clients of the status page need a certificate."),
            bind(options.status_tls.trusted_ca_file));
}

void add_join_and_backups(OptionTable& table, MemberOptions& options) {
  table.add({.name = "initial-join",
             .group = "Clustering",
             .help = "Peer URL of any member of the running cluster to which this member has been "
                     "added, or several URLs separated by commas. It replaces --initial-cluster "
                     "and --initial-cluster-state.",
             .scope = OptionScope::first_start,
             .is_replaceable = true},
            bind(options.initial_join));
  if (!table.program().has_backup_options) return;
  table.add({.name = "initial-backup",
             .group = "Clustering",
             .help = "Backup file from which a new cluster starts. Give the same backup to every "
                     "member in --initial-cluster.",
             .scope = OptionScope::first_start,
             .is_replaceable = true},
            bind_plain(options.initial_backup));
  table.add({.name = "backup-file",
             .group = "Member",
             .help = "File to which this member writes a backup when it receives SIGUSR1. The "
                     "previous backup is replaced only when the new one is complete.",
             .is_replaceable = true},
            bind_plain(options.backup_file));
}

bool is_standard_stream(const std::vector<std::string>& outputs) {
  return outputs.size() == 1 &&
         (outputs[0] == "default" || outputs[0] == "stderr" || outputs[0] == "stdout");
}

void add_logging_group(OptionTable& table, MemberOptions& options) {
  table.add({.name = "logger",
             .group = "Logging",
             .help = "Log format: capnslog (text), zap (JSON) or console (text). Only zap and "
                     "console can write to files or to several outputs."},
            bind_plain(options.logger));
  table.add({.name = "log-outputs",
             .group = "Logging",
             .help = "Comma-separated log destinations: default (standard error), stderr, stdout, "
                     "systemd/journal (also standard error) "
                     "or a file path. With a file or several outputs, --logger defaults to zap."},
            bind_plain(options.log_outputs));
  table.add(
      {.name = "log-level",
       .group = "Logging",
       .help =
           "Minimum severity of the messages to log: debug, info, warn, error, panic or fatal."},
      bind_plain(options.log_level));
}

void add_security_group(OptionTable& table, MemberOptions& options) {
  add_port_tls(table, PortUse::peers, options.peer_tls);
  TlsOptions& tls = options.peer_tls.options;
  const std::vector<Choice<TlsVersion>> versions = {{"TLS1.2", TlsVersion::tls_1_2},
                                                    {"TLS1.3", TlsVersion::tls_1_3}};
  table.add({.name = "experimental-peer-skip-client-san-verification",
             .group = "Security",
             .help = "Accept a connecting member even if the subject alternative names (SANs) of "
                     "its certificate match none of the hosts in its peer URLs.",
             .file_key = "peer-transport-security.skip-client-san-verification"},
            bind(options.skip_peer_san_verification));
  table.add(
      {.name = "cipher-suites",
       .group = "Security",
       .help =
           "Comma-separated IANA names of the TLS cipher suites to allow for members and clients. "
           "By default all suites with forward secrecy and authenticated encryption are allowed."},
      bind_plain(tls.cipher_suites));
  table.add({.name = "tls-min-version",
             .group = "Security",
             .help = "Minimum TLS version for connections with members and clients."},
            bind_choice(tls.min_version, versions));
  table.add({.name = "tls-max-version",
             .group = "Security",
             .help = "Maximum TLS version for connections with members and clients."},
            bind_choice(tls.max_version, versions));
  table.add({.name = "self-signed-cert-validity",
             .group = "Security",
             .help = "Validity period of the self-signed certificates that this member generates.",
             .unit = "years"},
            bind(options.self_signed_cert_validity, {.minimum = 1, .maximum = kMostYears}));
}

void add_unsafe_group(OptionTable& table, MemberOptions& options) {
  const std::string& page = table.program().operations_page;
  table.add(
      {.name = "force-new-cluster",
       .group = "Unsafe",
       .help =
           "Start a new single-member cluster from this member's data. Use this to recover when a "
           "majority of the members is permanently lost. It serves once, and then needs a start "
           "without it." +
           (page.empty() ? "" : " See " + page + ".")},
      bind(options.force_new_cluster));
  table.add(
      {.name = "withdraw-verdict",
       .group = "Unsafe",
       .help =
           "Take part in the cluster although an earlier run has stopped with a verdict, for "
           "example because this member seemed to have lost data. If the verdict was right, "
           "acknowledged writes can be lost. It serves once, and then needs a start without it.",
       .is_replaceable = true},
      bind(options.withdraw_verdict));
  table.add(
      {.name = "unsafe-no-fsync",
       .group = "Unsafe",
       .help =
           "Do not sync writes to disk (no fsync). Writes are faster, but a power failure can lose "
           "acknowledged writes. Use this only for tests."},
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
  const GuardedOptions guarded(table);
  add_name_and_places(table, options);
  add_snapshots_and_timing(table, options);
  add_clustering_group(table, options);
  add_join_and_backups(table, options);
  add_security_group(table, options);
  add_status_page(table, options);
  add_logging_group(table, options);
  add_unsafe_group(table, options);
  table.add_check([&options](Run& run) -> Result<void> {
    if (!run.is_set("logger") && options.logger == "capnslog" &&
        !is_standard_stream(options.log_outputs))
      options.logger = "zap";  // etcd's default since 3.5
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
                       "--data-dir is not set; using a data directory in the working directory",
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
    options.initial_cluster = options.implied_cluster = cluster_of_one(options);
  return notices;
}

}  // namespace raftkit::config
