// Backups on SIGUSR1, for run_until_signal().
#pragma once

#include <memory>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/any_io_executor.hpp>

#include "raftkit/launch.hpp"

namespace raftkit::assembly {

/// While it exists, each SIGUSR1 starts a backup to Instance::backup_file(), unless one is being
/// written already. Results are logged. The destructor cancels an unfinished backup. Thread-safe.
class SignalBackups {
 public:
  SignalBackups(const boost::asio::any_io_executor& executor, Instance& member);
  SignalBackups(const SignalBackups&) = delete;
  SignalBackups(SignalBackups&&) = delete;
  SignalBackups& operator=(const SignalBackups&) = delete;
  SignalBackups& operator=(SignalBackups&&) = delete;
  ~SignalBackups();

 private:
  class State;
  std::shared_ptr<State> state_;  // shared with a handler that another thread may be about to call
};

}  // namespace raftkit::assembly
