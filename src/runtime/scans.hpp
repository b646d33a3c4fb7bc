// The captured states and snapshot files of one group that are being read through.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "raftkit/health.hpp"

#include "base/no_throw.hpp"

namespace raftkit::runtime {

/// Thread-safe, but only one thread at a time calls step().
class Scans {
 public:
  using Done = std::function<void(const Result<std::uint64_t>&)>;

  /// Each scan may hold a copy of the state.
  [[nodiscard]] bool is_full() const {
    constexpr std::size_t most = 3;
    const std::lock_guard lock(mutex_);
    return scans_.size() >= most;
  }

  void add(std::unique_ptr<DigestSource> source, Done done) {
    const std::lock_guard lock(mutex_);
    scans_.push_back({std::move(source), std::move(done)});
  }

  /// Continues the oldest scan, and returns whether it needs another step.
  [[nodiscard]] bool step(std::size_t bytes) {
    std::unique_lock lock(mutex_);
    if (scans_.empty()) return false;
    Scan& scan = scans_.front();
    Result<std::optional<std::uint64_t>> digest = Errc::stopped;
    if (!scan.is_outdated) {
      lock.unlock();
      digest = base::no_throw(Errc::state_machine_failed, [&] { return scan.source->step(bytes); });
      lock.lock();
    }
    if (scan.is_outdated) digest = Errc::stopped;
    if (digest && !*digest) return true;
    scan.done(digest ? Result<std::uint64_t>(digest->value_or(0)) : digest.error());
    const Scan ended = std::move(scan);
    scans_.pop_front();
    lock.unlock();
    return false;
  }

  /// The state is being replaced, so the present scans end with `stopped`, whatever they find.
  void outdate() {
    const std::lock_guard lock(mutex_);
    for (Scan& scan : scans_)
      scan.is_outdated = true;
  }

  /// No step() may be running.
  void clear() {
    const std::lock_guard lock(mutex_);
    scans_.clear();
  }

 private:
  struct Scan {
    std::unique_ptr<DigestSource> source;
    Done done;
    bool is_outdated = false;
  };

  mutable std::mutex mutex_;  // guards scans_; held while Done posts to the strand
  std::list<Scan> scans_;
};

}  // namespace raftkit::runtime
