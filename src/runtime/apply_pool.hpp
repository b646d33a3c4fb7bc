// The threads that run the state machines of a host.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <variant>
#include <vector>

#include "base/worker.hpp"
#include "driver/ports.hpp"

namespace raftkit::runtime {

/// Each group has a *lane* of jobs. Any free thread takes the next lane, and a lane has one thread
/// at a time, so a state machine that blocks holds only that thread. A restore may take long, so
/// restores leave one thread to the other lanes.
///
/// A lane that has held its thread for long is *overdue*. It then no longer counts as a restore,
/// and a spare thread takes its place if other lanes are waiting. A pool of one thread has no
/// spares, because its embedder may rely on one call at a time. The thread that writes
/// snapshots gets spares in the same way, because it reads the embedder's SnapshotSource.
///
/// A backlog is applied in turns that adapt their size, so that no turn is overdue. The applied
/// index of a replica that catches up would otherwise stand still for minutes, as if it hung.
///
/// Thread-safe.
class ApplyPool {
 public:
  /// A job that replaces the state.
  struct Restore {
    std::function<void()> run;
  };
  using Job = std::variant<driver::ApplyBatch, Restore, std::function<void()>>;

  /// Its data is guarded by the pool's mutex. It must be closed before it is destroyed.
  class Lane {
   public:
    explicit Lane(GroupId group = {}) : group_(group) {}
    Lane(const Lane&) = delete;
    Lane(Lane&&) = delete;
    Lane& operator=(const Lane&) = delete;
    Lane& operator=(Lane&&) = delete;
    virtual ~Lane() = default;

    [[nodiscard]] GroupId group() const { return group_; }

   private:
    friend class ApplyPool;
    enum class State : std::uint8_t { idle, held, ready, running };

    static constexpr std::size_t kFewestCommands = 64;

    virtual void work(std::vector<Job>& jobs) = 0;
    [[nodiscard]] std::vector<Job> take_turn();

    GroupId group_;
    std::vector<Job> jobs_;
    std::size_t writes_ = 0;    // on the writer's thread, or queued for it
    std::size_t commands_ = 0;  // of its present turn
    std::size_t most_commands_ = kFewestCommands;
    State state_ = State::idle;
    driver::ApplyDelay delay_ = {};  // while it is held
    bool is_listed_ = false;         // in held_
    std::uint32_t ticks_ = 0;        // for which it has been running
    bool is_restoring_ = false;
    bool is_overdue_ = false;
    bool is_closed_ = false;
  };

  /// base::Worker explains `spin` and `scheduler`.
  ApplyPool(std::size_t threads,
            std::chrono::microseconds spin,
            base::Scheduler* scheduler = nullptr);

  /// Errors: overloaded: there is no thread to be had.
  [[nodiscard]] Result<void> started() const;
  /// Returns the number of threads, without the spares.
  [[nodiscard]] std::size_t width() const { return width_; }
  /// Returns whether the calling thread runs the write() jobs, and no other one ever will.
  [[nodiscard]] bool is_only_writer() const;

  /// Queues a job, which may wait for wake(). A closed lane drops it.
  void add(Lane& lane, Job job);
  /// Queues commands that wait for the lane's next add(), for hurry() or for release(), unless the
  /// lane has work already.
  void hold(Lane& lane, driver::ApplyBatch batch);
  /// Lets the commands that the lane holds wait at most so long.
  void hurry(Lane& lane, driver::ApplyDelay delay);
  /// Ends the waits that are at most so long.
  void release(driver::ApplyDelay delay);
  /// Wakes one thread if a lane is waiting for one. Returns true if further lanes and threads are
  /// waiting, in case that thread blocks, or if commands wait for a few milliseconds. Then call
  /// release() and this again soon.
  bool wake();
  /// Lanes become overdue after `overdue_ticks` calls. wake() must follow.
  void tick(std::uint32_t overdue_ticks);
  /// Runs `job` on the caller's thread if the lane has nothing else to do, and otherwise queues it.
  void run_here(Lane& lane, Job job);

  /// Runs `job` on the thread that writes the snapshot files of all lanes, unless the lane is
  /// closed by then. Call it from a job of the lane.
  void write(Lane& lane, std::function<void()> job);
  /// Calls `done` when the lane's earlier write() jobs have ended, or drops it like one of them.
  void after_writes(Lane& lane, std::function<void()> done);
  /// Runs a job that belongs to no lane, such as the opening of a state machine, on a writer's
  /// thread. Unless the pool has one thread, such jobs may run at the same time, and get a further
  /// thread at each tick while they are slow.
  void write(std::function<void()> job) { add_write({nullptr, std::move(job)}); }

  /// Drops the lane's jobs, and waits for those that are running. Not from one of those.
  void close(Lane& lane);
  /// Ends the threads. All lanes must be closed.
  void stop();

 private:
  struct Nudge {};
  struct Write {
    Lane* lane = nullptr;
    std::function<void()> job;
  };

  using Thread = base::Worker<Nudge>;
  static constexpr std::size_t kMostSpareThreads = 16;
  static constexpr std::size_t kMostWriters = 4;  // for the jobs of lanes

  void make_ready(Lane& lane);
  void add_thread();
  void add_writer();
  void add_write(Write write);
  void wake_writer();
  /// Returns the oldest write whose lane has none running.
  [[nodiscard]] std::deque<Write>::iterator next_write();
  void serve_writes(std::size_t writer, std::unique_lock<std::mutex> lock);
  void admit_restore();
  void serve(std::size_t thread, std::unique_lock<std::mutex> lock);
  [[nodiscard]] bool may_run_more() const { return running_.size() - overdue_ < width_; }
  [[nodiscard]] Lane* take_next();
  /// The caller holds `lock` before and afterwards.
  void run(Lane& lane, std::vector<Job>& jobs, std::unique_lock<std::mutex>& lock);
  void run_taken(Lane& lane, std::vector<Job>& jobs, std::unique_lock<std::mutex>& lock);
  void run_taken(Write& write, std::unique_lock<std::mutex>& lock);

  std::size_t width_;  // so many lanes run at a time, apart from the overdue ones
  std::chrono::microseconds spin_;
  base::Scheduler* scheduler_;
  std::size_t max_restores_;
  std::mutex mutex_;  // guards the lanes and what follows, up to the workers
  std::condition_variable lane_rests_;
  std::vector<Lane*> held_;  // and some that have been
  std::deque<Lane*> ready_;
  std::deque<Lane*> waiting_restores_;
  std::vector<Lane*> running_;  // on the pool's threads
  std::size_t overdue_ = 0;
  std::uint32_t overdue_ticks_ = 0;
  std::size_t restores_ = 0;
  std::vector<std::size_t> idle_threads_;
  bool is_waking_ = false;         // a thread has been woken, and has not looked for a lane yet
  bool has_short_delays_ = false;  // since the last release()
  std::deque<Write> waiting_writes_;
  std::vector<Lane*> writing_;
  std::vector<std::size_t> idle_writers_;
  std::uint32_t write_ticks_ = 0;  // since a write last began
  std::uint32_t writes_in_tick_ = 0;
  bool were_writes_waiting_ = false;  // at the last tick

  std::vector<std::unique_ptr<Thread>> writers_;
  std::vector<std::unique_ptr<Thread>> threads_;  // last: they use the others
};

}  // namespace raftkit::runtime
