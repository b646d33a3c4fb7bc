#include "runtime/apply_worker.hpp"

#include <chrono>
#include <iterator>

#include "base/no_throw.hpp"
#include "hub/ports.hpp"

namespace raftkit::runtime {

namespace {

Error with_entries(const Error& error, const driver::ApplyBatch& batch) {
  const Index first = batch.commands.empty() ? batch.last.index : batch.commands.front().id.index;
  const Index last = batch.commands.empty() ? first : batch.commands.back().id.index;
  return {error.code(),
          error.message() + " (in apply() of index " + to_string(first) +
              (last == first ? "" : " to " + to_string(last)) + ")"};
}

/// Returns false if `job` must run on its own.
bool merge(driver::ApplyBatch& batch, ApplyPool::Job& job) {
  auto* more = std::get_if<driver::ApplyBatch>(&job);
  if (more == nullptr || more->suspends || batch.suspends) return false;
  std::ranges::move(more->commands, std::back_inserter(batch.commands));
  batch.own.insert(batch.own.end(), more->own.begin(), more->own.end());
  batch.last = more->last;
  return true;
}

/// Removes the first `count` commands from `batch`, and returns them. `count` must not be 0.
driver::ApplyBatch take_front(driver::ApplyBatch& batch, std::size_t count) {
  driver::ApplyBatch front = batch;
  front.commands.resize(count);
  front.results.resize(count);
  front.last = front.commands.back().id;
  std::erase_if(batch.commands, [&](const Command& each) { return each.id <= front.last; });
  return front;
}

}  // namespace

ApplyWorker::ApplyWorker(ApplyPool& pool,
                         StateMachine& state_machine,
                         StateMachineKind kind,
                         SnapshotStore& snapshots,
                         MetricsSink& metrics,
                         Reports& reports,
                         GroupId group)
    : Lane(group),
      pool_(pool),
      state_machine_(state_machine),
      kind_(kind),
      steps_(state_machine, kind, snapshots),
      metrics_(metrics),
      reports_(reports),
      saved_(std::make_shared<SavedReport>(reports, metrics)) {}

void ApplyWorker::apply_here(driver::ApplyBatch batch) {
  wait_ = Wait::forbidden;
  pool_.run_here(*this, std::move(batch));
}

bool ApplyWorker::forbids_waiting(const ApplyPool& pool, std::optional<GroupId> group) {
  const auto* caller = static_cast<const ApplyWorker*>(current());
  if (caller == nullptr || &caller->pool_ != &pool) return false;
  return !caller->is_reading_ || !group || *group == caller->group() || pool.width() == 1;
}

void ApplyWorker::stop() {
  forbid_waits();
  pool_.close(*this);
  saved_->close();
  scans_.clear();
}

void ApplyWorker::step_scan(std::size_t bytes, std::function<void()> again) {
  pool_.add(*this, [this, bytes, again = std::move(again)] {
    pool_.write(*this, [this, bytes, again] {
      if (scans_.step(bytes)) again();
    });
  });
}

void ApplyWorker::when_drained(std::function<void()> done) {
  forbid_waits();
  // The last owner calls `done`, whether the job has run or was dropped.
  std::shared_ptr<void> call(nullptr, [done = std::move(done)](void*) { done(); });
  pool_.add(*this, [this, call = std::move(call)]() mutable {
    pool_.after_writes(*this, [kept = std::move(call)] {});
  });
  pool_.wake();
}

void ApplyWorker::work(std::vector<ApplyPool::Job>& jobs) {
  StateCaller* const outer = current();
  current() = this;
  for (auto next = jobs.begin(); next != jobs.end();) {
    ApplyPool::Job& job = *next++;
    if (auto* function = std::get_if<std::function<void()>>(&job)) {
      (*function)();
    } else if (pause_ != nullptr) {
      pause_->jobs.push_back(std::move(job));
      continue;
    }
    if (auto* restore = std::get_if<ApplyPool::Restore>(&job)) restore->run();
    if (auto* batch = std::get_if<driver::ApplyBatch>(&job)) {
      while (next != jobs.end() && merge(*batch, *next))
        ++next;
      apply_now(*batch);
    }
  }
  current() = outer;
  if (pause_ == nullptr && std::exchange(lacks_room_, false)) reports_.on_room({});
}

void ApplyWorker::apply_now(driver::ApplyBatch& batch) {
  batch.results.resize(batch.commands.size());
  if (batch.suspends && state_) state_ = Errc::damaged;
  const auto begin = std::chrono::steady_clock::now();
  if (state_) {
    std::size_t before_full = 0;
    const auto applied = base::no_throw(Errc::state_machine_failed, [&]() -> Result<void> {
      state_machine_.require_room_to_apply();
      try {
        state_machine_.apply(batch.commands, batch.last, batch.results);
      } catch (const DiskFull& full) {
        before_full = std::min(full.applied(), batch.commands.size());
        throw;
      }
      return {};
    });
    if (!applied && applied.error() == Errc::out_of_space) {
      if (before_full > 0) {
        applied_ = batch.commands[before_full - 1].id.index;
        reports_.on_applied(take_front(batch, before_full), {});
      }
      batch.results.clear();
      return pause(applied.error(), std::move(batch));
    }
    if (!applied) state_ = with_entries(applied.error(), batch);
  }
  applied_ = batch.last.index;
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  if (!batch.commands.empty()) metrics_.observe(HistogramMetric::apply, took.count());
  reports_.on_applied(std::move(batch), state_);
}

void ApplyWorker::pause(const Error& cause, ApplyPool::Job job) {
  pause_ = std::make_unique<Pause>(Pause{cause});
  pause_->jobs.push_back(std::move(job));
  lacks_room_ = true;
  reports_.on_room(cause);
}

bool ApplyWorker::wait_for_room(const Error& cause) {
  if (Wait none = Wait::none; !wait_.compare_exchange_strong(none, Wait::waiting)) return false;
  lacks_room_ = true;
  reports_.on_room(cause);
  wait_.wait(Wait::waiting);
  return wait_ == Wait::none;
}

void ApplyWorker::forbid_waits() {
  wait_ = Wait::forbidden;
  wait_.notify_one();
}

void ApplyWorker::resume() {
  if (Wait waiting = Wait::waiting; wait_.compare_exchange_strong(waiting, Wait::none))
    return wait_.notify_one();
  pool_.add(*this, [this] {
    if (pause_ != nullptr) work(std::exchange(pause_, nullptr)->jobs);
  });
}

void ApplyWorker::restore(SnapshotMeta snapshot, std::function<Result<void>(Result<void>)> then) {
  pool_.add(*this, restore_job(std::move(snapshot), std::move(then)));
}

ApplyPool::Restore ApplyWorker::restore_job(SnapshotMeta snapshot,
                                            std::function<Result<void>(Result<void>)> then) {
  return {[this, snapshot = std::move(snapshot), then = std::move(then)] {
    scans_.outdate();
    // A restore replaces a damaged state, but does not make up for other failures.
    if (state_ || driver::is_damage(state_.error())) {
      auto restored = steps_.restore(snapshot);
      if (!restored && restored.error() == Errc::out_of_space)
        return pause(restored.error(), restore_job(snapshot, then));
      state_ = std::move(restored);
    }
    applied_ = std::max(applied_, snapshot.last.index);
    if (!then) return reports_.on_restored(snapshot, state_);
    state_ = then(state_);
  }};
}

void ApplyWorker::save_now(const SnapshotMeta& snapshot) {
  if (auto usable = state(); !usable) return (*saved_)(snapshot, std::move(usable));
  if (kind_ == StateMachineKind::on_disk) {
    const auto begin = std::chrono::steady_clock::now();
    steps_.sync(snapshot, [saved = saved_, snapshot, begin](Result<void> outcome) {
      if (outcome) saved->measure(begin);
      (*saved)(snapshot, std::move(outcome));
    });
    return;
  }
  auto source = steps_.capture(snapshot);
  if (!source) return (*saved_)(snapshot, source.error());
  // The state is held; writing it down must not keep the next commands waiting.
  pool_.write(*this, [this, snapshot, held = std::shared_ptr(std::move(*source))] {
    const auto begin = std::chrono::steady_clock::now();
    std::uint64_t bytes = 0;
    auto outcome = steps_.write(*held, snapshot, &bytes);
    if (outcome) saved_bytes_ = bytes;
    if (outcome) saved_->measure(begin);
    (*saved_)(snapshot, std::move(outcome));
  });
}

void ApplyWorker::capture(Envelope request, SnapshotMeta current) {
  pool_.add(*this, [this, request = std::move(request), current = std::move(current)]() mutable {
    auto& wanted = std::get<SnapshotRequest>(request.message).snapshot;
    const Result<void> usable = state();
    auto source = usable ? steps_.open(hub::receiver_of(request), wanted, current) : usable.error();
    reports_.on_captured(std::move(request), std::move(source));
  });
}

}  // namespace raftkit::runtime
