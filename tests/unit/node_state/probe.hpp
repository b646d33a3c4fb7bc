// A state machine that records how the node calls it, and that a test can block.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "unit/runtime/cluster.hpp"

namespace raftkit::test {

/// Blocks the threads that pass it while it is closed. It is open at first. Thread-safe.
class Turnstile {
 public:
  void close() { set_closed(true); }
  void open() { set_closed(false); }

  void pass() {
    std::unique_lock lock(mutex_);
    ++waiting_;
    changed_.notify_all();
    changed_.wait_for(lock, 2 * kPatience, [this] { return !is_closed_; });
    --waiting_;
  }
  /// Returns true when a thread is blocked here.
  [[nodiscard]] bool await_blocked() {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, kPatience, [this] { return waiting_ > 0; });
  }

 private:
  void set_closed(bool is_closed) {
    const std::lock_guard lock(mutex_);
    is_closed_ = is_closed;
    changed_.notify_all();
  }

  std::mutex mutex_;  // guards is_closed_ and waiting_
  std::condition_variable changed_;
  bool is_closed_ = false;
  int waiting_ = 0;
};

/// It must outlive the Cluster that uses it. Thread-safe.
class Probe final : public Machine {
 public:
  using Source = Result<std::unique_ptr<SnapshotSource>>;
  using Threads = std::set<std::thread::id>;

  explicit Probe(StateMachineKind kind = StateMachineKind::in_memory) : kind_(kind) {}

  [[nodiscard]] StateMachineKind kind() const override { return kind_; }
  Result<Index> applied_index() override { return Index{0}; }

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    note(state_threads_);
    if (!commands.empty()) applying.pass();
    Machine::apply(commands, last, results);
    last_ = last;
  }
  void async_sync(std::function<void(Result<Index>)> done) override {
    synced = last_.index;
    done(last_.index);
  }
  Source capture(const SnapshotMeta& meta) override {
    note(state_threads_);
    if (meta.last != last_) was_asked_for_another_state = true;
    if (instead_of_capture) return instead_of_capture();
    return std::make_unique<Reader>(*this, *Machine::capture(meta));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override {
    note(state_threads_);
    return std::make_unique<Writer>(*this, *Machine::restore(meta), meta.last);
  }

  /// Returns the threads that have called the state machine or a sink.
  [[nodiscard]] Threads state_threads() const {
    const std::lock_guard lock(threads_mutex_);
    return state_threads_;
  }
  /// Returns the threads that have read a source.
  [[nodiscard]] Threads reading_threads() const {
    const std::lock_guard lock(threads_mutex_);
    return reading_threads_;
  }

  Turnstile applying;
  Turnstile reading;
  Turnstile committing;
  std::function<Source()> instead_of_capture;  ///< Set it before the node starts.
  std::atomic<Index> synced;
  std::atomic<bool> was_asked_for_another_state = false;
  std::atomic<long> open_sources = 0;

 private:
  class Reader final : public SnapshotSource {
   public:
    Reader(Probe& probe, std::unique_ptr<SnapshotSource> source)
        : probe_(&probe, [](Probe* owner) { --owner->open_sources; }), source_(std::move(source)) {
      ++probe.open_sources;
    }
    [[nodiscard]] const SnapshotMeta& meta() const override { return source_->meta(); }
    Result<std::size_t> read(std::span<std::byte> buffer) override {
      probe_->note(probe_->reading_threads_);
      probe_->reading.pass();
      return source_->read(buffer);
    }

   private:
    std::shared_ptr<Probe> probe_;  // its deleter only counts
    std::unique_ptr<SnapshotSource> source_;
  };

  class Writer final : public SnapshotSink {
   public:
    Writer(Probe& probe, std::unique_ptr<SnapshotSink> sink, EntryId last)
        : probe_(probe), sink_(std::move(sink)), last_(last) {}
    Result<void> write(std::span<const std::byte> bytes) override {
      probe_.note(probe_.state_threads_);
      return sink_->write(bytes);
    }
    Result<void> commit() override {
      probe_.note(probe_.state_threads_);
      probe_.committing.pass();
      probe_.last_ = last_;
      return sink_->commit();
    }

   private:
    Probe& probe_;
    std::unique_ptr<SnapshotSink> sink_;
    EntryId last_;
  };

  void note(Threads& threads) {
    const std::lock_guard lock(threads_mutex_);
    threads.insert(std::this_thread::get_id());
  }

  StateMachineKind kind_;
  EntryId last_{Term{1}, Index{1}};   // used by the apply worker alone
  mutable std::mutex threads_mutex_;  // guards the two sets of threads
  Threads state_threads_;
  Threads reading_threads_;
};

}  // namespace raftkit::test
