// The wrapper with which a Service replaces a state machine's object after each restore.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "raftkit/state_machine.hpp"

#include "base/renewal.hpp"

namespace raftkit::serving {

/// A class may have read the state in its constructor, and would then go on with stale values. The
/// earlier objects live as long as the wrapper, because readers and the program may point to them.
/// Threads: as for StateMachine.
class RenewedMachine final : public StateMachineWrapper {
 public:
  using Factory = std::function<Result<std::unique_ptr<StateMachine>>(const StateMachineHome&)>;

  /// Returns the factory's result itself, unless that supports base::Renewal.
  [[nodiscard]] static Result<std::unique_ptr<StateMachine>> create(Factory factory,
                                                                    const StateMachineHome& home);

  RenewedMachine(Factory factory,
                 StateMachineHome home,
                 base::Renewal renewal,
                 std::unique_ptr<StateMachine> first);
  RenewedMachine(const RenewedMachine&) = delete;
  RenewedMachine(RenewedMachine&&) = delete;
  RenewedMachine& operator=(const RenewedMachine&) = delete;
  RenewedMachine& operator=(RenewedMachine&&) = delete;
  ~RenewedMachine() override;

  [[nodiscard]] StateMachine& present_object() override { return machine(); }

 private:
  [[nodiscard]] Result<void> renew();

  Factory factory_;
  StateMachineHome home_;
  base::Renewal renewal_;
  std::vector<std::unique_ptr<StateMachine>> objects_;
};

}  // namespace raftkit::serving
