// The calls of Node that concern only its own applied state: reading, waiting, capturing and
// snapshots.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "raftkit/node.hpp"

#include "base/no_throw.hpp"
#include "runtime/node_impl.hpp"

namespace raftkit::runtime {

namespace {

constexpr std::size_t kMostPendingCaptures = 16;

using CaptureCompletion = detail::Completion<error_code, std::unique_ptr<SnapshotSource>>;

/// Answers a caller of async_capture() exactly once, with `stopped` if the node is destroyed before
/// the job has run. Owner: one thread at a time.
class PendingCapture {
 public:
  explicit PendingCapture(CaptureCompletion done) : done_(std::move(done)) {}
  PendingCapture(const PendingCapture&) = delete;
  PendingCapture& operator=(const PendingCapture&) = delete;
  PendingCapture(PendingCapture&&) = delete;
  PendingCapture& operator=(PendingCapture&&) = delete;
  ~PendingCapture() { done_(Errc::stopped, nullptr); }

  void answer(Result<std::unique_ptr<SnapshotSource>> source) {
    if (!source) return done_(source.error().code(), nullptr);
    done_({}, *std::move(source));
  }

 private:
  CaptureCompletion done_;
};

}  // namespace

void Group::read_state(const std::shared_ptr<StateRead>& read) {
  as_request([this, read] {
    driver().read_index(
        [this, read](error_code failed, Index) { failed ? read->end(failed) : queue_read(read); });
  });
}

/// It lets a sleeping group sleep.
void Group::read_local(const std::shared_ptr<StateRead>& read) {
  if (is_witness_) return read->end(Errc::is_witness);
  in_strand([this, read] {
    const auto state = replica_->driver().state_to_capture();
    state ? queue_read(read) : read->end(state.error().code());
  });
}

void Group::queue_read(const std::shared_ptr<StateRead>& read) {
  const driver::Driver& own = replica_->driver();
  if (waiting_reads_.count() >= own.options().max_pending_reads) return read->end(Errc::overloaded);
  waiting_reads_.add(read, own.options().request_timeout_ticks);
  engine_->watch_requests(group_);
  ReadPosition position{own.dispatched().last.index, {}};
  // A follower that waits for its turn to wake may have lost its leader.
  if (own.soft_state().leader && replica_->state() != hub::Replica::State::waiting)
    position.lag = std::max(status_.leader_commit, position.applied).value - position.applied.value;
  apply_.look([this, read, position](const Result<void>& state) {
    const auto looked = read->carry_out(state, position);
    if (!looked && looked.error() == Errc::damaged) report_damage(looked.error());
  });
}

void Group::shrink_log() {
  as_request([this] { driver().retention().shrink_log(); });
}

void Group::wait_applied(Index index,
                         std::chrono::milliseconds timeout,
                         detail::Completion<error_code, Index> done) {
  if (timeout.count() < 0) return done(Errc::invalid_argument, {});
  const auto interval = engine_->options().heartbeat_interval;
  const auto ticks =
      static_cast<std::uint64_t>(timeout / interval) + ((timeout % interval).count() > 0 ? 1U : 0U);
  as_request([this, index, ticks, done = std::move(done)]() mutable {
    driver().wait_applied(
        index, ticks, [this, done = std::move(done)](error_code code, Index applied) mutable {
          // The caller may look at status() before the next flush has published it.
          if (status().applied < applied) publish_status();
          done(code, applied);
        });
  });
}

void Group::snapshot(detail::Completion<error_code, Index> done) {
  as_request([this, done = std::move(done)]() mutable {
    driver().retention().request_snapshot(
        [this, done = std::move(done)](error_code code, Index index) mutable {
          if (!code) publish_status();  // so that the caller sees the compacted log
          done(code, index);
        });
  });
}

void Group::capture(CaptureCompletion done) {
  if (is_witness_) return done(Errc::is_witness, nullptr);
  as_request([this, pending = std::make_shared<PendingCapture>(std::move(done))] {
    const auto meta = driver().state_to_capture();
    if (!meta) return pending->answer(meta.error());
    if (pending_captures_ >= kMostPendingCaptures) return pending->answer(Errc::overloaded);
    ++pending_captures_;
    apply_.look([this, pending, at = *meta](const Result<void>& state) {
      auto source = state ? capture_now(at)
                          : Error(driver::is_damage(state.error()) ? Errc::damaged
                                                                   : Errc::state_machine_failed);
      in_strand([this] { --pending_captures_; });
      pending->answer(std::move(source));
    });
  });
}

Result<std::unique_ptr<SnapshotSource>> Group::capture_now(const SnapshotMeta& meta) {
  auto source = base::no_throw(Errc::state_machine_failed, [&] {
    return base::not_null(
        Errc::state_machine_failed, "StateMachine::capture", state_machine_.capture(meta));
  });
  if (!source && source.error() == Errc::damaged) report_damage(source.error());
  // The caller gets only the error code.
  if (!source) {
    log_.log(LogLevel::warn,
             "capture_failed",
             "the state machine could not capture its state",
             {{"index", to_string(meta.last.index)}, {"error", source.error().message()}});
  }
  return source;
}

}  // namespace raftkit::runtime
