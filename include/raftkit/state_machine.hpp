// The interface of the state machine, which the application implements and raftkit replicates.
//
// Tier: start.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/health.hpp"
#include "raftkit/result.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

class ClusterClock;
class LogSink;
namespace storage {
class Disk;
}

/// One committed command.
struct Command {
  EntryId id;
  Bytes payload;
  /// The cluster's time in milliseconds, for timeouts and leases; see ClusterClock. It is the same
  /// on all members, and never less than in an earlier command. Without sessions it is 0.
  std::uint64_t cluster_time = 0;
  /// The group's Membership::level at this entry. apply() must do what the program of that version
  /// does, because other members may run it.
  std::uint32_t level = 0;
  /// Members compare their results. apply() sets this to exempt a result that may differ between
  /// them, such as a handle to this member's memory. A wrapper that passes copies of the commands
  /// on must copy it back.
  mutable bool has_local_result = false;
};

/// A command that a state machine wants to have applied at a later time.
struct TimedCommand {
  /// The Command::cluster_time at which the command is due.
  std::uint64_t at = 0;
  /// The payload that apply() gets. It has at least one byte.
  Bytes command;
};

/// The versions of the commands that a state machine can apply. A release that adds a command, or
/// changes what one does, takes the next version.
struct CommandVersions {
  /// The state machine can apply this version and all earlier ones.
  std::uint32_t newest = 0;
  /// Returns the version that introduced a command, or more than `newest` for an unknown command.
  /// The node refuses a proposal above the group's level. If the function throws, it refuses the
  /// proposal with invalid_argument. Proposers call it on their own threads, so it must not refer
  /// to the state machine. Empty: all commands have version 0.
  std::function<std::uint32_t(const Bytes& command)> of = {};
  /// Only the state machines of typed.hpp have this. The node keeps the group's level in it.
  std::shared_ptr<std::atomic<std::uint32_t>> level_of_typed = {};
};

/// Where the state lives.
enum class StateMachineKind : std::uint8_t {
  /// In memory. Lost with the process: rebuilt from the newest snapshot and the log after it.
  in_memory,
  /// In a store of its own, which keeps the applied index atomically with the data.
  on_disk,
};

