// placed_host GROUPS [OPTION...]: a host whose groups only count, so that there can be many. Each
// line of the input is a number of commands for group 0, and is answered with the count.
//
// A test stages a fault by creating a file beside the data directory:
//   DATA-DIR.slow       a command takes 50 ms
//   DATA-DIR.wrong      a command counts twice
//   DATA-DIR.upgraded   the program supports the level 1 from its next start on
#include <filesystem>
#include <iostream>
#include <thread>

#include "raftkit/service.hpp"

namespace {

using raftkit::Bytes;
using raftkit::GroupId;
using raftkit::Result;

class Counter final : public raftkit::StateMachine {
 public:
  explicit Counter(std::string data_directory) : data_directory_(std::move(data_directory)) {}

  void apply(std::span<const raftkit::Command> /*commands*/,
             raftkit::EntryId /*last*/,
             std::span<Bytes> results) override {
    for (Bytes& result : results) {
      if (is_staged(".slow")) std::this_thread::sleep_for(std::chrono::milliseconds(50));
      count_ += is_staged(".wrong") ? 2U : 1U;
      result = Bytes::copy_of(std::to_string(count_));
    }
  }
  Result<std::unique_ptr<raftkit::SnapshotSource>> capture(
      const raftkit::SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(std::to_string(count_)));
  }
  Result<std::unique_ptr<raftkit::SnapshotSink>> restore(
      const raftkit::SnapshotMeta& /*meta*/) override {
    return raftkit::make_snapshot_sink([this](const std::string& content) {
      count_ = std::stoull(content);
      return Result<void>();
    });
  }
  [[nodiscard]] std::uint32_t digest_version() const override { return 1; }
  [[nodiscard]] raftkit::CommandVersions command_versions() const override {
    return {.newest = is_staged(".upgraded") ? 1U : 0U};
  }

 private:
  [[nodiscard]] bool is_staged(const char* fault) const {
    return std::filesystem::exists(data_directory_ + fault);
  }

  const std::string data_directory_;
  std::uint64_t count_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  raftkit::HostLaunchOptions options;
  options.placement = {.groups = std::stoull(*std::next(argv))};
  if (const auto status = start_program(options, argc - 1, std::next(argv))) return *status;
  options.state_machine = [directory = options.member.data_dir](GroupId, const auto&) {
    return std::make_unique<Counter>(directory);
  };
  const auto host = raftkit::Service::start(options);
  if (!host) return report(*options.log_sink, host.error());
  for (int commands = 0; std::cin >> commands;) {
    Result<raftkit::ProposeResult> done = raftkit::Errc::invalid_argument;
    while (commands-- > 0)
      done = host->replica(GroupId{0}).propose(Bytes::copy_of("count"));
    std::cout << (done ? std::string(done->result.view()) : done.error().message()) << std::endl;
  }
}
