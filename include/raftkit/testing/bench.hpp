// Runs a typed machine in a unit test, without a cluster, threads or files.
//
// Tier: start.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "raftkit/typed_client.hpp"

namespace raftkit {

namespace testing {

/// The cluster that a Bench stands for.
struct BenchOptions {
  /// The number of groups over which the keys are spread. Any other group exists once it is called.
  std::uint64_t groups = 1;
  /// The level at the beginning. Without a value, it is the machine's version.
  std::optional<std::uint32_t> level = {};
};

}  // namespace testing

namespace detail {

class BenchChannel : public Channel {
 public:
  [[nodiscard]] static std::shared_ptr<BenchChannel> make(const MachineType& type,
                                                          const testing::BenchOptions& options);

  virtual void advance(std::chrono::milliseconds time) = 0;
  [[nodiscard]] virtual Result<void> restore_from_snapshot() = 0;
  virtual void raise_level(std::uint32_t level) = 0;
};

}  // namespace detail

namespace testing {

/// A Client whose groups are objects in this process. It encodes and checks each request as a
/// cluster does, and keeps the rows of a Database in memory. A callback runs inside its call. An
/// exception from a handler reaches the caller. A watch whose answer is the known one fails at once
/// with timed_out. Owner: one thread.
///
///     testing::Bench<Counter> bench;
///     assert(bench.call(Add{2}) == 2);
template <class Machine>
class Bench : public Client<Machine> {
 public:
  /// Begins with empty groups, at the cluster time 0.
  explicit Bench(const BenchOptions& options = {})
      : Bench(raftkit::detail::BenchChannel::make(raftkit::detail::machine_type<Machine>(),
                                                  options)) {}

  /// Lets `time` pass, and runs each timer at the moment at which it is due.
  void advance(std::chrono::milliseconds time) { groups_->advance(time); }
  /// Replaces each group with a new one that has restored its snapshot.
  [[nodiscard]] Result<void> restore_from_snapshot() { return groups_->restore_from_snapshot(); }
  /// Raises the level, as the end of a rolling upgrade does. It throws std::invalid_argument for
  /// one below the present level, or above the machine's version.
  void raise_level(std::uint32_t level) { groups_->raise_level(level); }

 private:
  explicit Bench(std::shared_ptr<raftkit::detail::BenchChannel> groups)
      : Client<Machine>(groups, {}), groups_(std::move(groups)) {}

  std::shared_ptr<raftkit::detail::BenchChannel> groups_;
};

}  // namespace testing

}  // namespace raftkit
