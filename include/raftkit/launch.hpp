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
#include "raftkit/launch_options.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/metrics_sink.hpp"
#include "raftkit/node.hpp"
#include "raftkit/result.hpp"
#include "raftkit/seed.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/tcp_transport.hpp"

namespace raftkit {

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
