#include "raftkit/testing/bench.hpp"

#include <algorithm>
#include <map>
#include <stdexcept>

#include "raftkit/detail/text.hpp"

#include "typed/formats.hpp"
#include "typed/memory_machine.hpp"

namespace raftkit::detail {

namespace {

class BenchGroups final : public BenchChannel {
 public:
  BenchGroups(const MachineType& type, const testing::BenchOptions& options)
      : type_(type), groups_{{}, options.groups} {
    if (options.groups == 0) throw std::invalid_argument("BenchOptions::groups must be at least 1");
    raise_level(options.level.value_or(typed::newest_version(type)));
  }

  [[nodiscard]] Result<KeyGroups> key_groups() const override { return groups_; }

  void advance(std::chrono::milliseconds time) override {
    const std::uint64_t end =
        now_ + static_cast<std::uint64_t>(std::max<std::int64_t>(time.count(), 0));
    const std::uint64_t begin = now_;
    for (const auto& [group, machine] : machines_) {
      now_ = begin;
      for (auto tick = machine->next_timed_command(); tick && tick->at <= end;
           tick = machine->next_timed_command()) {
        now_ = std::max(now_, tick->at);
        static_cast<void>(apply(*machine, tick->command));
      }
    }
    now_ = end;
  }

  Result<void> restore_from_snapshot() override {
    for (auto& [group, machine] : machines_) {
      auto restored = make_machine(group);
      if (auto loaded = restored->load(machine->save()); !loaded) return loaded;
      machine = std::move(restored);
    }
    return {};
  }

  void raise_level(std::uint32_t level) override {
    if (const std::uint32_t newest = typed::newest_version(type_); level < level_ || level > newest)
      throw std::invalid_argument(
          format_text("the level can be from {} to {}, and not {}", level_, newest, level));
    level_ = level;
    for (const auto& [group, machine] : machines_)
      *machine->command_versions().level_of_typed = level;
  }

 private:
  void start(Sealed call, const CallLimits& /*limits*/, Answer<Bytes> answer) override {
    auto& machine = machines_[call.group];
    if (machine == nullptr) machine = make_machine(call.group);
    if (!call.is_command) {
      Result<Bytes> seen = machine->answer_query(call.envelope);
      return answer.give(seen && *seen == call.known ? Errc::timed_out : std::move(seen));
    }
    if (call.version > level_) return answer.give(Errc::level_too_low);
    Bytes result = apply(*machine, call.envelope);
    answer.give(typed::take_answer(result));
  }
  void refuse(Error why, Answer<Bytes> answer) override { answer.give(std::move(why)); }
  [[nodiscard]] Result<void> check_may_block(GroupId /*group*/) const override { return {}; }

  [[nodiscard]] std::unique_ptr<typed::MemoryMachine> make_machine(GroupId group) const {
    auto machine = std::make_unique<typed::MemoryMachine>(type_, group, [this] { return now_; });
    *machine->command_versions().level_of_typed = level_;
    return machine;
  }

  [[nodiscard]] Bytes apply(StateMachine& machine, const Bytes& envelope) const {
    const Command command{{}, envelope, now_, level_};
    Bytes result;
    machine.apply({&command, 1}, {}, {&result, 1});
    return result;
  }

  const MachineType& type_;
  KeyGroups groups_;
  std::uint32_t level_ = 0;
  std::uint64_t now_ = 0;
  std::map<GroupId, std::unique_ptr<typed::MemoryMachine>> machines_;
};

}  // namespace

std::shared_ptr<BenchChannel> BenchChannel::make(const MachineType& type,
                                                 const testing::BenchOptions& options) {
  return std::make_shared<BenchGroups>(type, options);
}

}  // namespace raftkit::detail
