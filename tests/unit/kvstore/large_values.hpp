// Support for tests of a store that keeps its large values in value files.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "machine.hpp"
#include "mvcc/values/value_files.hpp"
#include "state_machine/features.hpp"

namespace kvstore::test {

inline constexpr std::size_t kLargeValueBytes = 2000;
/// Eight large values fill a file.
inline const mvcc::ValueOptions kSmallValueFiles = {.file_bytes = 8 * kLargeValueBytes,
                                                    .least_garbage_bytes = 1};

/// Different numbers give different values.
[[nodiscard]] inline std::string large_value(int number) {
  std::string value = std::to_string(number);
  value.resize(kLargeValueBytes, static_cast<char>('a' + number % 26));
  return value;
}

/// Waits until the compactor's thread has nothing more to do.
inline void wait_until_idle(Machine& machine) {
  // The first wait can end when the history is removed, before the garbage is collected.
  const std::int64_t revision = machine.view()->compacted();
  machine.wait_until_compacted(revision);
  machine.wait_until_compacted(revision);
}

inline void allow_value_files(Machine& machine) {
  machine.apply({command_of(level_change(FeatureLevelChange::RAISE, number_of(kNewestLevel)))});
  wait_until_idle(machine);
}

inline void prepare_rollback(Machine& machine) {
  machine.apply(
      {command_of(level_change(FeatureLevelChange::HOLD, number_of(kPreviousReleaseLevel)))});
  wait_until_idle(machine);
}

/// A machine with small value files, at the newest feature level.
[[nodiscard]] inline Machine machine_with_value_files() {
  Machine machine;
  machine.set_value_options(kSmallValueFiles);
  machine.reopen();
  allow_value_files(machine);
  return machine;
}

inline void compact_all(Machine& machine) {
  must(machine.compact(machine.view()->revision()));
  wait_until_idle(machine);
}

[[nodiscard]] inline raftkit::Result<void> defragment_now(Machine& machine) {
  std::promise<raftkit::Result<void>> done;
  (*machine).async_defragment(
      [&](const raftkit::Result<void>& outcome) { done.set_value(outcome); });
  return done.get_future().get();
}

/// A retired file that a view still held is deleted up to a second later. This waits for that.
[[nodiscard]] inline std::vector<std::string> files_of(Machine& machine,
                                                       const mvcc::FileKind& kind) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  for (;;) {
    std::vector<std::string> paths = machine.disk().files();
    std::erase_if(paths, [&](const std::string& path) { return !path.ends_with(kind.suffix); });
    const auto view = machine.view();
    const auto& in_use =
        kind.suffix == mvcc::kValueFile.suffix ? view->values() : view->history_files();
    const bool is_settled = paths.size() <= in_use.by_number.size();
    if (is_settled || std::chrono::steady_clock::now() > deadline) return paths;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

[[nodiscard]] inline std::vector<std::string> value_files_of(Machine& machine) {
  return files_of(machine, mvcc::kValueFile);
}

[[nodiscard]] inline std::uint64_t value_file_bytes(Machine& machine) {
  std::uint64_t bytes = 0;
  for (const std::string& path : value_files_of(machine))
    bytes += machine.disk().file_size(path).value();
  return bytes;
}

[[nodiscard]] inline std::string value_at(const Machine& machine,
                                          const std::string& key,
                                          std::int64_t revision = 0) {
  return machine.read(range_of(key, "", revision)).value().kvs().at(0).value();
}

}  // namespace kvstore::test
