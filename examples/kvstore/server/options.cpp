#include "server/options.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "rpc/version.hpp"
#include "server/auth_options.hpp"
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
  // Metrics may be open beside guarded keys, and a witness has no keys.
  config::PortTls open{{}, options.client_tls.auto_tls};
  open.options.cert_file = tls.cert_file;
  open.options.key_file = tls.key_file;
  for (const config::ListenOption& other : others) {
    config::Run unused;  // it is said once
    auto good =
        config::complete_port_tls(config::PortUse::clients, open, other.name, other.urls, unused);
    if (!good) return good;
  }
  std::vector<config::Url> urls = options.listen_client_urls;
  std::ranges::copy(options.listen_client_http_urls, std::back_inserter(urls));
  auto good = config::complete_port_tls(config::PortUse::clients,
                                        options.member.witness ? open : options.client_tls,
                                        options.listen_client_http_urls.empty()
                                            ? "listen-client-urls"
                                            : "listen-client-urls or --listen-client-http-urls",
                                        urls,
                                        run);
  options.client_tls.auto_tls = open.auto_tls;
  return good;
}

Result<void> check_client_urls(ServerOptions& options, config::Run& run) {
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
  if (options.member.witness) {
    // It is no error, so that all members can share one file of settings.
    if (run.is_set("advertise-client-urls")) {
      run.notices.push_back(
          {raftkit::LogLevel::info,
           "option_unused",
           "--advertise-client-urls is ignored, because a witness serves no clients"});
    }
    return {};
  }
  // Clients are told the advertised addresses: the default one would send them to their own host.
  if (run.is_set("listen-client-urls") && !run.is_set("advertise-client-urls")) {
    return Error(Errc::invalid_option,
                 "--advertise-client-urls is required when --listen-client-urls is set explicitly: "
                 "set it to the URLs at which clients reach this member");
  }
  return config::check_advertise_urls("advertise-client-urls", options.advertise_client_urls);
}

void add_limits(config::OptionTable& table, ServerOptions& options) {
  table.add(
      {.name = "quota-backend-bytes",
       .group = "Member",
       .help =
           "Storage quota in bytes. When the store reaches this size, the cluster "
           "refuses puts and lease grants (see docs/kvstore/operations.md). 0 selects 2 GiB, and a "
           "negative value disables the quota."},
      config::bind(options.quota_backend_bytes));
  table.add({.name = "max-txn-ops",
             .group = "Member",
             .help = "Maximum number of comparisons in a transaction, and of operations in each of "
                     "its branches."},
            config::bind(options.max_txn_ops));
  table.add({.name = "max-request-bytes",
             .group = "Member",
             .help = "Maximum size of a write request in bytes, as encoded in the Raft log. Use "
                     "the same value on all members. gRPC accepts messages that are up to 512 KiB "
                     "larger. With 0, every write is refused."},
            config::bind(options.max_request_bytes, {.minimum = {}, .maximum = kMostRequestBytes}));
}

void add_compaction(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "auto-compaction-mode",
             .group = "Clustering",
             .help = "Selects whether --auto-compaction-retention is a time (periodic) or a number "
                     "of revisions (revision)."},
            config::bind_plain(options.auto_compaction_mode));
  table.add({.name = "auto-compaction-retention",
             .group = "Clustering",
             .help = "Amount of key history to keep. The leader compacts older revisions. In "
                     "periodic mode, give a duration such as 30m or a number of hours. In revision "
                     "mode, give a number of revisions. 0 disables automatic compaction."},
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
             .help = "Comma-separated URLs on which this member serves clients. Each URL serves "
                     "both gRPC and HTTP/1.1."},
            config::bind(options.listen_client_urls));
  table.add({.name = "listen-client-http-urls",
             .group = "Member",
             .help = "Comma-separated URLs that serve only HTTP clients, not gRPC. If this option "
                     "is set, --listen-client-urls serves only gRPC."},
            config::bind(options.listen_client_http_urls));
  table.add(
      {.name = "advertise-client-urls",
       .group = "Clustering",
       .help = "Comma-separated URLs at which clients reach this member. The member publishes them "
               "to the cluster at each start, and clients find them in the member list. A witness "
               "ignores this option."},
      config::bind(options.advertise_client_urls));
  table.add(
      {.name = "listen-metrics-urls",
       .group = "Profiling and Monitoring",
       .help = "Additional comma-separated URLs that serve only /metrics and the health probes."},
      config::bind(options.listen_metrics_urls));
}