/// Deterministic: the same commands give the same state and the same results on every node. A
/// replica whose results differ from the majority's is suspended. Only `apply` has to be
/// implemented.
///
/// Threads: kind() and applied_index() are called by whoever creates the node; every other method
/// on the node's apply worker, one at a time; not on the node's strand (but see
/// NodeOptions::apply_on_strand), so it may block without disturbing elections. Throwing, or
/// returning an error where one is possible, stops the node with state_machine_failed; except for
/// not_supported, and for a capture() and its source that serve Node::async_capture() or, on disk,
/// a follower: only that call or that transfer fails. StateDamaged and Errc::damaged make the node
/// fetch the state of another member instead: its next call is then restore(). A state machine that
/// cannot open its data returns that error from applied_index(). DiskFull only postpones the
/// work, and so does Errc::out_of_space if survives_full_disk() says so.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  /// @name What most state machines implement
  /// @{

  /// Applies `commands` in order; `results[i]` becomes the answer to the caller who proposed
  /// `commands[i]`. A payload may be kept: it shares the memory of its entry, and holds no other.
  /// After this call everything up to `last` counts as applied (entries of raftkit's
  /// own are not shown, so `last` may lie beyond the last command; commands may be empty). An
  /// on-disk state machine stores `last.index` atomically with the effects.
  ///
  ///     void apply(std::span<const Command> batch, EntryId, std::span<Bytes> results) override {
  ///       for (std::size_t i = 0; i < batch.size(); ++i)
  ///         results[i] = Bytes::copy_of(std::to_string(++sum));
  ///     }
  virtual void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) = 0;

  /// The state as it is now, to be read by another thread while apply goes on. Must not take long:
  /// hold a version, copy a map, fork a store. `meta` tells what "now" is; the source returns it
  /// from meta(). The default answers not_supported: the log then is never compacted, and a node
  /// that has lost its place in the log cannot be helped.
  ///
  ///     Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
  ///       return make_snapshot_source(meta, Bytes::copy_of(std::to_string(sum)));
  ///     }
  ///
  /// `meta.last` is always the present state, never an earlier or a later one: the `last` of the
  /// latest apply(), or that of the snapshot if a restore() came after it. Before either it is at
  /// applied_index(), or at index 1 if the state is still empty. A Seed counts as a restore().
  /// A new node in memory captures its empty state, and restores that at each later start until it
  /// has another snapshot.
  ///
  /// Several sources may exist at once, and apply() and restore() may both be called while one is
  /// being read. The source must still yield the captured state: for example, it keeps its file
  /// open, so that a restore can rename another file over it. See SnapshotSource for its threads.
  [[nodiscard]] virtual Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta);

  /// Replaces the whole state by the content that follows, when the sink commits; on_disk: durably,
  /// and applied_index() is meta.last.index from then on. Until then the old state stays.
  ///
  ///     Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta&) override {
  ///       return make_snapshot_sink([this](const std::string& saved) {
  ///         sum = std::stoi(saved);
  ///         return Result<void>();
  ///       });
  ///     }
  ///
  /// The node writes, commits and destroys the sink on the apply worker, and calls no other method
  /// of the state machine in between. It calls restore() only when the whole snapshot is durable in
  /// the SnapshotStore, and keeps it there until the sink has committed. A state machine on disk
  /// therefore needs disk space for its old state, the stored snapshot, and whatever its sink
  /// writes; the stored snapshot is removed afterwards. For a state machine in memory the store
  /// holds the previous snapshot until the new one is complete, and then keeps the new one.
  ///
  /// A new replica in memory calls restore() once to learn whether it works, and drops that sink
  /// unused. So change nothing before the sink's first write or its commit.
  [[nodiscard]] virtual Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta);

  /// Answers Replica::query() and Replica::watch(), which may come from another host. It runs as a
  /// linearizable read, and its error goes to the caller: one of the application's own category
  /// as query_refused. ClusterClock::now() of the sessions' clock tells it the cluster time.
  ///
  ///     Result<Bytes> answer_query(const Bytes&) const override {
  ///       return Bytes::copy_of(std::to_string(sum));
  ///     }
  [[nodiscard]] virtual Result<Bytes> answer_query(const Bytes& /*query*/) const {
    return Error(Errc::not_supported, "the state machine does not implement answer_query()");
  }

  /// Returns the state's next deadline and the command for it, or nothing. The leader calls this
  /// after each apply(), and proposes the command once when the cluster time reaches the deadline.
  /// Other commands may overtake it, so it must check Command::cluster_time to see what is due. If
  /// a deadline is due afterwards, its command follows at once. After 1,000 equal commands for one
  /// deadline, each further one waits for a heartbeat interval.
  /// The state machine needs sessions with a clock.
  ///
  ///     std::optional<TimedCommand> next_timed_command() const override {
  ///       if (deadline == 0) return std::nullopt;
  ///       return TimedCommand{deadline, Bytes::copy_of("expire")};
  ///     }
  [[nodiscard]] virtual std::optional<TimedCommand> next_timed_command() const {
    return std::nullopt;
  }

  /// Returns the versions of the commands that this state machine can apply. The thread that
  /// creates the node calls it. The node stops with not_supported if the group's level is above
  /// CommandVersions::newest.
  ///
  ///     CommandVersions command_versions() const override {
  ///       const auto of = [](const Bytes& sent) { return sent.view() == "reset" ? 1U : 0U; };
  ///       return {.newest = 1, .of = of};
  ///     }
  [[nodiscard]] virtual CommandVersions command_versions() const { return {}; }

  /// @}

  /// @name A state on disk
  /// @{

  [[nodiscard]] virtual StateMachineKind kind() const { return StateMachineKind::in_memory; }

  /// on_disk: the index this state includes, or 0 if empty. Called only before the node starts.
  /// The node does not start if this contradicts kind().
  [[nodiscard]] virtual Result<Index> applied_index();

  /// on_disk: makes everything applied so far durable; completes, on any thread, with an index up
  /// to which it is. The default completes with not_supported.
  virtual void async_sync(std::function<void(Result<Index>)> done);

  /// on_disk: return true if capture() and restore() use storage::FileSnapshots
  /// (file_snapshot.hpp). launch() then stores a received snapshot once instead of twice. The
  /// thread that creates the node calls it.
  [[nodiscard]] virtual bool has_file_snapshots() const { return false; }

  /// Return true if the state machine has lost nothing when async_sync(), capture(), restore() or
  /// their sources and sinks fail with out_of_space. The node then repeats the work later, instead
  /// of stopping. Threads: any.
  [[nodiscard]] virtual bool survives_full_disk() const { return false; }

  /// The node calls this before apply(). Throw DiskFull to pause the replica without interrupting a
  /// call of apply().
  virtual void require_room_to_apply() {}

  /// A state machine with sessions returns their clock, so that Service proposes its commands in a
  /// session. Threads: any.
  [[nodiscard]] virtual std::shared_ptr<ClusterClock> clock_of_sessions() const { return nullptr; }

  /// @}

  /// @name Reads beside the commands
  /// @{

  /// Return true if answer_query() may run on several threads while any other method does. Queries
  /// and watches then do not hold up commands, and each runs inside pin_state_for_thread(). That is
  /// safe for a RocksDbStateMachine whose queries read only database(). The thread that creates the
  /// node calls it.
  [[nodiscard]] virtual bool answers_queries_in_parallel() const { return false; }

  /// A thread-safe state machine may override this, so that the calling thread reads one state for
  /// as long as it keeps the result. Replica::read_in_parallel() calls it. Threads: any.
  [[nodiscard]] virtual std::shared_ptr<const void> pin_state_for_thread() const { return nullptr; }

  /// @}

  /// @name Comparing replicas
  /// @{

  /// Return 1 to have the replicas compared, and the next number whenever a release changes
  /// capture_digest(). Only equal versions are compared. The thread that creates the node calls it.
  [[nodiscard]] virtual std::uint32_t digest_version() const { return 0; }

  /// Captures the state for a digest, by the rules of capture(). Equal states must give equal
  /// digests on all members. The default hashes the bytes of capture(), so override it if those
  /// depend on the order of a hash table or the layout of a file.
  [[nodiscard]] virtual Result<std::unique_ptr<DigestSource>> capture_digest(
      const SnapshotMeta& meta);

  /// @}

  /// Returns the object that raftkit shows to the program. Only raftkit overrides it, to replace a
  /// RocksDbStateMachine after a restore. Threads: any.
  [[nodiscard]] virtual StateMachine& present_object() { return *this; }
};

