// Starts a member from etcd's options, with raftkit's own storage and transport.
//
// Tier: expert.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/any_io_executor.hpp>

#include "raftkit/config.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/launch_options.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/metrics_sink.hpp"
#include "raftkit/node.hpp"
#include "raftkit/result.hpp"
#include "raftkit/seed.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/tcp_transport.hpp"

namespace raftkit {

namespace control {
class Control;
}

/// A running member and what it stands on. Destroying it ends the node abruptly; stop it first with
/// node().async_stop(). The lock on the data directory lasts as long as this.
class Instance {
 public:
  /// Returns the running node.
  [[nodiscard]] Node& node() { return *node_; }
  /// Returns the running node.
  [[nodiscard]] const Node& node() const { return *node_; }
  /// Returns the state machine, or witness_state_machine() on a witness.
  [[nodiscard]] StateMachine& state_machine() {
    return state_machine_ != nullptr ? *state_machine_ : witness_state_machine();
  }
  /// Returns the path of the data directory.
  [[nodiscard]] const std::string& data_directory() const { return data_directory_; }
  /// Returns the path that --backup-file gave, or an empty string.
  [[nodiscard]] const std::string& backup_file() const { return backup_file_; }
  /// Returns the file system that the member uses, which is also StateMachineHome::disk.
  [[nodiscard]] storage::Disk& disk() { return *disk_; }
  /// Returns the sink of the member's log lines.
  [[nodiscard]] const std::shared_ptr<LogSink>& log_sink() const { return log_sink_; }

 private:
  friend class Launcher;
  friend class control::Control;
  std::string data_directory_;
  std::string backup_file_;
  std::shared_ptr<LogSink> log_sink_;
  std::unique_ptr<storage::Disk> unsynced_disk_;
  storage::Disk* disk_ = nullptr;
  std::unique_ptr<storage::FileLock> lock_;
  std::unique_ptr<StateMachine> state_machine_;  // null for a witness
  std::unique_ptr<Node> node_;                   // uses what stands before it
  Subscription until_move_is_recorded_;
  std::shared_ptr<control::Control> control_;  // uses the node
};

/// Starts a member as etcd starts one. The first time, the --initial options decide who belongs to
/// the cluster and which IDs the members have; later the data directory does. Blocks while it reads
/// the log and, the first time, asks the other members whether they know this one already.
///
/// Layout: DATA-DIR/member/{advertised, identity, lock, snapshots/, state/} and the log, which is
/// wal/, in LevelDB log/, or own-log/. With --wal-dir the log lies there, beside a copy of the
/// identity. A witness has no state/.
///
/// Errors, whose messages name the option or the file, and the remedy:
/// - invalid_option: An option is invalid, or contradicts the data directory.
/// - invalid_argument: LaunchOptions::state_machine is not set, or the seed is invalid.
/// - address_unavailable: The member cannot listen on a peer URL.
/// - already_locked: Another process uses the data directory.
/// - io_error: The operating system has refused a file operation.
/// - out_of_space: The disk is full.
/// - corrupt_data: Parts of the data directory are damaged or missing.
/// - peer_unreachable: This member joins a cluster, and none of its members answers.
/// - store_mismatch: This member had another data directory before.
/// - cluster_mismatch: The other initial members started from different data.
/// - not_supported: This build cannot use the log or the stored data.
/// - Those of LaunchOptions::state_machine, of LaunchOptions::seed and of Node::create().
[[nodiscard]] Result<std::unique_ptr<Instance>> launch(boost::asio::any_io_executor executor,
                                                       LaunchOptions options);

/// Prepares the data directory of an initial member as its first launch() would, with
/// LaunchOptions::seed, but opens no port and contacts no other member.
///
/// Errors:
/// - already_exists: The directory belongs to a member already.
/// - Those of launch().
[[nodiscard]] Result<void> initialise(LaunchOptions options);

/// Returns a hint to append to an error about an address that this machine does not have. If
/// --initial-cluster has one member on this machine, and that is not --name, the hint says that the
/// options belong to another machine. Otherwise it is empty.
[[nodiscard]] std::string note_on_host(const config::MemberOptions& options);

}  // namespace raftkit
