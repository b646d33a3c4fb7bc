#include "server/auth_options.hpp"

#include <algorithm>
#include <fstream>
#include <set>
#include <utility>

#include "auth/credentials/jwt_key.hpp"
#include "auth/credentials/password.hpp"

namespace kvstore {

namespace config = raftkit::config;

namespace {

raftkit::Result<void> check_auth_options(ServerOptions& options, config::Run& run) {
  std::vector<std::string> warnings;
  auto tokens = auth::parse_token_options(options.auth_token, options.auth_token_ttl, warnings);
  if (!tokens) return std::move(tokens).error();
  options.tokens = *std::move(tokens);
  if (auto weakness = options.tokens.key ? options.tokens.key->weakness() : std::nullopt)
    run.notices.push_back({raftkit::LogLevel::warn, "auth_weak_key", *std::move(weakness)});
  if (options.bcrypt_cost < auth::kMinBcryptCost || options.bcrypt_cost > auth::kMaxBcryptCost) {
    warnings.push_back("--bcrypt-cost=" + std::to_string(options.bcrypt_cost) +
                       " is not between 4 and 31, so the cost 10 is used");
    options.bcrypt_cost = auth::kDefaultBcryptCost;
  }
  for (std::string& warning : warnings)
    run.notices.push_back({raftkit::LogLevel::warn, "option_unused", std::move(warning)});
  return {};
}

/// Returns the certificates of a PEM file in base64.
std::set<std::string> certificates_in(const std::string& path) {
  std::set<std::string> certificates;
  std::ifstream file(path);
  std::string text;
  for (std::string word; file >> word;) {
    if (word == "-----END") certificates.insert(text);
    text += word;
    if (word.ends_with("-----")) text.clear();
  }
  return certificates;
}

bool admits_users_as_peers(const ServerOptions& options) {
  const raftkit::TlsOptions& peers = options.member.peer_tls.options;
  if (!peers.allowed_cns.empty() || !peers.allowed_hostnames.empty()) return false;
  const auto of_peers = certificates_in(peers.trusted_ca_file);
  return std::ranges::any_of(certificates_in(options.client_tls.options.trusted_ca_file),
                             [&](const std::string& each) { return of_peers.contains(each); });
}

bool has_plain_tcp(const std::vector<config::Url>& urls) {
  return std::any_of(urls.begin(), urls.end(), [](const config::Url& url) {
    return !url.is_encrypted() && !url.is_unix();
  });
}

}  // namespace

void add_auth_options(config::OptionTable& table, ServerOptions& options) {
  table.add(
      {.name = "auth-token",
       .group = "Auth",
       .help =
           "Kind of token that a login returns: simple, or jwt followed by the settings "
           "sign-method, priv-key, pub-key, ttl and aud (see docs/kvstore/auth.md). An empty value "
           "disables password logins. Use the same value on all members."},
      config::bind_plain(options.auth_token));
  table.add({.name = "auth-token-ttl",
             .group = "Auth",
             .help = "Time after its last use at which a simple token expires.",
             .unit = "s"},
            config::bind(options.auth_token_ttl));
  table.add({.name = "bcrypt-cost",
             .group = "Auth",
             .help = "bcrypt cost for new passwords, from 4 to 31. Each step doubles the CPU time "
                     "of a login, and of an attempt to guess the password."},
            config::bind(options.bcrypt_cost));
  table.add_check([&options](config::Run& run) { return check_auth_options(options, run); });
}

std::vector<std::string> auth_warnings(const ServerOptions& options) {
  std::vector<std::string> warnings;
  const raftkit::TlsOptions& peers = options.member.peer_tls.options;
  if (has_plain_tcp(options.member.listen_peer_urls) ||
      (!peers.client_cert_auth && peers.trusted_ca_file.empty())) {
    warnings.emplace_back(
        "anybody who can connect to the peer port can read and change all data without a login; "
        "use https in --listen-peer-urls, with --peer-trusted-ca-file and --peer-client-cert-auth");
  }
  if (admits_users_as_peers(options)) {
    warnings.emplace_back(
        "--trusted-ca-file and --peer-trusted-ca-file have a CA in common, so any user's "
        "certificate opens the peer port and with it all data; give the peers a CA of their own, "
        "or set --peer-cert-allowed-cn");
  }
  if (has_plain_tcp(options.listen_client_urls) || has_plain_tcp(options.listen_client_http_urls)) {
    warnings.emplace_back(
        "passwords and tokens cross the network unencrypted; use https in --listen-client-urls and "
        "--listen-client-http-urls");
  }
  return warnings;
}

}  // namespace kvstore
