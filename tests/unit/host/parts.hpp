// A log, snapshot stores and a state machine that outlive their host, and can block or fail.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/group_stores.hpp"
#include "raftkit/shared_log.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/storage.hpp"

namespace raftkit::test {

/// Blocks the threads that pass it while it is shut. Thread-safe.
class Barrier {
 public:
  void shut() { set(true); }
  void open() { set(false); }
  void pass() {
    std::unique_lock lock(mutex_);
    if (!is_shut_) return;
    ++waiting_;
    changed_.notify_all();
    changed_.wait(lock, [this] { return !is_shut_; });
    --waiting_;
  }
  [[nodiscard]] std::size_t waiting() const {
    const std::lock_guard lock(mutex_);
    return waiting_;
  }
  void await_waiting(std::size_t count) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return waiting_ >= count; });
  }

 private:
  void set(bool is_shut) {
    const std::lock_guard lock(mutex_);
    is_shut_ = is_shut;
    changed_.notify_all();
  }

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  bool is_shut_ = false;
  std::size_t waiting_ = 0;
};

/// Its state is the concatenation of its commands. Thread-safe.
class TextMachine final : public StateMachine {
 public:
  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> results) override {
    if (!commands.empty()) barrier.pass();
    if (throws) throw std::runtime_error("the state machine is broken");
    const std::lock_guard lock(mutex_);
    for (std::size_t at = 0; at < commands.size(); ++at) {
      text_ += commands[at].payload.view();
      results[at] = commands[at].payload;
    }
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(text()));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](std::string content) -> Result<void> {
      set(std::move(content));
      return {};
    });
  }

  void set(std::string text) {
    const std::lock_guard lock(mutex_);
    text_ = std::move(text);
  }
  [[nodiscard]] std::string text() const {
    const std::lock_guard lock(mutex_);
    return text_;
  }

  Barrier barrier;  ///< commands pass it
  std::atomic<bool> throws = false;

 private:
  mutable std::mutex mutex_;  // guards text_
  std::string text_;
};

/// What a host keeps across restarts, and the faults of its disk. Thread-safe.
struct HostDisk {
  /// Passes `writes`, and returns the error that is set.
  Result<void> before_write() {
    writes.pass();
    const Errc code = write_error;
    return code == Errc{} ? Result<void>() : code;
  }

  std::unique_ptr<LogStorage> log = storage::make_memory_log_storage();
  std::unique_ptr<GroupStores> stores = storage::make_memory_group_stores();
  Barrier writes;
  Barrier snapshots;  ///< each new snapshot passes it before it is committed
  std::atomic<Errc> write_error = Errc{};
  std::atomic<bool> can_open = true;
  std::atomic<bool> can_erase = true;
  std::atomic<int> begins = 0;       ///< calls of SharedLog::begin()
  std::atomic<int> open_stores = 0;  ///< that exist now
  std::atomic<int> open_sinks = 0;   ///< the same
};

[[nodiscard]] std::unique_ptr<LogStorage> open_log(HostDisk& disk);
[[nodiscard]] std::unique_ptr<GroupStores> open_stores(HostDisk& disk);

}  // namespace raftkit::test