void add_checks_of_data(config::OptionTable& table, ServerOptions& options) {
  table.add(
      {.name = "corrupt-check-time",
       .group = "Profiling and Monitoring",
       .help = "Interval at which the leader compares the members' data to detect corruption. For "
               "each check, every member reads its data at up to 16 MiB/s, or about a minute per "
               "GiB. An hourly check finds a difference before it has spread far. 0 disables the "
               "check."},
      config::bind(options.corrupt_check_time, {std::chrono::nanoseconds::zero(), std::nullopt}));
  table.add({.name = "experimental-initial-corrupt-check",
             .group = "Experimental",
             .help = "At startup, compare this member's data with that of the other members before "
                     "serving clients. If the data differs, the member refuses to serve."},
            config::bind(options.initial_corrupt_check));
}

void add_membership(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "strict-reconfig-check",
             .group = "Clustering",
             .help = "Refuse to add, remove or promote a member if too few members are reachable "
                     "for the cluster to keep its quorum."},
            config::bind(options.strict_reconfig_check));
  table.add({.name = "max-learners",
             .group = "Clustering",
             .help = "Maximum number of learners (non-voting members) in the cluster. Use the same "
                     "value on all members."},
            config::bind(options.max_learners));
}

void add_reported_version(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "reported-version",
             .group = "Member",
             .help = "etcd version that this member reports in /version, in Status and in its "
                     "metrics. Set it for clients that require a particular version. It does not "
                     "change the member's behaviour."},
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
                          "\netcd API Version: " + kVersion + "\netcd Version: " + kVersion + "\n",
          // Those of etcd, in etcd's order.
          .groups = {"Member",
                     "Clustering",
                     "Security",
                     "Auth",
                     "Profiling and Monitoring",
                     "Logging",
                     "Experimental",
                     "Unsafe",
                     "Deprecated"},
          .operations_page = "docs/kvstore/runbooks.md",
          // Its backups are etcd's snapshot files.
          .has_backup_options = false};
}

}  // namespace

std::unique_ptr<config::OptionTable> make_option_table(ServerOptions& options) {
  options.listen_client_urls = config::parse_url_list(kDefaultClientUrl).value();
  options.advertise_client_urls = options.listen_client_urls;
  // The image sets this default. With ETCD_DATA_DIR, the flag --data-dir would be refused.
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing in kvstore changes the environment
  const char* const directory = std::getenv("KVSTORE_DEFAULT_DATA_DIR");
  if (directory != nullptr) options.member.data_dir = directory;
  auto table = std::make_unique<config::OptionTable>(program());
  const config::GuardedOptions guarded(*table);
  config::add_member_options(*table, options.member);
  config::add_witness_options(*table, options.member);
  add_urls(*table, options);
  add_limits(*table, options);
  add_client_options(*table, options);
  add_compaction(*table, options);
  add_membership(*table, options);
  add_auth_options(*table, options);
  add_checks_of_data(*table, options);
  add_reported_version(*table, options);
  table->add({.name = "metrics",
              .group = "Profiling and Monitoring",
              .help = "etcd's level of detail for metrics: basic or extensive. /metrics is the "
                      "same with both values, and always includes request latencies."},
             config::bind(options.metrics));
  add_other_names(*table, options);
  add_unused_options(*table);
  config::add_port_tls(*table, config::PortUse::clients, options.client_tls);
  table->add_check([&options](config::Run& run) { return check_client_urls(options, run); });
  table->add_check([&options](config::Run& run) { return check_client_tls(options, run); });
  return table;
}

}  // namespace kvstore
