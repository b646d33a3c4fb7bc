// A job that lets the application read its state machine on the thread that applies commands.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <utility>

#include "raftkit/node.hpp"
#include "raftkit/result.hpp"

#include "base/no_throw.hpp"
#include "driver/health_report.hpp"

namespace raftkit::runtime {

/// Calls `done` exactly once, with `stopped` if the job is destroyed before it has run.
/// Thread-safe: the first call of carry_out() or end() decides.
class StateRead {
 public:
  /// A query calls only StateMachine::answer_query(), which may allow other threads.
  enum class Kind : std::uint8_t { any, query };

  StateRead(std::function<void(const ReadPosition&)> read,
            std::function<void(error_code)> done,
            Kind kind = Kind::any)
      : read_(std::move(read)), done_(std::move(done)), kind_(kind) {}
  StateRead(const StateRead&) = delete;
  StateRead& operator=(const StateRead&) = delete;
  StateRead(StateRead&&) = delete;
  StateRead& operator=(StateRead&&) = delete;
  ~StateRead() { end(make_error_code(Errc::stopped)); }

  /// Runs the read, unless `state` says that the state machine has failed. Returns the read's own
  /// error.
  Result<void> carry_out(const Result<void>& state, const ReadPosition& position) {
    is_reached_ = true;
    if (!state) end(driver::is_damage(state.error()) ? Errc::damaged : Errc::state_machine_failed);
    if (is_taken_.exchange(true)) return {};
    auto looked = base::no_throw(Errc::state_machine_failed, [&]() -> Result<void> {
      read_(position);
      return {};
    });
    std::exchange(done_, nullptr)(looked ? error_code() : looked.error().code());
    return looked;
  }

  [[nodiscard]] Kind kind() const { return kind_; }
  /// Returns whether the state machine's thread has come to this job.
  [[nodiscard]] bool is_reached() const { return is_reached_; }
  void end(error_code failed) {
    if (!is_taken_.exchange(true)) std::exchange(done_, nullptr)(failed);
  }

 private:
  std::function<void(const ReadPosition&)> read_;
  std::function<void(error_code)> done_;
  Kind kind_;
  std::atomic<bool> is_taken_ = false;
  std::atomic<bool> is_reached_ = false;
};

/// The reads whose index is confirmed, and whose jobs wait for the state machine. A read that has
/// timed out counts until its job is gone, so a blocked state machine holds a bounded number.
/// Owner: node strand.
class WaitingReads {
 public:
  void add(const std::shared_ptr<StateRead>& read, std::uint64_t timeout_ticks) {
    waiting_.push_back({read, now_ + timeout_ticks + 1});
  }
  void tick() {
    ++now_;
    while (!waiting_.empty() && waiting_.front().deadline <= now_) {
      if (const auto read = waiting_.front().read.lock())
        read->end(make_error_code(Errc::timed_out));
      timed_out_.splice(timed_out_.end(), waiting_, waiting_.begin());
    }
  }
  /// Forgets the jobs that are gone, and returns the number of the others.
  [[nodiscard]] std::size_t count() {
    for (auto* reads : {&timed_out_, &waiting_}) {
      while (!reads->empty() && reads->front().is_gone())
        reads->pop_front();
    }
    return timed_out_.size() + waiting_.size();
  }

 private:
  struct Waiting {
    std::weak_ptr<StateRead> read;
    std::uint64_t deadline = 0;

    [[nodiscard]] bool is_gone() const {
      const auto job = read.lock();
      return job == nullptr || job->is_reached();
    }
  };

  std::uint64_t now_ = 0;  // in ticks
  std::list<Waiting> waiting_;
  std::list<Waiting> timed_out_;
};

}  // namespace raftkit::runtime
