// The options of one member of a cluster: those of etcd that raftkit itself understands.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/config_cluster.hpp"
#include "raftkit/config_parse.hpp"
#include "raftkit/config_table.hpp"
#include "raftkit/config_tls.hpp"

namespace raftkit::config {

inline constexpr std::string_view kDefaultName = "default";
inline constexpr std::string_view kDefaultPeerUrl = "http://localhost:2380";
inline constexpr std::string_view kDefaultInitialCluster = "default=http://localhost:2380";
inline constexpr std::uint64_t kDefaultSnapshotCount = 100'000;
inline constexpr std::uint64_t kDefaultSnapshotCatchupEntries = 5'000;
inline constexpr std::uint64_t kMinSnapshotBytesPerSecond = 65'536;

enum class ClusterState {
  new_cluster,  ///< "new": all members start together
  existing      ///< this member was added to a running cluster
};

enum class LogStorageKind {
  wal,     ///< the write-ahead log
  leveldb  ///< LevelDB
};

/// What the options hold without flags, environment and file. initial_cluster, its state and token,
/// and log_storage apply only while there is no log.
struct MemberOptions {
  std::string config_file;
  std::string name{kDefaultName};
  std::string data_dir;  ///< empty: "<name>.etcd"
  LogStorageKind log_storage = LogStorageKind::wal;
  std::uint64_t snapshot_count = kDefaultSnapshotCount;
  std::uint64_t snapshot_catchup_entries = kDefaultSnapshotCatchupEntries;
  std::uint64_t snapshot_bytes_per_second = 0;  ///< 0: no limit
  std::uint64_t max_snapshots = 5;              ///< has no effect: one snapshot is kept
  std::uint64_t max_wals = 5;                   ///< 0: any number
  Milliseconds heartbeat_interval{100};
  Milliseconds election_timeout{1000};
  std::vector<Url> listen_peer_urls = parse_url_list(kDefaultPeerUrl).value();
  std::vector<Url> initial_advertise_peer_urls = parse_url_list(kDefaultPeerUrl).value();
  std::string initial_cluster{kDefaultInitialCluster};
  ClusterState initial_cluster_state = ClusterState::new_cluster;
  std::string initial_cluster_token = "etcd-cluster";
  bool pre_vote = true;
  bool force_new_cluster = false;
  std::string log_level = "info";
  std::vector<std::string> log_outputs = {"default"};
  std::string logger = "capnslog";
  std::string wal_dir;                        ///< empty: the log lies in the data directory
  bool initial_election_tick_advance = true;  ///< NodeOptions::shorten_first_wait
  bool unsafe_no_fsync = false;               ///< nothing is made durable
  /// Of the port for members. Versions of TLS and cipher suites count for the embedder's, too.
  PortTls peer_tls;
  /// Take certificates of members that are for other hosts than theirs.
  bool skip_peer_san_verification = false;
  std::uint64_t self_signed_cert_validity = 1;  ///< years
  /// Peer URLs of the running cluster that this member was added to. If there are any,
  /// initial_cluster and initial_cluster_state are not used.
  std::vector<Url> initial_join = {};
  /// The backup that a new cluster starts from. It takes precedence over LaunchOptions::seed.
  std::string initial_backup = {};
  /// The file to which run_until_signal() writes a backup on SIGUSR1.
  std::string backup_file = {};
  /// This member is a witness. It must be the same at every start. launch() then does not call
  /// LaunchOptions::state_machine, and Instance::state_machine() is witness_state_machine().
  bool witness = false;
  /// The names of the witnesses in initial_cluster. All initial members need the same.
  std::vector<std::string> initial_witnesses = {};
  std::uint64_t max_repairs = 3;  ///< HealthOptions::max_repairs

  /// Whole heartbeat intervals in an election timeout, at least 5 if validate() agrees.
  [[nodiscard]] std::uint64_t election_timeout_ticks() const {
    return election_timeout / heartbeat_interval;
  }
};

/// Adds the rows of all members of `options`, and a check that runs complete() and validate(). A
/// parse() that gives a Run therefore leaves options that may be used. `options` must outlive the
/// table and stay in place.
void add_member_options(OptionTable& table, MemberOptions& options);

/// Adds --witness and --initial-witnesses. They are not among the options above, because the
/// program must be prepared to run without its state machine.
void add_witness_options(OptionTable& table, MemberOptions& options);

/// Fills in what follows from other options, as etcd does, and says so: the data directory and the
/// initial cluster from the name, the counts around snapshots if they are 0.
[[nodiscard]] std::vector<Notice> complete(MemberOptions& options);

/// The rules for every start. Errors: invalid_option, naming option, value and remedy.
[[nodiscard]] Result<void> validate(const MemberOptions& options);

/// The rules for a first start, to be checked only while there is no log: afterwards these options
/// may hold anything. Gives the members that --initial-cluster names. With ClusterState::existing
/// their IDs mean nothing, because the running cluster has given others. Host names are compared in
/// any letter case, and not resolved. Errors: invalid_option, naming option, value and remedy ·
/// not_supported: as member_id.
[[nodiscard]] Result<InitialCluster> validate_bootstrap(const MemberOptions& options);
/// As etcd and launch() do it: if this member's URLs differ in the two options, compares the
/// addresses that `look_up` gives for their hosts.
[[nodiscard]] Result<InitialCluster> validate_bootstrap(const MemberOptions& options,
                                                        const HostLookup& look_up);

// For options of an embedder that hold URLs; `option` is the name without dashes.

/// Addresses to bind to: an IP address or "localhost", a port up to 65535, each port once; http,
/// and https if the program serves that. Errors: invalid_option.
[[nodiscard]] Result<void> check_listen_urls(std::string_view option,
                                             std::span<const Url> urls,
                                             bool serves_https = false);
/// URLs to listen on, with the name of their option.
struct ListenOption {
  std::string_view name;
  std::span<const Url> urls;
  bool serves_unix = false;   ///< the program serves unix and unixs there
  bool shares_ports = false;  ///< it serves plain and encrypted connections at one address
};
/// As check_listen_urls() for a program that serves https.
[[nodiscard]] Result<void> check_listen_option(const ListenOption& option);
/// That no two of them need the same port of one address, for which the second listener would blame
/// another process. 0.0.0.0 has the addresses of IPv4, [::] has all. Errors: invalid_option.
[[nodiscard]] Result<void> check_listeners(std::span<const ListenOption> options);
/// Addresses for others to connect to: any host, but some host. Errors: invalid_option.
[[nodiscard]] Result<void> check_advertise_urls(std::string_view option, std::span<const Url> urls);

}  // namespace raftkit::config
