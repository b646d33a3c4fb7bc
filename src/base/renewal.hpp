// How a state machine on disk passes its open store on to the next object from the same factory.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "raftkit/state_machine.hpp"

namespace raftkit::base {

/// The factory's caller makes it current. The first state machine that supports renewal fills it
/// in, and later ones with that directory take its store. Owner: the caller of the factory.
struct Renewal {
  /// Returns null unless this thread is inside such a call of a factory.
  [[nodiscard]] static Renewal*& current() {
    thread_local Renewal* running = nullptr;
    return running;
  }

  std::string directory;
  std::weak_ptr<void> store;
  const StateMachine* holder = nullptr;  ///< the newest object with that store
  /// Makes the next object, unless it is empty. The store calls it after each restore, and before
  /// it repeats an interrupted command.
  std::shared_ptr<std::function<Result<void>()>> renew =
      std::make_shared<std::function<Result<void>()>>();
};

}  // namespace raftkit::base