/// Forwards every call to another state machine. Derive from it, and override what should differ.
/// Replica::read() finds the wrapped one. Threads: as for StateMachine.
///
/// Around a state machine with sessions, apply() sees the sessions' encoded requests, including
/// repeated ones. A wrapper with a state of its own must include that state in capture(), restore()
/// and async_sync(). It must also return false from these:
/// - survives_full_disk(), unless that holds for its own files too
/// - has_file_snapshots(), if it changes the bytes of capture()
/// - answers_queries_in_parallel(), if its queries read its own state
class StateMachineWrapper : public StateMachine {
 public:
  /// Owns `machine`, which must not be null.
  explicit StateMachineWrapper(std::unique_ptr<StateMachine> machine)
      : owned_(std::move(machine)), machine_(owned_.get()) {}
  /// `machine` must outlive the wrapper.
  explicit StateMachineWrapper(StateMachine* machine) : machine_(machine) {}

  /// Returns the wrapped state machine.
  [[nodiscard]] StateMachine& machine() { return *std::atomic_ref(machine_).load(); }
  /// Returns the wrapped state machine.
  [[nodiscard]] const StateMachine& machine() const { return *std::atomic_ref(machine_).load(); }

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    machine().apply(commands, last, results);
  }
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return machine().capture(meta);
  }
  [[nodiscard]] Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override {
    return machine().restore(meta);
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& query) const override {
    return machine().answer_query(query);
  }
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    return machine().next_timed_command();
  }
  [[nodiscard]] CommandVersions command_versions() const override {
    return machine().command_versions();
  }
  [[nodiscard]] StateMachineKind kind() const override { return machine().kind(); }
  [[nodiscard]] Result<Index> applied_index() override { return machine().applied_index(); }
  void async_sync(std::function<void(Result<Index>)> done) override {
    machine().async_sync(std::move(done));
  }
  [[nodiscard]] bool has_file_snapshots() const override { return machine().has_file_snapshots(); }
  [[nodiscard]] bool survives_full_disk() const override { return machine().survives_full_disk(); }
  void require_room_to_apply() override { machine().require_room_to_apply(); }
  [[nodiscard]] std::shared_ptr<ClusterClock> clock_of_sessions() const override {
    return machine().clock_of_sessions();
  }
  [[nodiscard]] bool answers_queries_in_parallel() const override {
    return machine().answers_queries_in_parallel();
  }
  [[nodiscard]] std::shared_ptr<const void> pin_state_for_thread() const override {
    return machine().pin_state_for_thread();
  }
  [[nodiscard]] std::uint32_t digest_version() const override { return machine().digest_version(); }
  [[nodiscard]] Result<std::unique_ptr<DigestSource>> capture_digest(
      const SnapshotMeta& meta) override {
    return machine().capture_digest(meta);
  }

 protected:
  /// Forwards all later calls to `next`, which must outlive the wrapper. Other threads may be
  /// inside a call meanwhile.
  void wrap(StateMachine& next) { std::atomic_ref(machine_).store(&next); }

 private:
  std::unique_ptr<StateMachine> owned_;
  mutable StateMachine* machine_;
};

