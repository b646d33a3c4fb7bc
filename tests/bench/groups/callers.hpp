// A closed-loop load: each caller waits for the result of one proposal before it sends the next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <random>
#include <vector>

#include "raftkit/node.hpp"

namespace raftkit::bench {

/// A caller repeats a proposal that fails. One load runs at a time. Owner: the thread that runs the
/// nodes' executor.
class Callers {
 public:
  struct Load {
    std::vector<Node*> nodes;
    std::size_t callers = 0;
    std::size_t command_bytes = 0;
    /// Each node commits this many commands. With 0, callers pick nodes at random until halt().
    std::uint64_t commands_per_node = 0;
  };

  explicit Callers(std::uint64_t seed) : random_(seed) {}

  void start(Load load);
  /// Lets the callers finish their current proposals, and start no others.
  void halt() { is_halted_ = true; }
  /// Calls `done` as soon as no caller is left.
  void when_done(std::function<void()> done);

  [[nodiscard]] std::uint64_t commits() const { return commits_; }
  [[nodiscard]] std::uint64_t failures() const { return failures_; }

 private:
  /// Returns null when the load is over.
  [[nodiscard]] Node* pick();
  void call_next();
  void call(Node& node);

  std::mt19937_64 random_;
  Load load_;
  std::uint64_t picked_ = 0;
  std::size_t running_ = 0;
  bool is_halted_ = false;
  std::function<void()> done_;
  std::uint64_t commits_ = 0;
  std::uint64_t failures_ = 0;
};

}  // namespace raftkit::bench
