// A state machine with leases, which a timer ends.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <sstream>
#include <string>

#include "raftkit/state_machine.hpp"

namespace raftkit::test {

/// `take MILLISECONDS` answers `granted` or `held`, and any other command answers with its time.
/// `renew MILLISECONDS` replaces the deadline.
/// The query `state` answers `held` or `free`, and any other one with the counts of the leases that
/// were granted, that have ended, and of the timed commands that have found nothing to end.
class Leases : public StateMachine {
 public:
  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> results) override {
    for (std::size_t each = 0; each < commands.size(); ++each)
      results[each] = Bytes::copy_of(carry_out(commands[each]));
  }
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    if (held_until_ == 0) return std::nullopt;
    return TimedCommand{held_until_, Bytes::copy_of("end")};
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& question) const override {
    if (question.view() == "state") return Bytes::copy_of(held_until_ == 0 ? "free" : "held");
    return Bytes::copy_of(counts());
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(counts() + ' ' + std::to_string(held_until_)));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](const std::string& content) {
      std::istringstream(content) >> granted_ >> ended_ >> in_vain_ >> held_until_;
      return Result<void>();
    });
  }

 private:
  [[nodiscard]] std::string counts() const {
    return std::to_string(granted_) + ' ' + std::to_string(ended_) + ' ' + std::to_string(in_vain_);
  }
  std::string carry_out(const Command& command) {
    const std::string text(command.payload.view());
    if (text.starts_with("take ")) {
      if (held_until_ != 0) return "held";
      held_until_ = command.cluster_time + std::stoull(text.substr(5));
      ++granted_;
      return "granted";
    }
    if (text.starts_with("renew "))
      held_until_ = command.cluster_time + std::stoull(text.substr(6));
    if (text == "end") {
      const bool is_due = held_until_ != 0 && command.cluster_time >= held_until_;
      ++(is_due ? ended_ : in_vain_);
      if (is_due) held_until_ = 0;
    }
    return std::to_string(command.cluster_time);
  }

  std::uint64_t held_until_ = 0;
  std::uint64_t granted_ = 0;
  std::uint64_t ended_ = 0;
  std::uint64_t in_vain_ = 0;
};

}  // namespace raftkit::test
