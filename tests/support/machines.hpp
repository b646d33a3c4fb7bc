// The small state machines that tests share.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include "raftkit/state_machine.hpp"

namespace raftkit::test {

/// Ignores its commands, and has no snapshots. A test overrides the calls that it is about.
class InertMachine : public StateMachine {
 public:
  explicit InertMachine(StateMachineKind kind = StateMachineKind::in_memory) : kind_(kind) {}

  void apply(std::span<const Command> /*commands*/,
             EntryId /*last*/,
             std::span<Bytes> /*results*/) override {}
  [[nodiscard]] StateMachineKind kind() const override { return kind_; }

 private:
  StateMachineKind kind_;
};

/// Throws when it is to apply anything.
class ThrowingMachine final : public StateMachine {
 public:
  void apply(std::span<const Command> /*commands*/,
             EntryId /*last*/,
             std::span<Bytes> /*results*/) override {
    throw std::runtime_error("no");
  }
};

/// Counts its commands, and answers each with the count. Thread-safe.
class CounterMachine : public StateMachine {
 public:
  /// Each restore loses `loss` commands, for the tests that must notice it.
  explicit CounterMachine(std::uint64_t loss = 0) : loss_(loss) {}

  void apply(std::span<const Command> /*commands*/,
             EntryId /*last*/,
             std::span<Bytes> results) override {
    for (Bytes& result : results)
      result = Bytes::copy_of(std::to_string(++count));
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(std::to_string(count)));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](const std::string& content) -> Result<void> {
      count = std::stoull(content) - loss_;
      return {};
    });
  }

  std::atomic<std::uint64_t> count = 0;

 private:
  std::uint64_t loss_;
};

/// Applies commands by remembering them. Thread-safe.
class Machine : public StateMachine {
 public:
  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> results) override {
    if (before_apply) before_apply();
    const std::lock_guard lock(mutex_);
    for (std::size_t i = 0; i < commands.size(); ++i) {
      applied_.emplace_back(commands[i].payload.view());
      results[i] = Bytes::copy_of("did " + applied_.back());
    }
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    const std::lock_guard lock(mutex_);
    std::string content;
    for (const std::string& command : applied_)
      content.append(command).append("\n");
    return make_snapshot_source(meta, Bytes::copy_of(content));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](const std::string& content) -> Result<void> {
      if (before_restore) before_restore();
      const std::lock_guard lock(mutex_);
      applied_.clear();
      for (std::size_t at = 0; at < content.size(); at = content.find('\n', at) + 1)
        applied_.push_back(content.substr(at, content.find('\n', at) - at));
      return {};
    });
  }

  [[nodiscard]] std::vector<std::string> applied() const {
    const std::lock_guard lock(mutex_);
    return applied_;
  }

  std::function<void()> before_apply;    ///< may throw or block; set before the node starts
  std::function<void()> before_restore;  ///< the same

 private:
  mutable std::mutex mutex_;  // guards applied_
  std::vector<std::string> applied_;
};

}  // namespace raftkit::test
