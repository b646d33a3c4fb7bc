#include "rpc/refusal_log.hpp"

#include <string>

namespace kvstore {

namespace {

/// The client chooses the name in a login, so it could be as long as a request.
constexpr std::size_t kMaxLoggedNameBytes = 128;

}  // namespace

void RefusalLog::add(raftkit::LogSink& log, const Refusal& refusal, Clock::time_point now) {
  ++refusals_.at(static_cast<std::size_t>(refusal.kind));
  if (!may_log(now)) {
    ++suppressed_;
    return;
  }
  const bool is_login = refusal.kind == Kind::login_failed || refusal.kind == Kind::too_many_logins;
  log.log(raftkit::LogLevel::warn,
          "auth_refused",
          is_login ? "refused a login" : "refused a request",
          {{"user", std::string(refusal.user.substr(0, kMaxLoggedNameBytes))},
           {"address", std::string(refusal.address)},
           {"method", std::string(refusal.method)},
           {"cause", std::string(refusal.cause)}});
}

void RefusalLog::report_suppressed(raftkit::LogSink& log) {
  const std::uint64_t suppressed = suppressed_.exchange(0);
  if (suppressed == 0) return;
  log.log(raftkit::LogLevel::warn,
          "auth_refusals_suppressed",
          "refused more logins and requests than were logged",
          {{"count", std::to_string(suppressed)}});
}

bool RefusalLog::may_log(Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  if (now - second_began_ >= std::chrono::seconds(1)) {
    second_began_ = now;
    lines_in_second_ = 0;
  }
  return ++lines_in_second_ <= kLinesPerSecond;
}

}  // namespace kvstore
