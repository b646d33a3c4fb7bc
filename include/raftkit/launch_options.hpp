// The options with which a member or a host starts, and their parsing. This header does not include
// Asio.
//
// Tier: start.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "raftkit/config.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/group_stores.hpp"
#include "raftkit/host_types.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/metrics_sink.hpp"
#include "raftkit/placement.hpp"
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

/// What an operator may do with raftkit-ctl, which docs/reference/raftkit-ctl.md describes, and
/// what systemd learns.
struct ControlOptions {
  /// Whether the member opens the tool's local socket, and takes its commands from other members.
  bool is_enabled = true;
  /// Decides on each command by its name, such as "remove". The operator sees the message of an
  /// error, also in a remedy of the status, which asks before it advises a command. Several threads
  /// may call it at once. If it is empty, all commands are permitted.
  std::function<Result<void>(std::string_view command)> permit = {};
  /// Whether the member reports its start and its readiness to systemd, and keeps the unit's
  /// watchdog content. run_until_signal() then also reports the stop. Leave it off if the program
  /// notifies systemd itself. The flag --notify-systemd of start_program() sets it.
  bool notifies_systemd = false;
  /// The status warns if the last backup is older than this. It never does before the first backup,
  /// or if this is 0. The flag --max-backup-age of start_program() sets it.
  std::chrono::nanoseconds max_backup_age = std::chrono::hours(26);
  /// The TLS settings of the program's own ports. The status has a problem for as long as their
  /// files cannot be reloaded.
  std::vector<TlsOptions> watched_tls = {};
};

class ClientCall;

/// The port on which a typed machine serves raftkit::connect(), and clients in other languages.
/// start_program() sets the first five fields from etcd's flags.
struct ClientPortOptions {
  /// --listen-client-urls
  std::vector<config::Url> listen_urls = config::parse_url_list("http://localhost:2379").value();
  /// --advertise-client-urls. If it is empty, clients are told `listen_urls`, which then cannot
  /// have a wildcard address.
  std::vector<config::Url> advertise_urls = {};
  /// --cert-file, --key-file, --trusted-ca-file and the like.
  config::PortTls tls = {};
  /// --cors: the origins whose web pages may call.
  std::vector<std::string> origins = {};
  /// --host-whitelist: the names that requests without TLS may have in their Host header. If it is
  /// empty, all may.
  std::vector<std::string> host_whitelist = {};
  /// The most connections. The port never takes more than half of the process's descriptors.
  std::size_t max_connections = 10'000;
  /// The memory for the requests and the answers on their way. One address gets half of it at most.
  std::size_t max_held_bytes = std::size_t{256} << 20;
  /// Decides on each request of a client, who gets an error or an exception as permission_denied.
  /// It runs on the port's one thread, so it must not block. If it is empty, all may do anything.
  std::function<Result<void>(const ClientCall&)> admit = {};
};

/// The options with which launch() or Service::start() starts a member.
struct LaunchOptions {
  /// The member's name, directory, addresses and other command-line options. launch() completes and
  /// validates them.
  config::MemberOptions member;
  /// Makes or opens the state machine. It is required, except for a witness.
  StateMachineFactory state_machine;

  /// The attributes that this member publishes to all members, such as its client URLs
  /// (kClientUrlsAttribute).
  std::map<std::string, std::string> attributes;
  /// The answer to GET /version on the peer port. If it is empty, the default of
  /// TcpTransportOptions::version_json applies.
  std::string version_json;
  /// The size of the largest command (NodeOptions::max_command_bytes). launch() sizes the transport
  /// for it.
  std::size_t max_command_bytes = NodeOptions{}.max_command_bytes;
  /// Changes the NodeOptions that launch() has derived, before the node starts. An example is
  /// `[](NodeOptions& node) { node.retained_bytes = 0; }`. Changing the member's identity is an
  /// error.
  std::function<void(NodeOptions&)> tune;

