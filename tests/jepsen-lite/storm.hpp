// A seeded schedule of overlapping faults of several kinds.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jepsen-lite/fault.hpp"
#include "jepsen-lite/reliance.hpp"
#include "jepsen-lite/service_check.hpp"

namespace raftkit::jepsen {

/// Owner: one thread.
class Storm {
 public:
  /// Of `kinds`, which are not empty. `service` outlives it; null: members only have to know a
  /// leader.
  Storm(Scene scene, std::vector<FaultKind> kinds, std::uint64_t seed, ServiceCheck* service);

  /// Up to three kinds begin, last for a moment, and end; then all members have to serve again.
  /// If the faults leave a healthy majority, they last until that serves. Throws if members do not.
  void strike();
  /// Prints what the faults have measured. Returns whether that is acceptable.
  [[nodiscard]] bool report() const;

  /// How often each kind has happened.
  [[nodiscard]] const std::map<std::string, int>& counts() const { return counts_; }
  [[nodiscard]] std::chrono::milliseconds longest_recovery() const { return longest_recovery_; }

 private:
  [[nodiscard]] std::vector<std::size_t> choose_kinds(Random& random) const;
  /// Returns the impaired members, or nothing if the others are not expected to serve.
  [[nodiscard]] std::optional<std::vector<std::size_t>> tolerable_losses(
      const std::vector<std::size_t>& chosen) const;
  void check_healthy_majority(const std::vector<std::size_t>& impaired);
  void recover();
  void say(const std::string& what) const;

  Cluster& cluster_;
  ServiceCheck* service_;
  std::optional<RelianceObserver> reliance_;  // if the cluster has a witness
  std::vector<FaultKind> kinds_;
  std::vector<std::unique_ptr<Fault>> faults_;  // one for each kind
  std::uint64_t seed_;
  std::uint64_t round_ = 0;
  std::map<std::string, int> counts_;
  std::chrono::milliseconds longest_recovery_{0};
  std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
};

}  // namespace raftkit::jepsen
