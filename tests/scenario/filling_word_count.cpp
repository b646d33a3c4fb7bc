// filling_word_count [OPTION...] [--rocksdb-threads=N]: a placed word count like that of
// examples/rocksdb, which fills its own disk at a chosen moment, as another program might.
//
// If the file DATA-DIR/../../NAME.MOMENT exists at a flush, a compaction, an installation or a
// capture, the program takes all free space with DATA-DIR/../ballast, and removes that file.
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <mutex>
#include <rocksdb/listener.h>

#include "raftkit/crc32c.hpp"
#include "raftkit/rocksdb.hpp"
#include "raftkit/service.hpp"

namespace {

using raftkit::Bytes;
using raftkit::Result;

constexpr std::uint64_t kGroups = 4;

/// Thread-safe.
class Filler final : public rocksdb::EventListener {
 public:
  explicit Filler(const raftkit::config::MemberOptions& member)
      : disk_(std::filesystem::path(member.data_dir).parent_path()) {}

  void reach(const std::string& moment) {
    const std::lock_guard lock(mutex_);
    const std::string trap = disk_ + "." + moment;
    if (!std::filesystem::exists(trap)) return;
    const auto ballast = raftkit::storage::posix_disk().open_writable(
        disk_ + "/ballast", raftkit::storage::Disk::Open::append);
    for (std::uint64_t step = std::uint64_t{1} << 30; ballast && step >= 512;) {
      if (!(*ballast)->preallocate((*ballast)->size() + step)) step /= 2;
    }
    std::filesystem::remove(trap);
  }

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override {
    reach(info.reason == rocksdb::TableFileCreationReason::kCompaction ? "compaction" : "flush");
  }

 private:
  std::mutex mutex_;  // guards the ballast
  std::string disk_;
};

class Counts final : public raftkit::RocksDbStateMachine {
 public:
  Counts(const raftkit::StateMachineHome& home, raftkit::RocksDbOptions options, Filler& filler)
      : RocksDbStateMachine(home, std::move(options)), filler_(filler) {}

  Result<std::unique_ptr<raftkit::SnapshotSource>> capture(
      const raftkit::SnapshotMeta& meta) override {
    filler_.reach("capture");
    return RocksDbStateMachine::capture(meta);
  }
  Result<std::unique_ptr<raftkit::SnapshotSink>> restore(
      const raftkit::SnapshotMeta& meta) override {
    filler_.reach("installation");
    return RocksDbStateMachine::restore(meta);
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& word) const override {
    std::string stored;
    return Bytes::copy_of(check(database()->db->Get({}, word.view(), &stored)) ? stored : "0");
  }

 private:
  Bytes apply_command(const raftkit::Command& command,
                      const Database& /*database*/,
                      Batch& batch) override {
    const std::string count(answer_query(command.payload)->view());
    const std::string next = std::to_string(std::stoull(count) + 1);
    check(batch.Put(command.payload.view(), next));
    return Bytes::copy_of(next);
  }

  Filler& filler_;
};

Result<Bytes> answer(const raftkit::Service& host, std::string_view line) {
  const std::string_view word = line.substr(line.starts_with('?') ? 1 : 0);
  const auto replica =
      host.replica(raftkit::GroupId{raftkit::crc32c(std::as_bytes(std::span(word))) % kGroups});
  if (line.starts_with('?')) return replica.query(Bytes::copy_of(word));
  const auto counted = replica.propose(Bytes::copy_of(word));
  return counted ? Result<Bytes>(counted->result) : counted.error();
}

}  // namespace

int main(int argc, char** argv) {
  constexpr std::string_view threads_flag = "--rocksdb-threads=";
  raftkit::RocksDbOptions rocks;
  if (const std::string last = *std::next(argv, argc - 1); last.starts_with(threads_flag)) {
    rocks.database.IncreaseParallelism(std::stoi(last.substr(threads_flag.size())));
    --argc;
  }
  raftkit::HostLaunchOptions options;
  options.placement = {.groups = kGroups};
  if (const auto status = raftkit::start_program(options, argc, argv)) return *status;
  const auto filler = std::make_shared<Filler>(options.member);
  rocks.database.listeners.push_back(filler);
  rocks.database.write_buffer_size = std::size_t{256} << 10;
  rocks.database.level0_file_num_compaction_trigger = 2;
  options.state_machine = [rocks, filler](raftkit::GroupId, const auto& home) {
    return std::make_unique<Counts>(home, rocks, *filler);
  };
  // So that flushes are frequent, and a host that was away needs snapshots.
  options.tune_group = [](raftkit::GroupId, raftkit::NodeOptions& node) {
    node.snapshot_count = 100;
    node.retained_entries = node.retained_bytes = 0;
  };

  const auto host = raftkit::Service::start(options);
  if (!host) return raftkit::report(*options.log_sink, host.error());
  for (std::string line; std::getline(std::cin, line);) {
    const Result<Bytes> said = answer(*host, line);
    std::cout << (said ? std::string(said->view()) : "error: " + said.error().message())
              << std::endl;
  }
}
