#include "auth/credentials/base64.hpp"

#include <algorithm>
#include <cstddef>
#include <limits>

#include <openssl/evp.h>

#include "auth/credentials/openssl.hpp"
#include "encoding/base64.hpp"

namespace kvstore::auth {

namespace {

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL appends a NUL byte.
  const int size =
      EVP_EncodeBlock(output_bytes(text), input_bytes(bytes), static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(size));
  return text;
}

/// The decoder tolerates both alphabets, line breaks, missing padding and unused bits that are not
/// zero. A text is canonical only if `encode` gives it back.
std::optional<std::string> decode_canonical(std::string_view text,
                                            std::string (*encode)(std::string_view)) {
  if (text.size() > std::numeric_limits<int>::max() / 2) return std::nullopt;  // OpenSSL uses int.
  auto bytes = encoding::decode_base64(text);
  if (!bytes || encode(*bytes) != text) return std::nullopt;
  return bytes;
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
  return decode_canonical(text, to_base64url);
}

std::optional<std::string> from_base64(std::string_view text) {
  return decode_canonical(text, to_base64);
}

}  // namespace kvstore::auth
