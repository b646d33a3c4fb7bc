#include "auth/credentials/token_options.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <utility>

#include "raftkit/config_value.hpp"

#include "auth/credentials/jwt_key.hpp"
#include "auth/credentials/key_file.hpp"

namespace kvstore::auth {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

/// The NAME=VALUE pairs after the token type.
using TokenSettings = std::map<std::string, std::string>;

/// `text` is empty or begins with a comma.
Result<TokenSettings> parse_token_settings(std::string_view text) {
  TokenSettings settings;
  while (!text.empty()) {
    text.remove_prefix(1);
    const std::string setting(text.substr(0, text.find(',')));
    text.remove_prefix(setting.size());
    const std::size_t equals = setting.find('=');
    if (equals == std::string::npos)
      return Error(Errc::invalid_option,
                   "the setting \"" + setting + "\" must have the form NAME=VALUE");
    const std::string name = setting.substr(0, equals);
    if (!settings.emplace(name, setting.substr(equals + 1)).second)
      return Error(Errc::invalid_option, "the setting \"" + name + "\" is repeated; give it once");
  }
  return settings;
}

/// Removes a setting and returns its value. As in etcd, an empty value counts as no setting.
std::string take_setting(TokenSettings& settings, const std::string& name) {
  auto node = settings.extract(name);
  return node.empty() ? std::string() : std::move(node.mapped());
}

Result<JwtMethod> take_method(TokenSettings& settings) {
  const std::string name = take_setting(settings, "sign-method");
  if (const auto method = find_jwt_method(name)) return *method;
  std::string message =
      name.empty() ? "jwt needs a sign-method" : "sign-method=" + name + " is unknown";
  std::string_view separator = "; set sign-method to one of ";
  for (const JwtMethod& method : jwt_methods())
    message.append(std::exchange(separator, ", ")).append(method.name);
  return Error(Errc::invalid_option, message);
}

Result<void> take_ttl(TokenSettings& settings, std::chrono::nanoseconds& ttl) {
  const std::string text = take_setting(settings, "ttl");
  if (text.empty()) return {};
  // The expiry is rounded down to a whole second, so a shorter TTL would issue expired tokens.
  if (raftkit::config::bind(ttl)->set(text) && ttl >= std::chrono::seconds(1)) return {};
  return Error(Errc::invalid_option,
               "ttl=" + text + " must be a duration of at least 1s, such as 5m or 1h30m");
}

Result<void> take_key_file(TokenSettings& settings,
                           const std::string& name,
                           std::optional<KeyFile>& file) {
  const std::string path = take_setting(settings, name);
  if (path.empty()) return {};
  auto read = read_key_file(name, path);
  if (!read) return read.error();
  file = *std::move(read);
  return {};
}

/// Leaves the settings that it does not use in `settings`.
Result<TokenOptions> take_jwt_options(TokenSettings& settings) {
  TokenOptions options{.kind = TokenOptions::Kind::jwt};
  const auto method = take_method(settings);
  if (!method) return method.error();
  options.audience = take_setting(settings, "aud");
  const auto needs_escape = [](char c) { return c < ' ' || c > '~' || c == '"' || c == '\\'; };
  if (std::ranges::any_of(options.audience, needs_escape))
    return Error(Errc::invalid_option,
                 "aud must be printable ASCII without quotes and backslashes");
  JwtKey::Files files;
  auto taken = take_ttl(settings, options.ttl);
  if (taken) taken = take_key_file(settings, "priv-key", files.private_key);
  if (taken && method->family != JwtMethod::Family::hmac)
    taken = take_key_file(settings, "pub-key", files.public_key);
  if (!taken) return taken.error();
  auto key = JwtKey::create(*method, files);
  if (!key) return key.error();
  options.key = *std::move(key);
  return options;
}

std::string ignored_setting_warning(const TokenOptions& options, const std::string& name) {
  std::string warning = "--auth-token: the setting \"" + name + "\" is ignored, because ";
  if (options.kind != TokenOptions::Kind::jwt) {
    warning += "only the token type jwt has settings";
    if (name == "ttl") warning += "; use --auth-token-ttl for simple tokens";
  } else if (name == "pub-key") {
    warning.append(options.key->method().name).append(" uses only priv-key");
  } else {
    warning += "jwt has only the settings sign-method, priv-key, pub-key, ttl and aud";
  }
  return warning;
}

Result<TokenOptions> parse_auth_token(std::string_view text, std::vector<std::string>& warnings) {
  // The messages below quote parts of the value, and they must not quote a key.
  if (text.contains("-----BEGIN"))
    return Error(Errc::invalid_option,
                 "the value contains a key in PEM; write the key to a file and give its path");
  const std::string type(text.substr(0, text.find(',')));
  if (type != "simple" && type != "jwt" && !type.empty())
    return Error(Errc::invalid_option,
                 "the token type \"" + type + "\" is unknown; begin the value with simple or jwt");
  auto settings = parse_token_settings(text.substr(type.size()));
  if (!settings) return settings.error();

  Result<TokenOptions> options =
      TokenOptions{.kind = type.empty() ? TokenOptions::Kind::none : TokenOptions::Kind::simple};
  if (type == "jwt") options = take_jwt_options(*settings);
  if (!options) return options;
  for (const auto& setting : *settings)
    warnings.push_back(ignored_setting_warning(*options, setting.first));
  return options;
}

}  // namespace

Result<TokenOptions> parse_token_options(std::string_view auth_token,
                                         std::uint64_t simple_ttl_seconds,
                                         std::vector<std::string>& warnings) {
  auto options = parse_auth_token(auth_token, warnings);
  if (!options) return Error(Errc::invalid_option, "--auth-token: " + options.error().message());
  if (options->kind != TokenOptions::Kind::simple) return options;

  constexpr auto longest =
      std::chrono::floor<std::chrono::seconds>(std::chrono::nanoseconds::max());
  if (std::cmp_greater(simple_ttl_seconds, longest.count()))
    return Error(Errc::invalid_option,
                 "--auth-token-ttl: " + std::to_string(simple_ttl_seconds) +
                     " is too large; give at most " + std::to_string(longest.count()) + " seconds");
  if (simple_ttl_seconds == 0)
    warnings.emplace_back(
        "--auth-token-ttl: the value 0 is ignored, and simple tokens last 300 seconds");
  else
    options->ttl = std::chrono::seconds(simple_ttl_seconds);
  return options;
}

}  // namespace kvstore::auth
