// The server's own options, beside those of every member.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/config.hpp"

#include "auth/credentials/token_options.hpp"
#include "grpc/methods.hpp"
#include "maintenance/compaction_plan.hpp"

namespace kvstore {

/// The version of etcd whose API kvstore serves. kubeadm refuses an older one, and kube-apiserver
/// turns features off.
inline constexpr const char* kVersion = "3.5.30";

inline constexpr std::int64_t kDefaultQuotaBytes = std::int64_t{2} << 30;

struct ServerOptions {
  raftkit::config::MemberOptions member;
  std::vector<raftkit::config::Url> listen_client_urls;
  std::vector<raftkit::config::Url> advertise_client_urls;
  std::vector<raftkit::config::Url> listen_metrics_urls;
  std::string metrics = "basic";
  std::string reported_version = kVersion;
  bool enable_grpc_gateway = true;
  std::string auto_compaction_mode = "periodic";
  std::string auto_compaction_retention = "0";
  Retention retention;                   ///< what these two say
  std::int64_t quota_backend_bytes = 0;  ///< 0: kDefaultQuotaBytes; negative: no quota
  std::uint64_t max_txn_ops = 128;
  bool strict_reconfig_check = true;
  std::uint64_t max_request_bytes = 1'572'864;
  raftkit::config::PortTls client_tls;
  bool initial_corrupt_check = false;
  std::chrono::nanoseconds corrupt_check_time = std::chrono::hours(1);
  std::vector<raftkit::config::Url> listen_client_http_urls;
  std::uint64_t max_learners = 1;
  ConnectionRules connections;
  std::vector<std::string> origins;  ///< URLs, or "*"
  std::vector<std::string> host_whitelist = {"*"};
  std::chrono::nanoseconds watch_progress_interval = std::chrono::minutes(10);
  std::uint64_t max_watcher_bytes = std::uint64_t{128} << 20;
  std::int64_t memory_limit_bytes = 0;  ///< 0: the container's; negative: none
  std::chrono::nanoseconds warning_apply_duration = std::chrono::milliseconds(100);
  std::chrono::nanoseconds warning_request_duration = std::chrono::milliseconds(300);
  std::string auth_token = "simple";
  std::uint64_t auth_token_ttl = 300;
  auth::TokenOptions tokens;  ///< what these two say
  std::uint64_t bcrypt_cost = 10;
  // What other_names.hpp makes of these stands above, or in `member`.
  std::string log_format;
  std::vector<std::string> log_output = {"default"};
  bool debug = false;
  std::vector<std::string> feature_gates;
};

/// The table that parses into `options`, which must outlive it and stay in place.
[[nodiscard]] std::unique_ptr<raftkit::config::OptionTable> make_option_table(
    ServerOptions& options);

}  // namespace kvstore
