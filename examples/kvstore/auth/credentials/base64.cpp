#include "auth/credentials/base64.hpp"

#include <algorithm>
#include <cstddef>
#include <limits>

#include <openssl/evp.h>

#include "auth/credentials/openssl.hpp"

namespace kvstore::auth {

namespace {

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL appends a NUL byte.
  const int size =
      EVP_EncodeBlock(output_bytes(text), input_bytes(bytes), static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(size));
  return text;
}

}  // namespace

std::string to_base64url(std::string_view bytes) {
  std::string text = to_base64(bytes);
  std::erase(text, '=');
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  return text;
}

std::optional<std::string> from_base64url(std::string_view text) {
  if (text.find_first_of("+/=") != std::string_view::npos) return std::nullopt;
  std::string standard(text);
  std::replace(standard.begin(), standard.end(), '-', '+');
  std::replace(standard.begin(), standard.end(), '_', '/');
  standard.append((4 - text.size() % 4) % 4, '=');
  return from_base64(standard);
}

std::optional<std::string> from_base64(std::string_view text) {
  if (text.empty()) return std::string();
  if (text.size() % 4 != 0 || text.size() > std::numeric_limits<int>::max()) return std::nullopt;
  std::string bytes(text.size() / 4 * 3, '\0');
  if (EVP_DecodeBlock(output_bytes(bytes), input_bytes(text), static_cast<int>(text.size())) < 0)
    return std::nullopt;
  if (text.ends_with("=")) bytes.pop_back();
  if (text.ends_with("==")) bytes.pop_back();
  // OpenSSL tolerates white space, misplaced padding and unused bits that are not zero.
  if (to_base64(bytes) != text) return std::nullopt;
  return bytes;
}

}  // namespace kvstore::auth