  /// Receives the member's log lines. The default discards them.
  std::shared_ptr<LogSink> log_sink = null_log_sink();
  /// Receives the member's metrics. It may be null.
  std::shared_ptr<MetricsSink> metrics;
  /// The file system to use. If it is null, the member uses that of the operating system.
  storage::Disk* disk = nullptr;
  /// Answers the requests of Node::async_request(); see NodeOptions::answer.
  RequestAnswer answer = {};
  /// Opens a log of the application's own, in place of --log-storage. It applies to members that
  /// had it at their first start.
  LogFactory log = {};
  /// The application's version number, which each handshake tells the peer.
  std::uint32_t program_version = 0;
  /// Decides by a peer's version whether it may connect. If it is empty, all versions may.
  AdmitProgram admit_program = {};
  /// The name of the tool whose commands error messages suggest; see
  /// TcpTransportOptions::admin_tool.
  std::string admin_tool = {};
  /// The data that a new cluster starts from. If it is empty, the cluster starts without data.
  SeedFactory seed = {};
  /// Supplies the connections to peers, in place of the peer port. It may be null.
  std::shared_ptr<Tunnel> tunnel = nullptr;
  /// Restricts raftkit-ctl, or turns it off.
  ControlOptions control = {};
  /// Lets --force-new-cluster split a cluster whose quorum answers, as etcd does.
  bool may_split_cluster = false;
  /// With a value, Service::start<Machine>() opens the client port. Set it before start_program(),
  /// to get its flags.
  std::optional<ClientPortOptions> clients = {};
};

/// The arguments of launch_host().
struct HostLaunchOptions {
  /// The host's name, directory, addresses and other command-line options. launch_host() completes
  /// and validates them. It refuses the options that concern a single group: --force-new-cluster,
  /// --backup-file, --log-storage leveldb, those of witnesses, and without `placement`
  /// --initial-backup.
  config::MemberOptions member;
  /// Changes the HostOptions that launch_host() has derived. An example is `[](HostOptions& host) {
  /// host.apply_threads = 4; }`. It must not change `cluster`, `self.id` or `self.store`.
  std::function<void(HostOptions&)> tune = {};

  /// Receives the log lines of the host and its groups. The default discards them.
  std::shared_ptr<LogSink> log_sink = null_log_sink();
  /// Receives the metrics, summed over all groups. It may be null.
  std::shared_ptr<MetricsSink> metrics = nullptr;
  /// The file system to use. If it is null, the host uses that of the operating system.
  storage::Disk* disk = nullptr;
  /// The size of a segment file of the write-ahead log. Keep it well below
  /// HostOptions::max_log_bytes, because the host frees whole segments.
  std::uint64_t segment_bytes = storage::WalLogOptions{}.segment_bytes;
  /// The default of NodeOptions::max_command_bytes for all groups. The transport is sized for it,
  /// and a group's limit is lowered to what it carries.
  std::size_t max_command_bytes = NodeOptions{}.max_command_bytes;

  /// The attributes that this host's replicas publish to their groups, such as client URLs
  /// (kClientUrlsAttribute).
  std::map<std::string, std::string> attributes = {};
  /// The answer to GET /version on the peer port. If it is empty, the default of
  /// TcpTransportOptions::version_json applies.
  std::string version_json = {};
  /// The application's version number, which each handshake tells the peer.
  std::uint32_t program_version = 0;
  /// Decides by a peer's version whether it may connect. If it is empty, all versions may.
  AdmitProgram admit_program = {};
  /// The name of the tool whose commands error messages suggest; see
  /// TcpTransportOptions::admin_tool.
  std::string admin_tool = {};

  /// Makes or opens the state machine of a group. With this factory the host owns its replicas; see
  /// HostParts::state_machine. The home's directory exists only if the state machine creates it.
  std::function<Result<std::unique_ptr<StateMachine>>(GroupId, const StateMachineHome&)>
      state_machine = {};
  /// Changes the options of an owned replica at each start; see HostParts::tune_group. The options
  /// begin with the settings of --pre-vote, --snapshot-count and the like.
  std::function<void(GroupId, NodeOptions&)> tune_group = {};

