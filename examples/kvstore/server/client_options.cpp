#include "server/client_options.hpp"

#include <algorithm>
#include <chrono>
#include <limits>

#include "raftkit/http_access.hpp"

#include "platform/memory_budget.hpp"

namespace kvstore {

namespace config = raftkit::config;
using raftkit::Result;

namespace {

// Effectively never, yet short enough to be added to a time point without overflow.
constexpr std::chrono::nanoseconds kLongestInterval = std::chrono::hours(24 * 365 * 100);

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
  config::add_http_access(table, options.origins, options.host_whitelist);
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
