#include "server/options.hpp"

#include <algorithm>
#include <array>

#include "rpc/version.hpp"
#include "server/client_options.hpp"
#include "server/other_names.hpp"
#include "server/unused_options.hpp"

namespace kvstore {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
namespace config = raftkit::config;

namespace {

constexpr const char* kDefaultClientUrl = "http://localhost:2379";
// Half of what a connection may have on its way, and of what a record in a snapshot may have.
constexpr std::uint64_t kMostRequestBytes = std::uint64_t{32} << 20;

/// The same certificates serve all lists.
Result<void> check_client_tls(ServerOptions& options, config::Run& run) {
  const raftkit::TlsOptions& common = options.member.peer_tls.options;
  raftkit::TlsOptions& tls = options.client_tls.options;
  tls.cipher_suites = common.cipher_suites;
  tls.min_version = common.min_version;
  tls.max_version = common.max_version;
  const std::array others = {
      config::ListenOption{"listen-client-http-urls", options.listen_client_http_urls},
      config::ListenOption{"listen-metrics-urls", options.listen_metrics_urls}};
  for (const config::ListenOption& other : others) {
    config::Run unused;  // it is said once
    if (auto good = config::complete_port_tls(
            config::PortUse::clients, options.client_tls, other.name, other.urls, unused);
        !good)
      return good;
  }
  return config::complete_port_tls(config::PortUse::clients,
                                   options.client_tls,
                                   "listen-client-urls",
                                   options.listen_client_urls,
                                   run);
}

Result<void> check_client_urls(ServerOptions& options, const config::Run& run) {
  // They are sorted. Twice the same is once for etcd, too.
  auto& client_urls = options.listen_client_urls;
  client_urls.erase(std::unique(client_urls.begin(), client_urls.end()), client_urls.end());
  const auto for_clients = [](std::string_view name, std::span<const config::Url> urls) {
    return config::ListenOption{name, urls, /*serves_unix=*/true, /*shares_ports=*/true};
  };
  const std::array listeners = {
      config::ListenOption{"listen-peer-urls", options.member.listen_peer_urls},
      for_clients("listen-client-urls", options.listen_client_urls),
      for_clients("listen-client-http-urls", options.listen_client_http_urls),
      for_clients("listen-metrics-urls", options.listen_metrics_urls)};
  for (const config::ListenOption& option : listeners) {
    if (auto good = config::check_listen_option(option); !good) return good;
  }
  if (auto distinct = config::check_listeners(listeners); !distinct) return distinct;
  // Clients are told the advertised addresses: the default one would send them to their own host.
  if (run.is_set("listen-client-urls") && !run.is_set("advertise-client-urls")) {
    return Error(
        Errc::invalid_option,
        "--advertise-client-urls is required when --listen-client-urls is set explicitly: it is "
        "what clients of the other members are told to connect to");
  }
  return config::check_advertise_urls("advertise-client-urls", options.advertise_client_urls);
}

void add_limits(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "quota-backend-bytes",
             .group = "Member",
             .help = "Size of the store from which on nothing can be put: see Quota in "
                     "operations.md. 0 means 2 GiB, a negative number no quota."},
            config::bind(options.quota_backend_bytes));
  table.add({.name = "max-txn-ops",
             .group = "Member",
             .help = "Most comparisons, and most operations in each branch, of a transaction."},
            config::bind(options.max_txn_ops));
  table.add(
      {.name = "max-request-bytes",
       .group = "Member",
       .help = "Most bytes of a request that writes, as it goes into the log; the same at all "
               "members. gRPC takes 512 KiB more. With 0 nothing can be written."},
      config::bind(options.max_request_bytes, {.minimum = {}, .maximum = kMostRequestBytes}));
}

void add_compaction(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "auto-compaction-mode",
             .group = "Clustering",
             .help = "What --auto-compaction-retention counts: time (periodic) or revisions "
                     "(revision)."},
            config::bind_plain(options.auto_compaction_mode));
  table.add({.name = "auto-compaction-retention",
             .group = "Clustering",
             .help = "History that is kept; the leader compacts what is older. A duration such as "
                     "30m, or a number of hours; with --auto-compaction-mode=revision a number of "
                     "revisions. 0 keeps everything."},
            config::bind_plain(options.auto_compaction_retention));
  table.add_check([&options](config::Run&) -> Result<void> {
    const auto retention =
        parse_retention(options.auto_compaction_mode, options.auto_compaction_retention);
    if (!retention) return retention.error();
    options.retention = *retention;
    return {};
  });
}

