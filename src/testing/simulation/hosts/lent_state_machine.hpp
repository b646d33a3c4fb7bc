// The state machine that a host's factory gets in a simulation.
#pragma once

#include <functional>
#include <utility>

#include "raftkit/state_machine.hpp"

namespace raftkit::testing {

/// Passes every call on to a state machine that the simulation owns, and reports when the host
/// destroys it. Owner: the host.
class LentStateMachine final : public StateMachineWrapper {
 public:
  LentStateMachine(StateMachine& inner, std::function<void()> on_return)
      : StateMachineWrapper(&inner), on_return_(std::move(on_return)) {}
  LentStateMachine(const LentStateMachine&) = delete;
  LentStateMachine(LentStateMachine&&) = delete;
  LentStateMachine& operator=(const LentStateMachine&) = delete;
  LentStateMachine& operator=(LentStateMachine&&) = delete;
  ~LentStateMachine() override { on_return_(); }

 private:
  std::function<void()> on_return_;
};

}  // namespace raftkit::testing
