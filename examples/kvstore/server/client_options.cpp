#include "server/client_options.hpp"

#include <algorithm>
#include <chrono>
#include <limits>

namespace kvstore {

namespace config = raftkit::config;
using raftkit::Result;

namespace {

constexpr std::string_view kAll = "*";
// As good as never, and short enough to be added to a time without overflow.
constexpr std::chrono::nanoseconds kLongestInterval = std::chrono::hours(24 * 365 * 100);

/// "*", or URLs between commas.
class Origins final : public config::OptionValue {
 public:
  explicit Origins(std::vector<config::Url>& origins) : urls_(config::bind(origins)) {}

  [[nodiscard]] std::string_view type() const override { return urls_->type(); }
  [[nodiscard]] config::FileType file_type() const override { return urls_->file_type(); }
  [[nodiscard]] Result<void> set(std::string_view text) override {
    if (text != kAll) return urls_->set(text);
    reset();
    return {};
  }
  [[nodiscard]] std::string text() const override {
    const std::string text = urls_->text();
    return text.empty() ? std::string(kAll) : text;
  }
  void reset() override { urls_->reset(); }

 private:
  std::unique_ptr<config::OptionValue> urls_;
};

/// A list that is one text in a file, too, with commas in it.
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
  table.add(
      {.name = "max-concurrent-streams",
       .group = "Member",
       .help = "Most calls that one connection may have under way at a time, beside its watches "
               "and other waiting calls; more wait at the client. 0 for any number."},
      config::bind(rules.max_calls));
  table.add({.name = "grpc-keepalive-min-time",
             .group = "Member",
             .help = "Clients that ping more often than so are disconnected; 0 for none."},
            config::bind(rules.min_client_ping_interval));
  table.add({.name = "grpc-keepalive-interval",
             .group = "Member",
             .help = "A client that has been silent for so long is pinged; 0 for never."},
            config::bind(rules.ping_interval));
  table.add({.name = "grpc-keepalive-timeout",
             .group = "Member",
             .help = "So long after that its connection is closed, if nothing has come."},
            config::bind(rules.ping_timeout));
  table.add_check([&rules](config::Run&) -> Result<void> {
    if (rules.max_calls == 0) rules.max_calls = std::numeric_limits<std::uint32_t>::max();
    return {};
  });
}

void add_http_options(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "enable-grpc-gateway",
             .group = "Member",
             .help = "Offer the methods of gRPC as JSON, too, under /v3/ on the client addresses."},
            config::bind(options.enable_grpc_gateway));
  table.add({.name = "cors",
             .group = "Security",
             .help = "Sites whose pages may use this server from a browser, as URLs with commas "
                     "between them; * for all."},
            std::make_unique<Origins>(options.origins));
  table.add({.name = "host-whitelist",
             .group = "Security",
             .help = "Names of this server that HTTP requests may use, with commas between them; * "
                     "for all. Against pages that have their own name point to this server."},
            std::make_unique<InOneText>(options.host_whitelist));
}

void add_slowness_options(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "warning-apply-duration",
             .group = "Profiling and Monitoring",
             .help = "The log tells when applying a batch of commands takes longer; 0 for never."},
            config::bind(options.warning_apply_duration));
  table.add({.name = "warning-unary-request-duration",
             .group = "Profiling and Monitoring",
             .help = "The log tells when a request takes longer, at most once in a second; 0 for "
                     "never."},
            config::bind(options.warning_request_duration));
}

}  // namespace

void add_client_options(config::OptionTable& table, ServerOptions& options) {
  add_connection_options(table, options.connections);
  add_http_options(table, options);
  add_slowness_options(table, options);
  table.add({.name = "watch-progress-notify-interval",
             .group = "Member",
             .help = "How often watchers that ask for it are told how far they are while nothing "
                     "happens, 100ms at the shortest; 0 for ten minutes."},
            config::bind(options.watch_progress_interval));
  table.add({.name = "max-watcher-bytes",
             .group = "Member",
             .help = "Memory for the watchers of all clients, each counted as 512 bytes and both "
                     "ends of its range. One stream may take three quarters. 0 for no limit."},
            config::bind(options.max_watcher_bytes));
  table.add_check([&options](config::Run&) -> Result<void> {
    if (options.max_watcher_bytes == 0)
      options.max_watcher_bytes = std::numeric_limits<std::uint64_t>::max();
    if (options.watch_progress_interval.count() <= 0)  // as with etcd
      options.watch_progress_interval = std::chrono::minutes(10);
    options.watch_progress_interval = std::min(options.watch_progress_interval, kLongestInterval);
    return {};
  });
}

}  // namespace kvstore
