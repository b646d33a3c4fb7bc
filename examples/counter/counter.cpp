// A replicated counter on the interface of bytes. Each line of the input is a number to add,
// and the answer is the sum on which all members agree. `counter --help` lists etcd's options.
#include <charconv>
#include <cstdint>
#include <iostream>
#include <string>

#include "raftkit/service.hpp"

using namespace raftkit;

// A command is a number, and its result is the sum so far.
class Counter final : public StateMachine {
 public:
  void apply(std::span<const Command> commands, EntryId, std::span<Bytes> results) override {
    for (std::size_t i = 0; i < commands.size(); ++i)
      results[i] = Bytes::copy_of(add(commands[i].payload.view()));
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(std::to_string(sum_)));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta&) override {
    return make_snapshot_sink([this](const std::string& content) -> Result<void> {
      sum_ = std::stoll(content);
      return {};
    });
  }

 private:
  // A wrong command gets an answer too, because an exception would stop every member.
  std::string add(std::string_view text) {
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc() || end != text.data() + text.size()) return "that is no number";
    if (number > 0 ? sum_ > INT64_MAX - number : sum_ < INT64_MIN - number)
      return "the sum would overflow";
    return std::to_string(sum_ += number);
  }

  std::int64_t sum_ = 0;
};

int main(int argc, char** argv) {
  LaunchOptions options;
  options.control.notifies_systemd = true;
  if (const auto status = start_program(options, argc, argv)) return *status;
  options.state_machine = [](const StateMachineHome&) { return std::make_unique<Counter>(); };

  auto service = Service::start(options);
  if (!service) return report(*options.log_sink, service.error());
  return service->run_with_input([&](std::istream& input) {
    for (std::string number; input >> number;) {
      const auto done = service->propose(Bytes::copy_of(number));
      std::cout << (done ? std::string(done->result.view()) : "failed: " + done.error().message())
                << std::endl;
    }
  });
}
