// A login of a restricted user, with the record of what was done with its token.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "jepsen-lite/rights_check.hpp"

namespace raftkit::jepsen::rights {

/// A user, the role of the same name, and the keys that this role may read and write.
struct Account {
  std::string user;
  std::int64_t lease = 0;           ///< has one of the keys, so that renewing it needs the rights
  std::int64_t first_revision = 0;  ///< none of the keys is older

  [[nodiscard]] std::string prefix() const { return "rights/" + user + "/"; }
  [[nodiscard]] std::string prefix_end() const { return "rights/" + user + "0"; }
};

/// Thread-safe.
class Session {
 public:
  Session(Account account, std::string token)
      : account_(std::move(account)), token_(std::move(token)) {
    history_.user = account_.user;
  }

  void record(const Change& change) { append(history_.changes, change); }
  void record(const Request& request) { append(history_.requests, request); }
  void record(const Sighting& sighting) { append(history_.sightings, sighting); }
  void record_write(Time begin) { append(history_.writes, begin); }

  [[nodiscard]] const Account& account() const { return account_; }
  [[nodiscard]] const std::string& token() const { return token_; }
  [[nodiscard]] History history() const {
    const std::lock_guard lock(mutex_);
    return history_;
  }

 private:
  template <class Item>
  void append(std::vector<Item>& items, const Item& item) {
    const std::lock_guard lock(mutex_);
    items.push_back(item);
  }

  Account account_;
  std::string token_;
  mutable std::mutex mutex_;  // guards history_
  History history_;
};

/// The time since the first call.
[[nodiscard]] inline Time elapsed() {
  static const auto first = std::chrono::steady_clock::now();
  return std::chrono::duration_cast<Time>(std::chrono::steady_clock::now() - first);
}

/// Each value is the time at which its write began, so that a reader knows what it has seen.
[[nodiscard]] inline std::string value_written_at(Time begin) {
  return std::to_string(begin.count());
}
[[nodiscard]] inline Time write_time_of(const std::string& value) {
  return Time(std::stoll(value));
}

/// Whether an error message, or the reason of a refused watch, refuses the caller's identity or
/// rights.
[[nodiscard]] inline bool is_denial(const std::string& text) {
  return text.ends_with("permission denied") || text.ends_with("invalid auth token") ||
         text.ends_with("user name is empty") || text.ends_with("revision of auth store is old");
}

}  // namespace raftkit::jepsen::rights
