// Clients whose keys are attached to a lease that they renew.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "jepsen-lite/witness.hpp"

namespace raftkit::jepsen {

/// Each has one key at a time, with a short lease, and renews it at one member after the other. For
/// as long as a renewal promises the key must be there; when it is not renewed any more it must go.
class LeaseHolders final : public Witness {
 public:
  LeaseHolders(std::vector<std::string> endpoints, std::uint64_t seed);
  LeaseHolders(const LeaseHolders&) = delete;
  LeaseHolders& operator=(const LeaseHolders&) = delete;
  LeaseHolders(LeaseHolders&&) = delete;
  LeaseHolders& operator=(LeaseHolders&&) = delete;
  ~LeaseHolders() override;

  /// Returns whose key went too early, or stays.
  std::vector<std::string> finish() override;
  [[nodiscard]] std::string summary() const override;
  [[nodiscard]] std::uint64_t operations() const override { return renewals_; }

 private:
  struct Member;
  class Holder;

  [[nodiscard]] std::vector<Member> connect() const;
  void end();
  void complain(std::string complaint);

  std::vector<std::string> endpoints_;
  std::vector<std::thread> threads_;
  std::atomic<bool> is_stopping_ = false;
  std::atomic<std::uint64_t> renewals_ = 0;
  std::mutex mutex_;  // guards complaints_
  std::vector<std::string> complaints_;
};

}  // namespace raftkit::jepsen
