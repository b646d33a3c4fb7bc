#include "runtime/apply_worker.hpp"

#include <chrono>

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

void ApplyWorker::stop() {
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
  // The last owner calls `done`, whether the job has run or was dropped.
  std::shared_ptr<void> call(nullptr, [done = std::move(done)](void*) { done(); });
  pool_.add(*this, [this, call = std::move(call)]() mutable {
    pool_.after_writes(*this, [kept = std::move(call)] {});
  });
  pool_.wake();
}

void ApplyWorker::work(std::vector<ApplyPool::Job>& jobs) {
  for (ApplyPool::Job& job : jobs) {
    if (auto* of_the_state = std::get_if<driver::ApplyQueue::Job>(&job)) {
      queue_.add(std::move(*of_the_state));
    } else {
      carry_out();
      std::get<std::function<void()>>(job)();
    }
  }
  carry_out();
}

void ApplyWorker::carry_out() {
  while (auto job = queue_.next())
    std::visit([this](auto& its) { run(its); }, *job);
}

void ApplyWorker::run(driver::ApplyBatch& batch) {
  batch.results.resize(batch.commands.size());
  if (batch.suspends) queue_.ended(Errc::damaged);
  const auto begin = std::chrono::steady_clock::now();
  if (queue_.state()) {
    const auto applied = base::no_throw(Errc::state_machine_failed, [&]() -> Result<void> {
      state_machine_.apply(batch.commands, batch.last, batch.results);
      return {};
    });
    queue_.ended(applied ? applied : with_entries(applied.error(), batch));
  }
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  if (!batch.commands.empty()) metrics_.observe(HistogramMetric::apply, took.count());
  reports_.on_applied(std::move(batch), queue_.state());
}

void ApplyWorker::run(driver::ApplyQueue::Restore& job) {
  scans_.outdate();
  queue_.forget_damage();
  if (queue_.state()) queue_.ended(steps_.restore(job.snapshot));
  if (job.then) return queue_.ended(job.then(queue_.state()));
  reports_.on_restored(std::move(job.snapshot), queue_.state());
}

void ApplyWorker::run(driver::ApplyQueue::Save& job) {
  if (!queue_.state()) return (*saved_)(std::move(job.snapshot), queue_.state());
  if (kind_ == StateMachineKind::on_disk) {
    const auto begin = std::chrono::steady_clock::now();
    steps_.sync(job.snapshot, [saved = saved_, meta = job.snapshot, begin](Result<void> outcome) {
      if (outcome) saved->measure(begin);
      (*saved)(meta, std::move(outcome));
    });
    return;
  }
  auto source = steps_.capture(job.snapshot);
  if (!source) return (*saved_)(std::move(job.snapshot), source.error());
  // The state is held; writing it down must not keep the next commands waiting.
  pool_.write(*this,
              [this, meta = std::move(job.snapshot), held = std::shared_ptr(std::move(*source))] {
                const auto begin = std::chrono::steady_clock::now();
                auto outcome = steps_.write(*held, meta);
                if (outcome) saved_->measure(begin);
                (*saved_)(meta, std::move(outcome));
              });
}

void ApplyWorker::run(driver::ApplyQueue::Capture& job) {
  auto& wanted = std::get<SnapshotRequest>(job.request.message).snapshot;
  auto source = queue_.state() ? steps_.open(hub::receiver_of(job.request), wanted, job.current)
                               : queue_.state().error();
  reports_.on_captured(std::move(job.request), std::move(source));
}

}  // namespace raftkit::runtime
