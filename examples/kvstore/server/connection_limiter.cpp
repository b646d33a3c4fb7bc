#include "server/connection_limiter.hpp"

#include <string>
#include <utility>

namespace kvstore {

namespace {

/// A shortage is over after this long with enough descriptors.
constexpr std::chrono::minutes kQuiet{1};

/// Refused clients keep retrying, so the log line is rate-limited.
constexpr std::chrono::seconds kComplaintInterval{10};

}  // namespace

bool ConnectionLimiter::admits(int descriptor, Time now) {
  if (budget_.is_enough_left(descriptor)) return true;
  log_out_of_descriptors(now);
  return false;
}

platform::Reservation ConnectionLimiter::take_place(std::size_t bytes, Time now) {
  if (auto place = memory_->try_take(bytes)) return place;
  const auto before = std::exchange(last_without_memory_, now);
  if (before && now - *before < kQuiet) return nullptr;
  log_->log(raftkit::LogLevel::warn,
            "clients_wait",
            "the memory for connections is used up, so new client connections wait until others "
            "close; to serve more clients, raise the container's limit or --memory-limit-bytes and "
            "restart the member",
            {{"connections", std::to_string(memory_->limit_bytes() / bytes)}});
  return nullptr;
}

void ConnectionLimiter::log_out_of_descriptors(Time now) {
  const auto before = std::exchange(last_full_, now);
  if (before && now - *before < kQuiet) return;
  log_->log(raftkit::LogLevel::warn,
            "clients_wait",
            "too few file descriptors are free, so new client connections wait until others close; "
            "raise the limit (LimitNOFILE, ulimit -n) to serve more clients",
            {{"limit", std::to_string(budget_.limit())}});
}

void ConnectionLimiter::log_failed_handshake(const std::string& client,
                                             const std::string& why,
                                             Time now) {
  if (now < next_complaint_) {
    ++withheld_;
    return;
  }
  next_complaint_ = now + kComplaintInterval;
  log_->log(raftkit::LogLevel::warn,
            "client_refused",
            "the TLS handshake with a client failed",
            {{"client", client},
             {"error", why},
             {"withheld", std::to_string(std::exchange(withheld_, 0))}});
}

}  // namespace kvstore
