// The workload in which root revokes and grants rights while their users send requests.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "jepsen-lite/cluster.hpp"
#include "jepsen-lite/rights_check.hpp"
#include "jepsen-lite/witness.hpp"

namespace raftkit::jepsen {

/// Several users are active at a time. Each has a watcher and a client at every member.
/// rights_check.hpp says what must hold.
class Rights final : public Witness {
 public:
  /// Adds the flags that the workload needs to those of a member.
  static void add_flags(Launch& launch);

  /// Enables authentication, and gives root's token to `cluster`.
  Rights(Cluster& cluster, std::uint64_t seed);
  Rights(const Rights&) = delete;
  Rights& operator=(const Rights&) = delete;
  Rights(Rights&&) = delete;
  Rights& operator=(Rights&&) = delete;
  ~Rights() override;  // joins the threads

  std::vector<std::string> finish() override;
  [[nodiscard]] std::string summary() const override;
  [[nodiscard]] std::uint64_t operations() const override { return operations_; }

 private:
  class Administrator;

  void use(const Administrator& administrator, std::size_t member, std::uint64_t seed) const;
  void watch(const Administrator& administrator, std::size_t member) const;
  void stop();

  std::vector<std::string> endpoints_;
  std::vector<std::string> log_files_;
  std::vector<std::unique_ptr<Administrator>> administrators_;
  std::vector<std::thread> threads_;
  std::atomic<bool> is_stopping_ = false;
  rights::Evidence evidence_;
  std::uint64_t operations_ = 0;
};

}  // namespace raftkit::jepsen
