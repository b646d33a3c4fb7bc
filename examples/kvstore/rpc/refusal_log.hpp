// The log lines and counters for failed logins and for requests that lack a permission.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string_view>

#include "raftkit/log_sink.hpp"

namespace kvstore {

/// Counts every refusal, and logs at most kLinesPerSecond of them. Thread-safe.
class RefusalLog {
 public:
  using Clock = std::chrono::steady_clock;

  enum class Kind : std::uint8_t {
    no_identity,
    invalid_token,
    permission_denied,
    login_failed,
    too_many_logins,
  };
  /// The values of the metric's label, in the order of Kind.
  static constexpr std::array<std::string_view, 5> kKindNames = {
      "no_identity", "invalid_token", "permission_denied", "login_failed", "too_many_logins"};
  static constexpr std::size_t kLinesPerSecond = 10;

  struct Refusal {
    Kind kind = Kind::permission_denied;
    std::string_view user;
    std::string_view address;
    std::string_view method;
    std::string_view cause;  ///< The true cause, which the client may not be told.
  };

  void add(raftkit::LogSink& log, const Refusal& refusal, Clock::time_point now);
  /// Logs how many lines were left out since the last call, if any. To be called about once a
  /// second.
  void report_suppressed(raftkit::LogSink& log);
  void count_login() { ++logins_; }

  [[nodiscard]] std::uint64_t refusals(Kind kind) const {
    return refusals_.at(static_cast<std::size_t>(kind));
  }
  [[nodiscard]] std::uint64_t logins() const { return logins_; }

 private:
  [[nodiscard]] bool may_log(Clock::time_point now);

  std::array<std::atomic<std::uint64_t>, kKindNames.size()> refusals_{};
  std::atomic<std::uint64_t> logins_ = 0;
  std::atomic<std::uint64_t> suppressed_ = 0;
  std::mutex mutex_;  // guards the two members below
  Clock::time_point second_began_;
  std::size_t lines_in_second_ = 0;
};

}  // namespace kvstore
