#include "metrics/read_storms.hpp"

#include <algorithm>
#include <chrono>
#include <string>

namespace kvstore {

namespace {

constexpr std::size_t kStormSeconds = 3;
constexpr std::size_t kSecondsBetweenStormLines = 60;

/// Keys are any bytes, and the log must be UTF-8.
std::string as_ascii(std::string text) {
  std::ranges::replace_if(text, [](char each) { return each < ' ' || each > '~'; }, '?');
  return text;
}

}  // namespace

ReadStorms::ReadStorms(boost::asio::io_context& io,
                       raftkit::Metrics& metrics,
                       const ServiceContext& context)
    : metrics_(metrics), context_(context), timer_(io) {
  metrics.gauge(
      {"kvstore_scans_waiting", "The reads of many keys that wait for a thread or for memory."},
      [&context] { return static_cast<double>(context.readers.waiting_scans()); });
  metrics.gauge({"kvstore_response_memory_bytes",
                 "The memory of the responses that are being built or are unread."},
                [&context] { return static_cast<double>(context.readers.used_bytes()); });
  metrics.gauge(
      {"kvstore_memory_limit_bytes", "The memory limit that this member keeps within, or 0."},
      [&context] { return static_cast<double>(context.memory.limit_bytes.value_or(0)); });
  metrics.counter({"kvstore_memory_refusals_total",
                   "The requests and watchers that this member has refused for lack of memory."},
                  [&context] { return static_cast<double>(context.memory_refusals->count()); });
  tick();
}

void ReadStorms::tick() {
  if (ticks_until_log_ > 0) --ticks_until_log_;
  busy_ticks_ = context_.readers.waiting_scans() > 0 ? busy_ticks_ + 1 : 0;
  if (busy_ticks_ == 0) {
    heaviest_.reset();
    (void)context_.scans->take();
  } else if (busy_ticks_ % kStormSeconds == 0) {
    report_heaviest();
  }
  timer_.expires_after(std::chrono::seconds(1));
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) tick();
  });
}

void ReadStorms::report_heaviest() {
  const ScanHistory::Records all = context_.scans->take();
  if (all.empty()) return;
  const auto& [source, records] =
      *std::ranges::max_element(all, {}, &ScanHistory::Records::value_type::second);
  const std::uint64_t per_second = records / kStormSeconds;
  // Anyone may read the metrics, so only the log has the prefix.
  heaviest_ = metrics_.temporary_gauge(
      {"kvstore_read_storm_keys_per_second",
       "While reads queue up, the keys that the heaviest client reads from one prefix.",
       {{"client", source.address}}});
  heaviest_->Set(static_cast<double>(per_second));

  if (ticks_until_log_ > 0) return;
  ticks_until_log_ = kSecondsBetweenStormLines;
  context_.log->log(raftkit::LogLevel::warn,
                    "read_storm",
                    "reads of many keys are queueing up, and this client reads the most; let it "
                    "watch the prefix instead of listing it again",
                    {{"client", source.address},
                     {"user", source.user},
                     {"prefix", as_ascii(source.prefix)},
                     {"keys_per_second", std::to_string(per_second)},
                     {"waiting", std::to_string(context_.readers.waiting_scans())}});
}

}  // namespace kvstore
