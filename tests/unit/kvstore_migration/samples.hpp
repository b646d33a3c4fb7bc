// A snapshot file with three keys, and access to the store of a data directory.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "backup/export.hpp"
#include "proto/kvstore.pb.h"
#include "state_machine/kv_state_machine.hpp"
#include "testing/disk/memory_disk.hpp"

namespace kvstore::test {

inline constexpr std::int64_t kSampleRevision = 4;
inline constexpr std::uint64_t kSampleIndex = 3;

[[nodiscard]] inline raftkit::Bytes encoded_put(const std::string& key) {
  Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_value(std::string(2000, 'v'));
  return raftkit::Bytes::copy_of(command.SerializeAsString());
}

[[nodiscard]] inline std::unique_ptr<KvStateMachine> open_store(raftkit::storage::Disk& disk,
                                                                const std::string& data_dir) {
  mvcc::StoreOptions options;
  options.directory = data_dir + "/member/state";
  options.disk = &disk;
  return KvStateMachine::open(options).value();
}

/// With its hash. Its consistent index is kSampleIndex.
[[nodiscard]] inline const std::string& sample_snapshot() {
  static const std::string file = [] {
    raftkit::testing::MemoryDisk disk;
    const auto machine = open_store(disk, "/source");
    std::vector<raftkit::Command> commands;
    for (std::uint64_t index = 1; index <= kSampleIndex; ++index)
      commands.push_back(
          {{raftkit::Term{1}, raftkit::Index{index}}, encoded_put(std::to_string(index))});
    std::vector<raftkit::Bytes> results(commands.size());
    machine->apply(commands, commands.back().id, results);
    std::string bytes;
    const auto append = [&](std::string_view piece, std::uint64_t) -> raftkit::Result<void> {
      bytes += piece;
      return {};
    };
    backup::export_etcd_file(machine->view(), {.scratch_directory = "/tmp", .disk = &disk}, append)
        .value();
    return bytes;
  }();
  return file;
}

using Names = std::vector<std::string>;

}  // namespace kvstore::test