  /// Supplies the connections to peers, in place of the peer port. It may be null.
  std::shared_ptr<Tunnel> tunnel = nullptr;
  /// Opens a log of the application's own, which must also implement SharedLog. Set it at the first
  /// start and all later ones, or never.
  LogFactory log = {};
  /// Opens snapshot stores of the application's own in `directory`. Their erase() must also remove
  /// the files of the group's state machine.
  std::function<Result<std::unique_ptr<GroupStores>>(storage::Disk& disk,
                                                     const std::string& directory)>
      stores = {};
  /// A TransportFactory for a transport of the application's own, which must also implement
  /// GroupTransport. The options of the peer port, TLS included, do not apply to its transport.
  std::function<std::unique_ptr<Transport>(const detail::AnyExecutor&)> transport = {};
  /// The cluster that a new host joins, with --initial-cluster-state existing. It then asks no
  /// other host for the ID, which it could not do through `transport`.
  std::optional<ClusterId> cluster = {};
  /// With a value, the cluster places the groups itself, and a Service takes proposals and queries
  /// for all of them. --initial-backup then names a directory of Service::backup_cluster().
  std::optional<PlacementOptions> placement = {};
  /// Restricts raftkit-ctl, or turns it off.
  ControlOptions control = {};
  /// Makes the data from which a new placed cluster starts, for each group in the range of
  /// `placement`. Every host in --initial-cluster needs the same data for all groups, until they
  /// are founded. It runs on the threads that call `state_machine`, and again after an error.
  std::function<Result<Seed>(GroupId)> seed = {};
  /// With a value, Service::start<Machine>() opens the client port. Set it before start_program(),
  /// to get its flags.
  std::optional<ClientPortOptions> clients = {};
};

/// The exit status of a member that was removed from the cluster. Restarting such a member is
/// useless, so list this status in RestartPreventExitStatus= of a systemd unit.
inline constexpr int kRemovedExitStatus = 3;

/// The result of start_program(): either a log or an exit status.
struct ProgramStart {
  /// The sink that writes to --log-outputs.
  std::shared_ptr<LogSink> log;
  /// If this is set, the program must exit with this status, and `log` is null.
  std::optional<int> exit_status = {};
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

/// Parses the options and opens the log of a program that has only etcd's options, and sets
/// `member` and `log_sink` of `options`. Returns a status if the program must exit, as after --help
/// or an error.
///
///     LaunchOptions options;
///     if (const auto status = start_program(options, argc, argv)) return *status;
[[nodiscard]] std::optional<int> start_program(LaunchOptions& options,
                                               int argc,
                                               const char* const* argv);

/// Parses the options and opens the log of a host, as the overload for LaunchOptions does. Set
/// `placement` first, to get its flags.
[[nodiscard]] std::optional<int> start_program(HostLaunchOptions& options,
                                               int argc,
                                               const char* const* argv);

/// Does the same for a member with flags of its own, which `add_flags` adds to the table:
///
///     start_program(options, argc, argv, [&](config::OptionTable& table) {
///       table.add_flag("port", "Port for clients.", config::bind(port, {1, 65535}));
///     });
[[nodiscard]] std::optional<int> start_program(
    LaunchOptions& options,
    int argc,
    const char* const* argv,
    const std::function<void(config::OptionTable&)>& add_flags);

/// Does the same for a host with flags of its own.
[[nodiscard]] std::optional<int> start_program(
    HostLaunchOptions& options,
    int argc,
    const char* const* argv,
    const std::function<void(config::OptionTable&)>& add_flags);

/// Logs why the process cannot start. Returns the exit status 1.
///
///     LaunchOptions options;
///     const auto member = Service::start(options);
///     if (!member) return report(*options.log_sink, member.error());
[[nodiscard]] int report(LogSink& log, const Error& error);

}  // namespace raftkit
