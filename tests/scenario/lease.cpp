// A replicated lock that frees itself after two seconds, with a timer on bytes.
// Each word of the input is a name that tries to take the lock, or `wait`.
#include <iostream>
#include <sstream>

#include "raftkit/service.hpp"

using namespace raftkit;  // NOLINT(google-build-using-namespace): as in a small program

namespace {

constexpr std::string_view kExpire = " expire";  // No name has a blank.

class Lease final : public StateMachine {
 public:
  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> results) override {
    for (std::size_t i = 0; i < commands.size(); ++i) {
      const Command& command = commands[i];
      if (command.cluster_time >= ends_at_) holder_.clear();
      if (holder_.empty() && command.payload.view() != kExpire) {
        holder_ = command.payload.view();
        ends_at_ = command.cluster_time + 2'000;
      }
      results[i] = Bytes::copy_of(holder_);
    }
  }

  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    if (holder_.empty()) return std::nullopt;
    return TimedCommand{ends_at_, Bytes::copy_of(kExpire)};
  }

  [[nodiscard]] Result<Bytes> answer_query(const Bytes& /*question*/) const override {
    return Bytes::copy_of(holder_);
  }

  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(std::to_string(ends_at_) + " " + holder_));
  }

  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](const std::string& saved) {
      holder_.clear();
      std::istringstream(saved) >> ends_at_ >> holder_;
      return Result<void>();
    });
  }

 private:
  std::string holder_;
  std::uint64_t ends_at_ = 0;  // in cluster time
};

std::string take(const Service& service, const std::string& name) {
  const auto done = service.propose(Bytes::copy_of(name));
  return done ? std::string(done->result.view()) : "failed: " + done.error().message();
}

std::string wait_until_free(const Service& service) {
  const Bytes question = Bytes::copy_of("holder");
  auto holder = service.query(question);
  while (holder && !holder->empty())
    holder = service.watch(question, *holder);
  return holder ? "free" : "failed: " + holder.error().message();
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end the program
int main(int argc, char** argv) {
  LaunchOptions options;
  if (const auto status = start_program(options, argc, argv)) return *status;
  options.state_machine = [](const StateMachineHome&) {
    return SessionStateMachine::create(std::make_unique<Lease>(), make_cluster_clock());
  };

  auto service = Service::start(options);
  if (!service) return report(*options.log_sink, service.error());
  return service->run_with_input([&](std::istream& input) {
    for (std::string word; input >> word;)
      std::cout << (word == "wait" ? wait_until_free(*service) : take(*service, word)) << std::endl;
  });
}