/// Where a state machine may keep its data.
struct StateMachineHome {
  /// The directory for the files of a state machine on disk, which must create it if it does not
  /// exist.
  std::string directory;
  /// This is the member's first start. Otherwise missing data are damage, and must be refused.
  bool is_first_start = false;
  /// The file system to use, which outlives the state machine. It is LaunchOptions::disk, or with
  /// --unsafe-no-fsync a wrapper that skips syncs.
  storage::Disk* disk = nullptr;
  /// Only the simulator sets this clock for sessions, in testing::SimMember::home().
  std::shared_ptr<ClusterClock> simulated_clock = nullptr;
  /// The log of the member or the host. It may be null.
  std::shared_ptr<LogSink> log_sink = nullptr;
  /// The host has HostLaunchOptions::placement, so it may be given any number of groups.
  bool is_placed = false;
  /// Another member can replace a damaged state. That is not so at a forced recovery, or without
  /// repairs.
  bool may_repair = true;
};

/// Returns the empty state machine that every witness runs. Pass it wherever a witness has to name
/// one. It lives as long as the process, and any number of nodes can share it.
[[nodiscard]] StateMachine& witness_state_machine();

/// A snapshot whose whole content is at hand, for state machines that are small.
[[nodiscard]] std::unique_ptr<SnapshotSource> make_snapshot_source(SnapshotMeta meta,
                                                                   Bytes content);

/// Collects a small snapshot in memory and hands it to `replace` when it is complete; errors of
/// `replace` become those of commit().
[[nodiscard]] std::unique_ptr<SnapshotSink> make_snapshot_sink(
    std::function<Result<void>(std::string)> replace);

}  // namespace raftkit
