// Tells a state machine of raftkit that a pin is for a read beside the commands, and so cannot be
// part of a command.
#pragma once

#include <memory>
#include <utility>

#include "raftkit/state_machine.hpp"

namespace raftkit::base {

/// Owner: the thread that pins.
class ParallelRead {
 public:
  ParallelRead(const ParallelRead&) = delete;
  ParallelRead(ParallelRead&&) = delete;
  ParallelRead& operator=(const ParallelRead&) = delete;
  ParallelRead& operator=(ParallelRead&&) = delete;

  [[nodiscard]] static std::shared_ptr<const void> pin(const StateMachine& machine) {
    const ParallelRead read;
    return machine.pin_state_for_thread();
  }
  [[nodiscard]] static bool is_pinning() { return flag(); }

 private:
  ParallelRead() { flag() = true; }
  ~ParallelRead() { flag() = false; }

  [[gnu::visibility("default")]] static bool& flag() {
    thread_local bool is_set = false;
    return is_set;
  }
};

}  // namespace raftkit::base
