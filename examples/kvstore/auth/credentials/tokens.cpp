#include "auth/credentials/tokens.hpp"

#include <utility>

#include "auth/credentials/jwt.hpp"
#include "auth/credentials/simple_token.hpp"
#include "auth/credentials/token_format.hpp"

namespace kvstore::auth {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

Tokens::Tokens(TokenOptions options)
    : options_(std::move(options)),
      table_(options_.kind == TokenOptions::Kind::simple ? options_.ttl
                                                         : std::chrono::nanoseconds::zero(),
             TokenTable::Limits{}) {}

TokenOptions::Kind Tokens::kind() const {
  return options_.kind;
}

Result<std::string> Tokens::issue(const Claims& claims, std::string_view secret, Time now) const {
  if (kind() == TokenOptions::Kind::none)
    return Error(Errc::not_supported,
                 "etcdserver: authentication failed, invalid user ID or password");
  if (claims.user.empty()) return Error(Errc::invalid_argument, "etcdserver: user name is empty");
  auto token =
      kind() == TokenOptions::Kind::simple
          ? make_simple_token(claims, secret, now)
          : make_jwt(claims, *options_.key, expiry_after(now, options_.ttl), options_.audience);
  if (token && token->size() > kMaxTokenBytes)
    return Error(Errc::invalid_argument,
                 "auth: a user name of " + std::to_string(claims.user.size()) +
                     " bytes does not fit into a token; use a shorter name");
  return token;
}

CheckedToken Tokens::check(std::string_view token, std::string_view secret, Time now) {
  const auto parts = split_token(token);
  if (!parts || kind() == TokenOptions::Kind::none) return {};
  const bool is_simple = kind() == TokenOptions::Kind::simple;
  if (!is_simple) secret = {};  // A JWT does not depend on the cluster's secret.
  if (auto known = table_.use(*parts, secret, now)) return *std::move(known);

  ParsedToken parsed = is_simple ? parse_simple_token(*parts, secret, options_.ttl)
                                 : parse_jwt(*parts, *options_.key, options_.audience);
  if (parsed.checked.outcome != CheckedToken::Outcome::valid) return std::move(parsed.checked);
  return table_.add(*parts, std::move(parsed), secret, now);
}

}  // namespace kvstore::auth
