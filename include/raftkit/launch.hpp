// From options to a running member: everything between a command line and a Node, with the parts
// that raftkit brings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/any_io_executor.hpp>

#include "raftkit/config.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/metrics_sink.hpp"
#include "raftkit/node.hpp"
#include "raftkit/result.hpp"
#include "raftkit/seed.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/tcp_transport.hpp"

namespace raftkit {

/// Where a state machine may keep its data.
struct StateMachineHome {
  /// For a state machine on disk; to be created if it does not exist.
  std::string directory;
  /// This is the member's first start. Otherwise missing data are damage, and must be refused.
  bool is_first_start = false;
  /// LaunchOptions::disk, or, with --unsafe-no-fsync, one in front of it. Outlives the state
  /// machine.
  storage::Disk* disk = nullptr;
};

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

/// A running member and what it stands on. Destroying it ends the node abruptly; stop it first with
/// node().async_stop(). The lock on the data directory lasts as long as this.
class Instance {
 public:
  [[nodiscard]] Node& node() { return *node_; }
  [[nodiscard]] const Node& node() const { return *node_; }
  [[nodiscard]] StateMachine& state_machine() {
    return state_machine_ != nullptr ? *state_machine_ : witness_state_machine();
  }
  [[nodiscard]] const std::string& data_directory() const { return data_directory_; }
  /// MemberOptions::backup_file.
  [[nodiscard]] const std::string& backup_file() const { return backup_file_; }
  /// As StateMachineHome::disk.
  [[nodiscard]] storage::Disk& disk() { return *disk_; }
  [[nodiscard]] const std::shared_ptr<LogSink>& log_sink() const { return log_sink_; }

 private:
  friend class Launcher;
  std::string data_directory_;
  std::string backup_file_;
  std::shared_ptr<LogSink> log_sink_;
  std::unique_ptr<storage::Disk> unsynced_disk_;
  storage::Disk* disk_ = nullptr;
  std::unique_ptr<storage::FileLock> lock_;
  std::unique_ptr<StateMachine> state_machine_;  // null for a witness
  std::unique_ptr<Node> node_;                   // uses what stands before it
  Subscription until_move_is_recorded_;
};

/// Starts a member as etcd starts one. The first time, the --initial options decide who belongs to
/// the cluster and which IDs the members have; later the data directory does. Blocks while it reads
/// the log and, the first time, asks the other members whether they know this one already.
///
/// Layout: DATA-DIR/member/{advertised, identity, lock, snapshots/, state/} and the log, which is
/// wal/, in LevelDB log/, or own-log/. With --wal-dir the log lies there, beside a copy of the
/// identity. A witness has no state/.
///
/// Errors, each with a sentence that names the option or the file and the remedy: invalid_option ·
/// address_unavailable · already_locked · io_error · out_of_space · corrupt_data (damaged or
/// missing parts) · store_mismatch (this member had another data directory before) · not_supported
/// · invalid_argument (no state machine, or an invalid seed) · cluster_mismatch (the other initial
/// members started from different data) · whatever making the state machine, or the seed, gave.
[[nodiscard]] Result<std::unique_ptr<Instance>> launch(boost::asio::any_io_executor executor,
                                                       LaunchOptions options);

/// Prepares the data directory of an initial member as its first launch() would, with
/// LaunchOptions::seed, but opens no port and contacts no other member. Errors: as launch() ·
/// already_exists: the directory belongs to a member already.
[[nodiscard]] Result<void> initialise(LaunchOptions options);

/// What to add to a message about an address that this host does not have: if --initial-cluster has
/// one member here, and it is not --name, the options are those of another host. Otherwise empty.
[[nodiscard]] std::string note_on_host(const config::MemberOptions& options);

}  // namespace raftkit
