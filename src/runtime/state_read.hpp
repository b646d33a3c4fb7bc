// A job that lets the application read its state machine on the thread that applies commands.
#pragma once

#include <functional>
#include <utility>

#include "raftkit/result.hpp"

#include "base/no_throw.hpp"

namespace raftkit::runtime {

/// Calls `done` exactly once, with `stopped` if the job is destroyed before it has run. Owner: one
/// thread at a time.
class StateRead {
 public:
  StateRead(std::function<void()> read, std::function<void(error_code)> done)
      : read_(std::move(read)), done_(std::move(done)) {}
  StateRead(const StateRead&) = delete;
  StateRead& operator=(const StateRead&) = delete;
  StateRead(StateRead&&) = delete;
  StateRead& operator=(StateRead&&) = delete;
  ~StateRead() { end(make_error_code(Errc::stopped)); }

  /// Runs the read, unless `state` says that the state machine has failed.
  void carry_out(const Result<void>& state) {
    const auto looked = state ? base::no_throw(Errc::state_machine_failed,
                                               [this]() -> Result<void> {
                                                 read_();
                                                 return {};
                                               })
                              : state;
    end(looked ? error_code() : make_error_code(Errc::state_machine_failed));
  }
  void end(error_code failed) {
    if (const auto done = std::exchange(done_, nullptr)) done(failed);
  }

 private:
  std::function<void()> read_;
  std::function<void(error_code)> done_;
};

}  // namespace raftkit::runtime
