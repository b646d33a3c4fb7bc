// The nemesis, which injects faults into a cluster.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <random>
#include <vector>

#include "jepsen-lite/cluster.hpp"
#include "jepsen-lite/power_disk.hpp"

namespace raftkit::jepsen {

/// Disturbs a member or two, lets the others go on for a moment, and puts them right again.
class Nemesis {
 public:
  /// `cluster` must outlive it.
  Nemesis(Cluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

  void strike();
  /// Of all at once, amid what they write.
  void cut_power(PowerDisk& disk);

  [[nodiscard]] int power_cuts() const { return power_cuts_; }
  [[nodiscard]] int kills() const { return kills_; }
  [[nodiscard]] int leader_kills() const { return leader_kills_; }
  [[nodiscard]] int pauses() const { return pauses_; }

 private:
  void kill(const std::vector<std::size_t>& victims);
  void pause(std::size_t victim);
  void sleep_up_to(std::chrono::milliseconds longest);

  Cluster& cluster_;
  std::mt19937_64 random_;
  int kills_ = 0;
  int leader_kills_ = 0;
  int pauses_ = 0;
  int power_cuts_ = 0;
};

}  // namespace raftkit::jepsen
