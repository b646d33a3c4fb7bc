// The state machine that a host's factory gets in a simulation.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "raftkit/state_machine.hpp"

namespace raftkit::testing {

/// Passes every call on to a state machine that the simulation owns, and reports when the host
/// destroys it. Owner: the host.
class LentStateMachine final : public StateMachine {
 public:
  LentStateMachine(StateMachine& inner, std::function<void()> on_return)
      : inner_(inner), on_return_(std::move(on_return)) {}
  LentStateMachine(const LentStateMachine&) = delete;
  LentStateMachine(LentStateMachine&&) = delete;
  LentStateMachine& operator=(const LentStateMachine&) = delete;
  LentStateMachine& operator=(LentStateMachine&&) = delete;
  ~LentStateMachine() override { on_return_(); }

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    inner_.apply(commands, last, results);
  }
  [[nodiscard]] StateMachineKind kind() const override { return inner_.kind(); }
  Result<Index> applied_index() override { return inner_.applied_index(); }
  void async_sync(std::function<void(Result<Index>)> done) override {
    inner_.async_sync(std::move(done));
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return inner_.capture(meta);
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override {
    return inner_.restore(meta);
  }
  [[nodiscard]] bool has_file_snapshots() const override { return inner_.has_file_snapshots(); }
  [[nodiscard]] CommandVersions command_versions() const override {
    return inner_.command_versions();
  }
  [[nodiscard]] std::uint32_t digest_version() const override { return inner_.digest_version(); }
  Result<std::unique_ptr<DigestSource>> capture_digest(const SnapshotMeta& meta) override {
    return inner_.capture_digest(meta);
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& query) const override {
    return inner_.answer_query(query);
  }
  [[nodiscard]] std::shared_ptr<ClusterClock> clock_of_sessions() const override {
    return inner_.clock_of_sessions();
  }
  [[nodiscard]] bool survives_full_disk() const override { return inner_.survives_full_disk(); }
  void require_room_to_apply() override { inner_.require_room_to_apply(); }
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    return inner_.next_timed_command();
  }
  [[nodiscard]] bool answers_queries_in_parallel() const override {
    return inner_.answers_queries_in_parallel();
  }
  [[nodiscard]] std::shared_ptr<const void> pin_state_for_thread() const override {
    return inner_.pin_state_for_thread();
  }

 private:
  StateMachine& inner_;
  std::function<void()> on_return_;
};

}  // namespace raftkit::testing
