#include "auth/credentials/token_format.hpp"

namespace kvstore::auth {

std::optional<TokenParts> split_token(std::string_view token) {
  if (token.size() > kMaxTokenBytes) return std::nullopt;
  // find() uses memchr, while rfind() would walk through a long signature byte by byte.
  std::size_t dot = std::string_view::npos;
  for (std::size_t at = token.find('.'); at != std::string_view::npos; at = token.find('.', at + 1))
    dot = at;
  if (dot == std::string_view::npos || dot == 0 || dot + 1 == token.size()) return std::nullopt;
  return TokenParts{token.substr(0, dot), token.substr(dot + 1)};
}

TokenTime expiry_after(TokenTime start, std::chrono::nanoseconds ttl) {
  const auto length = std::chrono::duration_cast<TokenTime::duration>(ttl);
  return start > TokenTime::max() - length ? TokenTime::max() : start + length;
}

}  // namespace kvstore::auth
