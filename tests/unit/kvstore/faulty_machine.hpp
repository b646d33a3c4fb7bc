// A state machine on a disk of which some operations fail.
#pragma once

#include <cstdint>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

#include "machine.hpp"
#include "testing/disk/faulty_disk.hpp"

namespace kvstore::test {

class FaultyMachine {
 public:
  /// Reads that are not cached come from the disk each time.
  void set_cache_bytes(std::size_t bytes) { cache_bytes_ = bytes; }
  /// By default nothing is staged, so that the apply() that meets a fault tells of it.
  void set_stage_bytes(std::size_t bytes) { stage_bytes_ = bytes; }
  [[nodiscard]] raftkit::Result<void> open() {
    machine_.reset();
    mvcc::StoreOptions options;
    options.directory = "store";
    options.disk = &disk_;
    options.database.cache_bytes = cache_bytes_;
    options.database.write_buffer_bytes = 4096;  // several logs and tables
    options.database.stages.bytes = stage_bytes_;
    options.retry_after = std::chrono::milliseconds(1);
    auto opened = KvStateMachine::open(options);
    if (!opened) return std::move(opened).error();
    machine_ = *std::move(opened);
    return {};
  }
  /// Opening caches a block of each table. Without a merge, the progress of LevelDB's thread would
  /// decide how much is left to read from the disk.
  void merge_tables() { machine_->view()->database().db().CompactRange(nullptr, nullptr); }
  void lose_power(raftkit::testing::Survivors survivors = raftkit::testing::Survivors::none) {
    disk_.set({.operation = raftkit::testing::DiskOperation::change, .lasts = true});
    machine_.reset();
    memory_.lose_power(1, survivors);
    disk_.heal();
  }

  /// Throws when the store fails, as a node needs it.
  raftkit::Bytes apply(const Command& command) {
    const raftkit::EntryId id{raftkit::Term{1}, raftkit::Index{applied() + 1}};
    const raftkit::Command entry{id, raftkit::Bytes::copy_of(command.SerializeAsString())};
    raftkit::Bytes result;
    machine_->apply({&entry, 1}, id, {&result, 1});
    return result;
  }
  [[nodiscard]] raftkit::Result<std::uint64_t> sync() {
    std::promise<raftkit::Result<raftkit::Index>> done;
    machine_->async_sync(
        [&](raftkit::Result<raftkit::Index> index) { done.set_value(std::move(index)); });
    const auto index = done.get_future().get();
    if (!index) return index.error();
    return index->value;
  }

  [[nodiscard]] std::uint64_t applied() { return machine_->applied_index().value().value; }
  [[nodiscard]] auto read(const RangeRequest& request) const {
    return evaluate(*machine_->view(), request);
  }
  /// All that another member would get.
  [[nodiscard]] std::string content() {
    const auto source = machine_->capture(meta_at(applied())).value();
    return raftkit::test::drain(*source, 4096).value();
  }
  [[nodiscard]] raftkit::testing::DiskImage image() {
    lose_power(raftkit::testing::Survivors::all);
    return memory_.image();
  }
  void restore(const raftkit::testing::DiskImage& image) {
    machine_.reset();
    memory_.restore(image);
  }
  [[nodiscard]] raftkit::testing::FaultyDisk& disk() { return disk_; }
  KvStateMachine& operator*() { return *machine_; }

 private:
  raftkit::testing::MemoryDisk memory_;
  raftkit::testing::FaultyDisk disk_{memory_};
  std::size_t cache_bytes_ = mvcc::DatabaseOptions().cache_bytes;
  std::size_t stage_bytes_ = 0;
  std::unique_ptr<KvStateMachine> machine_;
};

/// False: the store has failed, and a node would stop.
[[nodiscard]] inline bool try_apply(FaultyMachine& machine, const Command& command) {
  try {
    machine.apply(command);
  } catch (const std::runtime_error&) {
    return false;
  }
  return true;
}

/// Whether it succeeds.
[[nodiscard]] inline bool wait_for_compaction(KvStateMachine& machine, std::int64_t revision) {
  std::promise<bool> done;
  machine.async_compacted(
      revision, [&](const raftkit::Result<void>& outcome) { done.set_value(outcome.has_value()); });
  return done.get_future().get();
}

}  // namespace kvstore::test
