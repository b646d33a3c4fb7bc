// Fake name servers that answer as the test specifies, or not at all.
#pragma once

#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "raftkit/tcp_transport.hpp"

namespace raftkit::test {

/// Knows some names; a lookup of any other one takes until release(). Thread-safe.
class NameServer {
 public:
  ~NameServer() { release(); }
  NameServer() = default;
  NameServer(const NameServer&) = delete;
  NameServer& operator=(const NameServer&) = delete;
  NameServer(NameServer&&) = delete;
  NameServer& operator=(NameServer&&) = delete;

  void set(const std::string& host, std::vector<std::string> addresses) {
    const std::lock_guard lock(state_->mutex);
    state_->names[host] = std::move(addresses);
  }
  void forget(const std::string& host) {
    const std::lock_guard lock(state_->mutex);
    state_->names.erase(host);
  }
  /// Ends what hangs, with an error.
  void release() {
    const std::lock_guard lock(state_->mutex);
    state_->is_released = true;
    state_->changed.notify_all();
  }
  [[nodiscard]] int lookups() const {
    const std::lock_guard lock(state_->mutex);
    return state_->begun;
  }
  /// How many lookups hang.
  [[nodiscard]] int hanging() const {
    const std::lock_guard lock(state_->mutex);
    return state_->hanging;
  }
  void await_lookups(int count) const {
    std::unique_lock lock(state_->mutex);
    state_->changed.wait(lock, [&] { return state_->begun >= count; });
  }

  [[nodiscard]] NameLookup look_up() const {
    return [state = state_](const std::string& host) -> Result<std::vector<std::string>> {
      std::unique_lock lock(state->mutex);
      ++state->begun;
      state->changed.notify_all();
      if (const auto at = state->names.find(host); at != state->names.end()) return at->second;
      ++state->hanging;
      state->changed.wait(lock, [&] { return state->is_released; });
      --state->hanging;
      return Error(Errc::timed_out, "no answer");
    };
  }

 private:
  struct State {  // outlives this object: lookups that hang are not waited for
    std::mutex mutex;
    std::condition_variable changed;
    std::map<std::string, std::vector<std::string>> names;
    int begun = 0;
    int hanging = 0;
    bool is_released = false;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace raftkit::test
