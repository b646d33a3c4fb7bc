// The files of an embedder's state machine on one simulated member, and what a crash does to them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/shared_log.hpp"
#include "raftkit/testing/simulation.hpp"

#include "base/random.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::testing {

/// Keeps the files on a MemoryDisk or, with SimulationOptions::real_files, in a temporary
/// directory. Must outlive the state machines that it makes. Owner: the simulation.
class SimMemberFiles {
 public:
  /// `local_time` is the member's own clock, in milliseconds.
  SimMemberFiles(const SimulationOptions& options,
                 const ReplicaId& id,
                 std::function<std::uint64_t()> local_time);
  ~SimMemberFiles();  // Removes the temporary directory.
  SimMemberFiles(const SimMemberFiles&) = delete;
  SimMemberFiles& operator=(const SimMemberFiles&) = delete;
  SimMemberFiles(SimMemberFiles&&) = delete;
  SimMemberFiles& operator=(SimMemberFiles&&) = delete;

  /// Calls the embedder's factory.
  [[nodiscard]] std::unique_ptr<StateMachine> start(bool is_upgraded = true);
  /// The state machine has promised that its current state is durable.
  void made_durable();
  /// Call this before the state machine is destroyed, so that its destructor cannot save anything.
  void begin_crash();
  /// Call this after the state machine has been destroyed.
  void end_crash();

  /// The time that the member stamps on session requests.
  [[nodiscard]] std::uint64_t cluster_time() const { return clock_->now(); }
  [[nodiscard]] bool owns(const ClusterClock& clock) const { return &clock == clock_.get(); }

 private:
  /// The content of each file, by its path. A directory has no content.
  using Tree = std::map<std::filesystem::path, std::optional<std::string>>;

  void create_directory();
  [[nodiscard]] Tree read_real_files() const;
  void write_real_files() const;

  const SimulationOptions& options_;
  ReplicaId id_;
  std::function<std::uint64_t()> local_time_;
  base::Random random_;
  MemoryDisk memory_disk_;
  std::unique_ptr<storage::Disk> real_disk_;  // Null unless the files are real.
  std::string directory_;                     // Empty before the first start.
  Tree surviving_;                            // The real files as a crash will leave them.
  std::shared_ptr<ClusterClock> clock_;
};

}  // namespace raftkit::testing
