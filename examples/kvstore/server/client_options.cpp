#include "server/client_options.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <ranges>

#include "http/access.hpp"
#include "platform/memory_budget.hpp"

namespace kvstore {

namespace config = raftkit::config;
using raftkit::Result;

namespace {

constexpr std::string_view kAll = "*";
// Effectively never, yet short enough to be added to a time point without overflow.
constexpr std::chrono::nanoseconds kLongestInterval = std::chrono::hours(24 * 365 * 100);

/// The value of --cors: "*" or comma-separated URLs.
class Origins final : public config::OptionValue {
 public:
  explicit Origins(std::vector<std::string>& origins) : origins_(origins) {}

  [[nodiscard]] std::string_view type() const override { return list_->type(); }
  [[nodiscard]] config::FileType file_type() const override { return list_->file_type(); }
  [[nodiscard]] Result<void> set(std::string_view text) override {
    list_->reset();
    std::string whole;
    for (const auto origin : std::views::split(text, ','))
      whole += (whole.empty() ? "" : ",") + with_port(std::string_view(origin));
    auto parsed = text == kAll || text.empty() ? Result<void>() : list_->set(whole);
    origins_ = text == kAll ? std::vector{std::string(kAll)} : config::texts(urls_);
    return parsed;
  }
  [[nodiscard]] std::string text() const override {
    return origins_.empty() || origins_.front() != kAll ? list_->text() : origins_.front();
  }
  void reset() override {
    list_->reset();
    origins_.clear();
  }

 private:
  std::vector<std::string>& origins_;
  std::vector<config::Url> urls_;
  std::unique_ptr<config::OptionValue> list_ = config::bind(urls_);
};

/// A list that is a comma-separated string in a configuration file too, not a YAML list.
class InOneText final : public config::OptionValue {
 public:
  explicit InOneText(std::vector<std::string>& list) : list_(config::bind_plain(list)) {}

  [[nodiscard]] std::string_view type() const override { return list_->type(); }
  [[nodiscard]] config::FileType file_type() const override { return config::FileType::string; }
  [[nodiscard]] Result<void> set(std::string_view text) override { return list_->set(text); }
  [[nodiscard]] std::string text() const override { return list_->text(); }
  void reset() override { list_->reset(); }

 private:
  std::unique_ptr<config::OptionValue> list_;
};

void add_connection_options(config::OptionTable& table, ConnectionRules& rules) {
  table.add({.name = "max-concurrent-streams",
             .group = "Member",
             .help = "Maximum number of concurrent calls on one client connection. Further calls "
                     "wait at the client. Watches and other waiting calls, such as Lock, are not "
                     "included. 0 means no limit."},
            config::bind(rules.max_calls));
  table.add({.name = "grpc-keepalive-min-time",
             .group = "Member",
             .help = "Minimum interval between keepalive pings from a client. The server "
                     "disconnects a client that pings more often. 0 allows any rate."},
            config::bind(rules.min_client_ping_interval));
  table.add({.name = "grpc-keepalive-interval",
             .group = "Member",
             .help = "Time without data from a client after which the server sends it a keepalive "
                     "ping. 0 disables these pings."},
            config::bind(rules.ping_interval));
  table.add({.name = "grpc-keepalive-timeout",
             .group = "Member",
             .help = "Time that the server waits for the reply to a keepalive ping. If the client "
                     "sends nothing in this time, the server closes the connection."},
            config::bind(rules.ping_timeout));
  table.add_check([&rules](config::Run&) -> Result<void> {
    if (rules.max_calls == 0) rules.max_calls = std::numeric_limits<std::uint32_t>::max();
    return {};
  });
}

void add_http_options(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "enable-grpc-gateway",
             .group = "Member",
             .help = "Also serve the gRPC API as JSON over HTTP, under /v3/ on the client URLs."},
            config::bind(options.enable_grpc_gateway));
  table.add(
      {.name = "cors",
       .group = "Security",
       .help = "Comma-separated origins (URLs) whose web pages may call this server from a "
               "browser (CORS). Requests from other pages are refused. * allows all origins."},
      std::make_unique<Origins>(options.origins));
  table.add({.name = "host-whitelist",
             .group = "Security",
             .help = "Comma-separated host names that HTTP requests without TLS may use in their "
                     "Host header. "
                     "This protects against DNS rebinding. * allows all names."},
            std::make_unique<InOneText>(options.host_whitelist));
}

void add_slowness_options(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "warning-apply-duration",
             .group = "Profiling and Monitoring",
             .help = "Log a warning when applying a batch of commands takes longer than this. 0 "
                     "disables the warning."},
            config::bind(options.warning_apply_duration));
  table.add({.name = "warning-unary-request-duration",
             .group = "Profiling and Monitoring",
             .help = "Log a warning when a request takes longer than this, at most once per "
                     "second. 0 disables the warning."},
            config::bind(options.warning_request_duration));
}

}  // namespace

void add_client_options(config::OptionTable& table, ServerOptions& options) {
  add_connection_options(table, options.connections);
  add_http_options(table, options);
  add_slowness_options(table, options);
  table.add({.name = "watch-progress-notify-interval",
             .group = "Member",
             .help = "Interval between progress notifications to idle watchers that have requested "
                     "them. The shortest interval is 100ms. 0 selects 10 minutes."},
            config::bind(options.watch_progress_interval));
  table.add({.name = "max-watcher-bytes",
             .group = "Member",
             .help = "Memory limit in bytes for the watchers of all clients. Each watcher is "
                     "charged 512 bytes plus the size of its key and range end. One stream may use "
                     "three quarters of the limit. 0 means no limit. The default shrinks with "
                     "--memory-limit-bytes."},
            config::bind(options.max_watcher_bytes));
  table.add({.name = "memory-limit-bytes",
             .group = "Member",
             .help = "Memory limit in bytes for the whole member, at least 134217728. Work that "
                     "does not fit waits, and so do further connections. 0 takes "
                     "the container's limit, if there is one. -1 means no limit."},
            config::bind(options.memory_limit_bytes));
  table.add_check([&options](config::Run&) -> Result<void> {
    constexpr std::uint64_t least_memory = platform::MemoryBudget::kSmallestLimit;
    if (options.memory_limit_bytes > 0 && std::cmp_less(options.memory_limit_bytes, least_memory)) {
      return raftkit::Error(
          raftkit::Errc::invalid_option,
          "--memory-limit-bytes is " + std::to_string(options.memory_limit_bytes) +
              ", but must be at least " + std::to_string(least_memory) + " (128 MiB)");
    }
    if (options.max_watcher_bytes == 0)
      options.max_watcher_bytes = std::numeric_limits<std::uint64_t>::max();
    if (options.watch_progress_interval.count() <= 0)  // as with etcd
      options.watch_progress_interval = std::chrono::minutes(10);
    options.watch_progress_interval = std::min(options.watch_progress_interval, kLongestInterval);
    return {};
  });
}

}  // namespace kvstore
