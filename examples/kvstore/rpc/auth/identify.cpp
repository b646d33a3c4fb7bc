#include "rpc/auth/identify.hpp"

#include <chrono>
#include <string_view>
#include <strings.h>
#include <utility>

#include "auth/credentials/tokens.hpp"
#include "auth/policy.hpp"

namespace kvstore {

namespace {

/// A recovery turns the auth revision back, so an older token can pass for a newer one. Its tag, or
/// a revision that the cluster has not reached, shows that.
Identification with_genuine_token(const auth::Policy& policy, auth::Claims claims) {
  constexpr std::uint64_t before_any_user = 1;
  const bool is_tagged = claims.password_tag != 0;
  const bool is_ahead = is_tagged && claims.revision > policy.settings.revision();
  const StoredUser* user = policy.find_user(claims.user);
  const bool is_empty = is_tagged && claims.password_tag % 2 == 0;
  if (is_ahead || (is_tagged && user != nullptr &&
                   auth::password_tag(user->password_hash(), is_empty) != claims.password_tag)) {
    // Only an imported user can be that old.
    if (user != nullptr && user->credentials_revision() <= before_any_user)
      return {{.kind = auth::Caller::Kind::bad_token, .flaw = "the token is of another password"},
              is_ahead};
    claims.revision = before_any_user;
  }
  return {{.kind = auth::Caller::Kind::token,
           .user = std::move(claims.user),
           .token_revision = claims.revision,
           .has_empty_password = is_empty},
          is_ahead};
}

auth::Caller with_bad_token(std::string_view flaw) {
  return {.kind = auth::Caller::Kind::bad_token, .flaw = flaw};
}

/// The name of a scheme is case-insensitive. [RFC 9110, section 11.1]
std::string_view without_scheme(std::string_view token) {
  constexpr std::string_view bearer = "bearer ";
  const bool has_scheme = token.size() > bearer.size() &&
                          ::strncasecmp(token.data(), bearer.data(), bearer.size()) == 0;
  return has_scheme ? token.substr(bearer.size()) : token;
}

}  // namespace

Identification identify(const ServiceContext& context, const Call& call) {
  const std::string_view token = call.metadata("token");
  Identification found = identify(context,
                                  {token.empty() ? call.metadata("authorization") : token,
                                   call.client_info().certificate_name});
  if (found.caller.has_empty_password && call.path() != "/etcdserverpb.Auth/UserChangePassword")
    return {with_bad_token("the user's password is empty, so the token can only change it")};
  return found;
}

Identification identify(const ServiceContext& context, RequestMemory::Credentials shown) {
  using Kind = auth::Caller::Kind;
  using Outcome = auth::CheckedToken::Outcome;
  const std::string_view token = without_scheme(shown.token);
  if (token.empty()) {
    const std::string name(shown.certificate_name);
    return {{.kind = name.empty() ? Kind::anonymous : Kind::certificate, .user = name}};
  }
  const auth::PolicyPtr policy = context.state_machine.policy();
  auto [outcome, claims] =
      context.tokens->check(token, policy->settings.secret(), std::chrono::system_clock::now());
  switch (outcome) {
    case Outcome::valid:
      return with_genuine_token(*policy, std::move(claims));
    case Outcome::expired:
      return {with_bad_token("the token has expired")};
    case Outcome::bad_signature: {
      // Only enabling and the first login after an import change the secret. Neither advances the
      // auth revision.
      const bool has_secret = policy->is_enabled() && !policy->settings.secret().empty();
      const std::uint64_t first_unknown = policy->settings.revision() + (has_secret ? 1 : 0);
      return {with_bad_token("the token's signature is wrong, or authentication was enabled again "
                             "since the login"),
              claims.revision >= first_unknown};
    }
    case Outcome::malformed:
      break;
  }
  return {with_bad_token("the token is malformed, or --auth-token selects another kind of token")};
}

}  // namespace kvstore
