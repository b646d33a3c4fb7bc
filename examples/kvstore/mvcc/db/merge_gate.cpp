#include "mvcc/db/merge_gate.hpp"

#include <utility>

namespace kvstore::mvcc {

namespace {

/// It is set while a job runs, which may schedule the next one.
bool& is_in_job() {
  thread_local bool value = false;
  return value;
}

}  // namespace

void MergeGate::writing(std::size_t bytes, const std::function<void()>& call) {
  std::unique_lock lock(mutex_);
  ++writers_;
  written_bytes_ += bytes;
  if (is_held_ && written_bytes_ >= most_bytes_) start();
  lock.unlock();
  call();
  lock.lock();
  --writers_;
}

void MergeGate::Schedule(void (*function)(void*), void* argument) {
  const std::lock_guard lock(mutex_);
  job_ = [=] { function(argument); };
  is_held_ = true;
  written_bytes_ = 0;
  if (writers_ > 0 || is_in_job()) start();
}

/// The gate may be destroyed as soon as the job has told LevelDB that it is done.
void MergeGate::start() {
  is_held_ = false;
  const auto run = [](void* job) {
    is_in_job() = true;
    std::exchange(*static_cast<std::function<void()>*>(job), nullptr)();
    is_in_job() = false;
  };
  target()->Schedule(run, &job_);
}

}  // namespace kvstore::mvcc
