// Starts a Host from etcd's options, with raftkit's write-ahead log, snapshot files and TCP.
//
// Tier: expert.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/any_io_executor.hpp>

#include "raftkit/host.hpp"
#include "raftkit/launch.hpp"
#include "raftkit/storage.hpp"

namespace raftkit {

namespace serving {
class RunningService;
}
namespace placement {
class Placement;
}

/// A running host and its data directory, which is locked while this object exists. Stop the host
/// with host().async_stop(), and destroy the groups' Nodes and state machines before this object.
/// Thread-safe.
class HostInstance {
 public:
  /// Returns the running host.
  [[nodiscard]] Host& host() { return *host_; }
  /// Returns the running host.
  [[nodiscard]] const Host& host() const { return *host_; }

  /// Returns this host's ID, name, data directory and peer URLs. A leader on another host passes
  /// them to Node::async_add_learner() to place a replica here.
  [[nodiscard]] const Member& self() const { return self_; }

  /// Returns the IDs and peer URLs that --initial-cluster gave at the first start, in ascending
  /// order of IDs, for founding_membership(). The list is empty on a host that was added later. On
  /// an adopted member it is empty unless --initial-cluster described its cluster at the adoption.
  [[nodiscard]] const std::vector<Member>& founding_hosts() const { return founding_hosts_; }

  /// Returns Host::node_options() with the settings of --pre-vote, --snapshot-count and the like.
  /// As with launch(), leaders do not promote learners unless the caller sets `promote_learners`.
  [[nodiscard]] GroupOptions group_options() const;

  /// Returns the place for a group's state machine on disk. Call it before the group is started.
  /// It creates nothing: the state machine creates the directory if it needs one.
  /// Host::async_erase_group() removes the directory, so destroy the state machine before that.
  [[nodiscard]] StateMachineHome home(GroupId group) const;

  /// Returns the path of the data directory.
  [[nodiscard]] const std::string& data_directory() const { return member_.data_dir; }
  /// Returns the file system that the host uses, which is also StateMachineHome::disk.
  [[nodiscard]] storage::Disk& disk() const { return *disk_; }

 private:
  friend class HostLauncher;
  friend class control::Control;
  friend class serving::RunningService;
  config::MemberOptions member_;
  std::size_t max_command_bytes_ = 0;
  Member self_;
  std::shared_ptr<LogSink> log_sink_;
  std::vector<Member> founding_hosts_;
  std::unique_ptr<storage::Disk> unsynced_disk_;
  storage::Disk* disk_ = nullptr;
  std::unique_ptr<storage::FileLock> lock_;
  std::unique_ptr<Host> host_;                 // uses the members above
  placement::Placement* placement_ = nullptr;  // The host owns it.
  std::shared_ptr<control::Control> control_;  // uses the host
};

/// Starts a host. One that owns its replicas then starts the stored ones in the background. Blocks
/// while it reads the log. What the data directory holds decides who the host is:
/// - Nothing, with --initial-cluster-state new: a founding host. It gets the IDs that launch()
///   would give a member.
/// - Nothing, with --initial-cluster-state existing or --initial-join: a host that is added. It
///   asks a running host for the cluster's ID, and draws an ID of its own. The other hosts need not
///   be told of it first.
/// - A host's data: that host. The --initial options are ignored, except that
///   --initial-advertise-peer-urls is announced to the other hosts.
/// - The data of launch(): that member, whose data become group 0. launch() refuses the directory
///   from then on.
///
/// Layout: DATA-DIR/member/{advertised, identity, lock, wal/} and, for the groups that need them,
/// groups/ID/{snapshots/, state/}. With --wal-dir the log lies there, beside a copy of the
/// identity.
///
/// Errors, whose messages name the option or the file, and the remedy:
/// - invalid_option: An option is invalid, or the options or the directory are those of a witness.
/// - invalid_argument: HostLaunchOptions::segment_bytes is too small.
/// - address_unavailable: The host cannot listen on a peer URL.
/// - already_locked: Another process uses the data directory.
/// - peer_unreachable: This host is being added, and no running host answers.
/// - io_error: The operating system has refused a file operation.
/// - out_of_space: The disk is full.
/// - corrupt_data: Parts of the data directory are damaged or missing.
/// - not_supported: The member's log is not a write-ahead log, or HostLaunchOptions::log does not
///   make a SharedLog.
/// - Those of Host::create().
[[nodiscard]] Result<std::unique_ptr<HostInstance>> launch_host(
    boost::asio::any_io_executor executor, HostLaunchOptions options);

}  // namespace raftkit