void add_urls(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "listen-client-urls",
             .group = "Member",
             .help = "Addresses to serve clients on: gRPC and HTTP/1.1 on each."},
            config::bind(options.listen_client_urls));
  table.add(
      {.name = "listen-client-http-urls",
       .group = "Member",
       .help = "Addresses for clients of HTTP/1.1 alone. If there are any, --listen-client-urls "
               "serves gRPC alone."},
      config::bind(options.listen_client_http_urls));
  table.add(
      {.name = "advertise-client-urls",
       .group = "Clustering",
       .help = "Addresses of this member that clients are told; published to all members at each "
               "start."},
      config::bind(options.advertise_client_urls));
  table.add({.name = "listen-metrics-urls",
             .group = "Profiling and Monitoring",
             .help = "More addresses to serve /metrics and the probes on, and nothing else."},
            config::bind(options.listen_metrics_urls));
}

void add_checks_of_data(config::OptionTable& table, ServerOptions& options) {
  table.add(
      {.name = "corrupt-check-time",
       .group = "Profiling and Monitoring",
       .help = "How often the leader compares what the members hold; 0 for never. Once in an "
               "hour finds a difference before it has spread far, and costs each member a few "
               "seconds of reading per gigabyte."},
      config::bind(options.corrupt_check_time, {std::chrono::nanoseconds::zero(), std::nullopt}));
  table.add({.name = "experimental-initial-corrupt-check",
             .group = "Experimental",
             .help = "Compare what this member holds with the others before it serves clients, and "
                     "refuse to serve if they hold something else."},
            config::bind(options.initial_corrupt_check));
}

void add_membership(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "strict-reconfig-check",
             .group = "Clustering",
             .help = "Refuse to add, remove or promote a member while too few of the others answer "
                     "for the cluster to keep a majority."},
            config::bind(options.strict_reconfig_check));
  table.add({.name = "max-learners",
             .group = "Clustering",
             .help = "Most members that only learn, at a time; the same at all members."},
            config::bind(options.max_learners));
}

void add_reported_version(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "reported-version",
             .group = "Member",
             .help = "The etcd version that this member reports in /version, Status and metrics, "
                     "for clients that insist on another one. It changes no behaviour."},
            config::bind_plain(options.reported_version));
  table.add_check([&options](config::Run&) -> Result<void> {
    const std::string& version = options.reported_version;
    if (cluster_version_of(version) && std::count(version.begin(), version.end(), '.') == 2)
      return {};
    return Error(Errc::invalid_option,
                 "--reported-version=" + version + ": must be three numbers, such as " + kVersion);
  });
}

config::Program program() {
  return {.name = "kvstore",
          .version_text = std::string("kvstore Version: ") + RAFTKIT_VERSION +
                          "\netcd API Version: " + kVersion + "\n",
          // Those of etcd, in etcd's order.
          .groups = {"Member",
                     "Clustering",
                     "Security",
                     "Profiling and Monitoring",
                     "Logging",
                     "Experimental",
                     "Unsafe",
                     "Deprecated"},
          .operations_page = "operations.md"};
}

}  // namespace

std::unique_ptr<config::OptionTable> make_option_table(ServerOptions& options) {
  options.listen_client_urls = config::parse_url_list(kDefaultClientUrl).value();
  options.advertise_client_urls = options.listen_client_urls;
  auto table = std::make_unique<config::OptionTable>(program());
  config::add_member_options(*table, options.member);
  add_urls(*table, options);
  add_limits(*table, options);
  add_client_options(*table, options);
  add_compaction(*table, options);
  add_membership(*table, options);
  add_checks_of_data(*table, options);
  add_reported_version(*table, options);
  table->add({.name = "metrics",
              .group = "Profiling and Monitoring",
              .help = "basic or extensive, as etcd has them. /metrics shows the same with both, "
                      "latencies of requests, too."},
             config::bind(options.metrics));
  add_other_names(*table, options);
  add_unused_options(*table);
  config::add_port_tls(*table, config::PortUse::clients, options.client_tls);
  table->add_check([&options](config::Run& run) { return check_client_urls(options, run); });
  table->add_check([&options](config::Run& run) { return check_client_tls(options, run); });
  return table;
}

}  // namespace kvstore
