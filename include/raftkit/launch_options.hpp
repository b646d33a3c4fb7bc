// The options with which a member or a host starts, and their parsing. This header does not include
// Asio.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/config.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/group_stores.hpp"
#include "raftkit/host_types.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/metrics_sink.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/storage.hpp"
#include "raftkit/transport.hpp"
#include "raftkit/tunnel.hpp"

namespace raftkit {

namespace detail {
struct AnyExecutor;
}

/// Makes or opens the state machine. Called once, by launch(), after the data directory is locked
/// and the log opened. An exception counts as state_machine_failed.
using StateMachineFactory =
    std::function<Result<std::unique_ptr<StateMachine>>(const StateMachineHome& home)>;

/// Makes or opens a log of the embedder's own. It must create `directory`: if that is missing
/// later, the log is taken for lost.
using LogFactory = std::function<Result<std::unique_ptr<LogStorage>>(storage::Disk& disk,
                                                                     const std::string& directory)>;

struct LaunchOptions {
  config::MemberOptions member;       ///< completed and validated by launch()
  StateMachineFactory state_machine;  ///< must be set, except for a witness

  /// What all members shall know about this one, e.g. where clients reach it
  /// (kClientUrlsAttribute).
  std::map<std::string, std::string> attributes;
  /// What GET /version on the peer port answers; empty: as TcpTransportOptions.
  std::string version_json;
  std::size_t max_command_bytes = NodeOptions{}.max_command_bytes;
  /// The last word on everything else, e.g. `[](NodeOptions& node) { node.retained_bytes = 0; }`;
  /// but not on who the member is: changing that is an error.
  std::function<void(NodeOptions&)> tune;

  std::shared_ptr<LogSink> log_sink = null_log_sink();
  std::shared_ptr<MetricsSink> metrics;
  storage::Disk* disk = nullptr;      ///< null: the operating system's
  RequestAnswer answer = {};          ///< as NodeOptions::answer
  LogFactory log = {};                ///< in place of --log-storage, for members that begin with it
  std::uint32_t program_version = 0;  ///< as in TcpTransportOptions
  AdmitProgram admit_program = {};    ///< as in TcpTransportOptions
  std::string admin_tool = {};        ///< as in TcpTransportOptions
  SeedFactory seed = {};              ///< the data of a new cluster; empty: it starts without any
  std::shared_ptr<Tunnel> tunnel = nullptr;  ///< as in TcpTransportOptions
};

/// The arguments of launch_host().
struct HostLaunchOptions {
  /// launch_host() completes and validates them. It refuses the options that concern a single
  /// group: --force-new-cluster, --initial-backup, --backup-file and --log-storage leveldb.
  config::MemberOptions member;
  /// Changes the other settings, e.g. `[](HostOptions& host) { host.apply_threads = 4; }`. It must
  /// not change `cluster`, `self.id` or `self.store`.
  std::function<void(HostOptions&)> tune = {};

  std::shared_ptr<LogSink> log_sink = null_log_sink();
  std::shared_ptr<MetricsSink> metrics = nullptr;
  storage::Disk* disk = nullptr;  ///< null: the operating system's
  /// As in WalLogOptions. Keep it well below HostOptions::max_log_bytes, because the host frees
  /// whole segments.
  std::uint64_t segment_bytes = storage::WalLogOptions{}.segment_bytes;
  /// The default for all groups. The transport is sized for it, and a group's limit is lowered to
  /// what it carries.
  std::size_t max_command_bytes = NodeOptions{}.max_command_bytes;

  std::map<std::string, std::string> attributes = {};  ///< as in LaunchOptions
  std::string version_json = {};                       ///< as in LaunchOptions
  std::uint32_t program_version = 0;                   ///< as in TcpTransportOptions
  AdmitProgram admit_program = {};                     ///< as in TcpTransportOptions
  std::string admin_tool = {};                         ///< as in TcpTransportOptions

  /// With this factory the host owns its replicas; see HostParts::state_machine. The home's
  /// directory exists only if the state machine creates it.
  std::function<Result<std::unique_ptr<StateMachine>>(GroupId, const StateMachineHome&)>
      state_machine = {};
  /// As in HostParts. The options begin with the settings of --pre-vote, --snapshot-count and the
  /// like.
  std::function<void(GroupId, NodeOptions&)> tune_group = {};

  // Parts of the application's own. HostParts says which interfaces they need.
  std::shared_ptr<Tunnel> tunnel = nullptr;  ///< as in TcpTransportOptions
  LogFactory log = {};  ///< it must be set at the first start and all later ones, or never
  /// Opens the stores for `directory`. Their erase() must also remove the files of the group's
  /// state machine.
  std::function<Result<std::unique_ptr<GroupStores>>(storage::Disk& disk,
                                                     const std::string& directory)>
      stores = {};
  /// A TransportFactory. The options of the peer port, TLS included, do not apply to its transport.
  std::function<std::unique_ptr<Transport>(const detail::AnyExecutor&)> transport = {};
  /// The cluster that a new host joins, with --initial-cluster-state existing. It then asks no
  /// other host for the ID, which it could not do through `transport`.
  std::optional<ClusterId> cluster = {};
};

/// The exit status of a member that was removed from the cluster. Restarting such a member is
/// useless, so list this status in RestartPreventExitStatus= of a systemd unit.
inline constexpr int kRemovedExitStatus = 3;

struct ProgramStart {
  std::shared_ptr<LogSink> log;         ///< writes to --log-outputs
  std::optional<int> exit_status = {};  ///< if set, exit with this status; `log` is null
};

/// Parses the command line, the environment and the configuration file into the variables that
/// `table` is bound to. Prints the help text, the version or the error, if there is one. Otherwise
/// opens the log and logs which options are set. `member` is the object that was passed to
/// config::add_member_options().
///
/// Also ignores SIGPIPE and SIGXFSZ, so that a write to a closed pipe, or to a file at its size
/// limit, fails instead of killing the process.
[[nodiscard]] ProgramStart start_program(const config::OptionTable& table,
                                         const config::MemberOptions& member,
                                         int argc,
                                         const char* const* argv);

/// Does the same for a program that has only etcd's options, and sets `member` and `log_sink` of
/// `options`. Returns a status if the program must exit, as after --help or an error.
[[nodiscard]] std::optional<int> start_program(LaunchOptions& options,
                                               int argc,
                                               const char* const* argv);

/// Logs why the process cannot start. Returns the exit status 1.
[[nodiscard]] int report(LogSink& log, const Error& error);

}  // namespace raftkit
