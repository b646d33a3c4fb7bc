#include "auth/credentials/token_format.hpp"

namespace kvstore::auth {

std::optional<TokenParts> split_token(std::string_view token) {
  if (token.size() > kMaxTokenBytes) return std::nullopt;
  const std::size_t dot = token.rfind('.');
  if (dot == std::string_view::npos || dot == 0 || dot + 1 == token.size()) return std::nullopt;
  return TokenParts{token.substr(0, dot), token.substr(dot + 1)};
}

TokenTime expiry_after(TokenTime start, std::chrono::nanoseconds ttl) {
  const auto length = std::chrono::duration_cast<TokenTime::duration>(ttl);
  return start > TokenTime::max() - length ? TokenTime::max() : start + length;
}

}  // namespace kvstore::auth
