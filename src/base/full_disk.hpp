// How a state machine of raftkit gets through a full disk, although a program's class may derive
// from it or wrap it. Such a class may rely on the node's stopping after an error, so it must see
// none. docs/decisions/0038-compatibility.md has the reasons.
#pragma once

#include <functional>

#include "raftkit/result.hpp"
#include "raftkit/snapshot.hpp"

#include "base/interface.hpp"

namespace raftkit::base {

/// Whatever runs a state machine's calls. Owner: the thread that is in such a call.
class StateCaller : public Interface {
 public:
  /// Returns the caller on this thread, or null.
  [[gnu::visibility("default")]] static StateCaller*& current() {
    // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): StateMachine has no hook
    thread_local StateCaller* caller = nullptr;
    return caller;
  }

  /// Pauses the replica inside the call, and blocks until the next attempt is due. Returns false if
  /// the call must fail instead, because the node stops or this thread must not block.
  [[nodiscard]] virtual bool wait_for_room(const Error& cause) = 0;
};

/// What the node passes to StateMachine::async_sync(). If a state machine finds it there, no code
/// of the program will see the outcome.
struct SyncCallback {
  void operator()(const Result<Index>& durable) const { then(durable, survives_full_disk); }

  std::function<void(const Result<Index>&, bool survives_full_disk)> then;
  bool survives_full_disk = false;
};

/// A sink whose out_of_space loses nothing. If the node gets it from StateMachine::restore(), no
/// code of the program will see its errors.
class RepeatableSink : public SnapshotSink {};

}  // namespace raftkit::base
