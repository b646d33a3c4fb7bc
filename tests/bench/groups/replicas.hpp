// The replicas that one process of the benchmark runs: one for each group, numbered from 0.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/any_io_executor.hpp>

#include "raftkit/disk.hpp"
#include "raftkit/node.hpp"

namespace raftkit::bench {

inline constexpr std::uint64_t kProcesses = 3;

[[noreturn]] inline void give_up(const std::string& reason) {
  std::cerr << reason << '\n';
  std::_Exit(1);
}

template <class T>
[[nodiscard]] T value_or_give_up(Result<T> result) {
  if (!result) give_up(result.error().message());
  return *std::move(result);
}

/// Prints one line of JSON.
inline void answer(std::initializer_list<std::pair<const char*, std::uint64_t>> fields = {}) {
  std::string members;
  for (const auto& [name, value] : fields) {
    members += members.empty() ? "\"" : ",\"";
    members.append(name).append("\":").append(std::to_string(value));
  }
  std::cout << '{' << members << '}' << std::endl;
}

/// The command line of a process.
struct ProcessOptions {
  std::uint64_t number = 0;  ///< of this process, from 0
  std::uint64_t groups = 0;
  std::string directory;
  std::uint64_t first_port = 0;     ///< of all processes
  std::uint64_t max_log_bytes = 0;  ///< only for a Host
  bool balance_leaders = false;     ///< only for a Host

  /// Describes a process as a member. Single nodes need a port for each group.
  [[nodiscard]] Member member(std::uint64_t process, std::uint64_t group = 0) const {
    const std::uint64_t port = first_port + group * kProcesses + process;
    return {.id = NodeId{process + 1},
            .name = "m" + std::to_string(process),
            .peer_urls = {"http://127.0.0.1:" + std::to_string(port)},
            .store = StoreId{process + 1}};
  }
};

/// A state machine that has no state. It has snapshots, so that the log is compacted.
/// Thread-safe.
class IdleMachine final : public StateMachine {
 public:
  IdleMachine() = default;
  explicit IdleMachine(CommandVersions versions) : versions_(std::move(versions)) {}

  void apply(std::span<const Command>, EntryId, std::span<Bytes>) override { hangs_.wait(true); }
  [[nodiscard]] CommandVersions command_versions() const override { return versions_; }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, {});
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta&) override {
    return make_snapshot_sink([](const std::string&) { return Result<void>(); });
  }

  /// While this is set, apply() blocks.
  void set_hanging(bool hangs) {
    hangs_ = hangs;
    hangs_.notify_all();
  }

 private:
  CommandVersions versions_;
  std::atomic<bool> hangs_ = false;
};

/// The fields mean the same as in HostStatus.
struct Overview {
  std::uint64_t groups = 0;
  std::uint64_t leaders = 0;
  std::uint64_t leaderless = 0;
  std::uint64_t unsettled = 0;  ///< groups that are awake or waiting; single nodes: unpublished
  std::uint64_t log_bytes = 0;
  std::uint64_t moved_bytes = 0;  ///< that SharedLog::move() has written
};

/// Creates nodes. Owner: the thread that runs the executor.
class Replicas {
 public:
  using Started = std::function<void(std::unique_ptr<Node>)>;

  Replicas() = default;
  Replicas(const Replicas&) = delete;
  Replicas(Replicas&&) = delete;
  Replicas& operator=(const Replicas&) = delete;
  Replicas& operator=(Replicas&&) = delete;
  virtual ~Replicas() = default;

  /// Founds the group, or starts it from its data. An error ends the process.
  virtual void start(std::uint64_t group, StateMachine& machine, Started started) = 0;

  /// `nodes` has a null pointer for each group that is not running.
  [[nodiscard]] virtual Overview overview(std::span<const std::unique_ptr<Node>> nodes) const = 0;
};

/// Counts the traffic to the log and to the snapshots separately.
struct CountedDisks {
  storage::DiskCounters log_counters;
  storage::DiskCounters snapshot_counters;
  std::unique_ptr<storage::Disk> log = make_counting_disk(storage::posix_disk(), log_counters);
  std::unique_ptr<storage::Disk> snapshots =
      make_counting_disk(storage::posix_disk(), snapshot_counters);
};

/// Each of the two programs defines this function.
[[nodiscard]] std::unique_ptr<Replicas> make_replicas(const boost::asio::any_io_executor& executor,
                                                      const ProcessOptions& options,
                                                      CountedDisks& disks);

}  // namespace raftkit::bench
