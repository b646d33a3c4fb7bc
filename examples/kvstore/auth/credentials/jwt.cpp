#include "auth/credentials/jwt.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/wrappers.pb.h>

#include "auth/credentials/base64.hpp"
#include "auth/credentials/jwt_key.hpp"
#include "auth/credentials/mac.hpp"

namespace kvstore::auth {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

using JsonObject = google::protobuf::Struct;
using JsonValue = google::protobuf::Value;

/// From here on, a double cannot distinguish neighboring integers.
constexpr double kFirstInexactInteger = 0x1p53;
constexpr std::size_t kJwtIdBytes = 9;

std::optional<JsonObject> parse_json_object(const std::string& json) {
  JsonObject object;
  if (!google::protobuf::util::JsonStringToMessage(json, &object).ok()) return std::nullopt;
  return object;
}

/// Returns null if the field is missing or has another type.
const JsonValue* typed_field(const JsonObject& object,
                             const std::string& name,
                             JsonValue::KindCase kind) {
  const auto found = object.fields().find(name);
  return found != object.fields().end() && found->second.kind_case() == kind ? &found->second
                                                                             : nullptr;
}

/// Clamps a time that the clock cannot represent.
std::optional<TokenTime> time_field(const JsonObject& object, const std::string& name) {
  const JsonValue* const value = typed_field(object, name, JsonValue::kNumberValue);
  if (value == nullptr || !std::isfinite(value->number_value())) return std::nullopt;
  const std::chrono::duration<double> since_epoch(value->number_value());
  constexpr auto limit = std::chrono::floor<std::chrono::seconds>(TokenTime::duration::max());
  if (since_epoch >= limit) return TokenTime::max();
  if (since_epoch <= -limit) return TokenTime::min();
  // A double is too coarse to count nanoseconds since 1970, so the fraction is converted
  // separately.
  const auto whole = std::chrono::floor<std::chrono::seconds>(since_epoch);
  return TokenTime(whole) + std::chrono::floor<TokenTime::duration>(since_epoch - whole);
}

std::optional<std::uint64_t> integer_field(const JsonObject& object, const std::string& name) {
  const JsonValue* const value = typed_field(object, name, JsonValue::kNumberValue);
  if (value == nullptr) return std::nullopt;
  const double number = value->number_value();
  if (number < 0 || number >= kFirstInexactInteger || std::floor(number) != number)
    return std::nullopt;
  return static_cast<std::uint64_t>(number);
}

bool is_acceptable_header(const std::string& json, const JwtMethod& method) {
  const auto header = parse_json_object(json);
  // "crit" lists extensions that a verifier must understand, and kvstore supports none.
  if (!header || header->fields().contains("crit")) return false;
  const JsonValue* const algorithm = typed_field(*header, "alg", JsonValue::kStringValue);
  return algorithm != nullptr && algorithm->string_value() == method.name;
}

/// The claim is one string or a list of them. [RFC 7519, section 4.1.3]
bool names_audience(const JsonObject& payload, const std::string& audience) {
  const auto claim = payload.fields().find("aud");
  if (claim == payload.fields().end()) return false;
  const auto matches = [&](const JsonValue& each) { return each.string_value() == audience; };
  const auto& list = claim->second.list_value().values();
  return matches(claim->second) || std::any_of(list.begin(), list.end(), matches);
}

ParsedToken parse_jwt_payload(const std::string& json, const std::string& audience) {
  const auto payload = parse_json_object(json);
  if (!payload || (!audience.empty() && !names_audience(*payload, audience))) return {};
  const JsonValue* const user = typed_field(*payload, "username", JsonValue::kStringValue);
  const auto revision = integer_field(*payload, "revision");
  const auto tag = static_cast<std::uint32_t>(integer_field(*payload, "pwtag").value_or(0));
  const auto expires = time_field(*payload, "exp");
  std::optional<TokenTime> not_before = TokenTime::min();
  if (payload->fields().contains("nbf")) not_before = time_field(*payload, "nbf");
  if (user == nullptr || user->string_value().empty() || !revision || !expires || !not_before)
    return {};
  return {{CheckedToken::Outcome::valid, {user->string_value(), *revision, tag}},
          *not_before,
          *expires};
}

/// Returns the claim "jti" and a comma if the method's signatures are random. Otherwise, two logins
/// of a user within one second would get different tokens with the same signed part, and the
/// TokenTable could hold only one of them.
Result<std::string> maybe_token_id(const JwtMethod& method) {
  if (method.family != JwtMethod::Family::ecdsa && method.family != JwtMethod::Family::rsa_pss)
    return std::string();
  const auto id = random_bytes(kJwtIdBytes);
  if (!id) return id.error();
  return R"("jti":")" + to_base64url(*id) + R"(",)";
}

}  // namespace

Result<std::string> make_jwt(const Claims& claims,
                             const JwtKey& key,
                             TokenTime expires,
                             const std::string& audience) {
  const auto id = maybe_token_id(key.method());
  if (!id) return id.error();
  google::protobuf::StringValue user;
  user.set_value(claims.user);
  std::string quoted_user;
  const bool is_quoted = google::protobuf::util::MessageToJsonString(user, &quoted_user).ok();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(expires.time_since_epoch());
  const std::string tag =
      claims.password_tag == 0 ? "" : R"("pwtag":)" + std::to_string(claims.password_tag) + ",";
  const std::string aud = audience.empty() ? "" : R"("aud":")" + audience + R"(",)";
  const std::string payload = "{" + aud + R"("exp":)" + std::to_string(seconds.count()) + "," +
                              *id + tag + R"("revision":)" + std::to_string(claims.revision) +
                              R"(,"username":)" + quoted_user + "}";
  // Protobuf drops or replaces bytes that are not UTF-8, which could yield another user's name.
  if (!is_quoted || parse_jwt_payload(payload, audience).checked.claims != claims)
    return Error(Errc::invalid_argument,
                 "auth: a JWT needs a user name in UTF-8 and an auth revision below 2^53");

  const std::string header = R"({"alg":")" + std::string(key.method().name) + R"(","typ":"JWT"})";
  const std::string signed_part = to_base64url(header) + "." + to_base64url(payload);
  const auto signature = key.sign(signed_part);
  if (!signature) return signature.error();
  return signed_part + "." + to_base64url(*signature);
}

ParsedToken parse_jwt(const TokenParts& token, const JwtKey& key, const std::string& audience) {
  const std::size_t dot = token.signed_part.find('.');
  if (dot == std::string_view::npos) return {};
  const auto header = from_base64url(token.signed_part.substr(0, dot));
  const auto payload = from_base64url(token.signed_part.substr(dot + 1));
  const auto signature = from_base64url(token.signature);
  if (!header || !payload || !signature) return {};
  if (!key.verify(token.signed_part, *signature)) return {{CheckedToken::Outcome::bad_signature}};
  if (!is_acceptable_header(*header, key.method())) return {};
  return parse_jwt_payload(*payload, audience);
}

}  // namespace kvstore::auth
