// The lock workload: clients that contend for one lock.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "jepsen-lite/witness.hpp"

namespace raftkit::jepsen {

/// Each client takes the lock with a short lease, retrying at other members, and holds it for a
/// moment. Then it unlocks, revokes the lease, or lets it expire. A client counts as the holder
/// from the answer to its Lock call until it starts to release the lock, but no longer than its
/// last renewal promises. No two of these periods may overlap.
class LockHolders final : public Witness {
 public:
  LockHolders(std::vector<std::string> endpoints, std::uint64_t seed);
  LockHolders(const LockHolders&) = delete;
  LockHolders& operator=(const LockHolders&) = delete;
  LockHolders(LockHolders&&) = delete;
  LockHolders& operator=(LockHolders&&) = delete;
  ~LockHolders() override;

  /// Returns which clients held the lock together, and whether it was never taken or is never free.
  std::vector<std::string> finish() override;
  [[nodiscard]] std::string summary() const override;
  [[nodiscard]] std::uint64_t operations() const override { return taken_; }

 private:
  class Contender;
  struct Tenure {
    std::string key;
    std::chrono::steady_clock::time_point begin;
    std::chrono::steady_clock::time_point end;
  };

  void end();

  std::vector<std::string> endpoints_;
  std::vector<std::vector<Tenure>> tenures_;  ///< one list for each thread
  std::vector<std::thread> threads_;
  std::atomic<bool> is_stopping_ = false;
  std::size_t taken_ = 0;
};

}  // namespace raftkit::jepsen
