// Tells a state machine of raftkit that a thread's work cannot be part of a command.
#pragma once

#include <memory>
#include <utility>

#include "raftkit/state_machine.hpp"

namespace raftkit::base {

/// Marks the thread while it exists. Owner: that thread.
class BesideCommands {
 public:
  BesideCommands() = default;
  BesideCommands(const BesideCommands&) = delete;
  BesideCommands(BesideCommands&&) = delete;
  BesideCommands& operator=(const BesideCommands&) = delete;
  BesideCommands& operator=(BesideCommands&&) = delete;
  ~BesideCommands() { flag() = was_marked_; }

  [[nodiscard]] static bool is_marked() { return flag(); }

 private:
  [[gnu::visibility("default")]] static bool& flag() {
    thread_local bool is_set = false;
    return is_set;
  }

  bool was_marked_ = std::exchange(flag(), true);
};

[[nodiscard]] inline std::shared_ptr<const void> pin_for_parallel_read(
    const StateMachine& machine) {
  const BesideCommands mark;
  return machine.pin_state_for_thread();
}

}  // namespace raftkit::base
