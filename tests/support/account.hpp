// A state machine in two releases, of which the second has added a command.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>

#include "raftkit/state_machine.hpp"

namespace raftkit::test {

/// Release 1 knows `deposit`, which adds 100, and release 2 also `fee`, which takes 7. Thread-safe.
class Account final : public StateMachine {
 public:
  enum class Mistake : std::uint8_t {
    none,
    no_new_version,  ///< release 2 declares the version of release 1
    early_format,    ///< it writes its own snapshot format at every level
  };

  explicit Account(std::uint32_t release, Mistake mistake = Mistake::none)
      : release_(release), mistake_(mistake) {}

  [[nodiscard]] CommandVersions command_versions() const override {
    const std::uint32_t newest = mistake_ == Mistake::no_new_version ? 1 : release_;
    const std::uint32_t of_fee = release_ == 1 ? 2 : newest;
    return {newest, [of_fee](const Bytes& command) {
              if (command.view() == "garbage") throw std::invalid_argument("not a command");
              return command.view() == "deposit" ? 0 : of_fee;
            }};
  }

  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> results) override {
    for (std::size_t at = 0; at < commands.size(); ++at) {
      if (commands[at].payload.view() == "deposit") balance += 100;
      if (commands[at].payload.view() == "fee" && release_ >= 2) balance -= 7;
      results[at] = Bytes::copy_of(std::to_string(balance) + " at level " +
                                   std::to_string(commands[at].level));
    }
  }

  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    const bool has_unit = meta.membership->level >= 2 || mistake_ == Mistake::early_format;
    return make_snapshot_source(
        meta, Bytes::copy_of(std::to_string(balance) + (has_unit ? " cents" : "")));
  }

  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](const std::string& content) -> Result<void> {
      if (release_ == 1 && content.ends_with("cents"))
        return Error(Errc::malformed, "unknown snapshot format");
      balance = std::stoll(content);
      return {};
    });
  }

  std::atomic<std::int64_t> balance = 0;

 private:
  std::uint32_t release_;
  Mistake mistake_;
};

}  // namespace raftkit::test
