#include "encoding/base64.hpp"

#include <array>
#include <cstddef>
#include <cstdint>

namespace kvstore::encoding {

namespace {

constexpr std::uint8_t kNoSextet = 64;

constexpr auto kSextets = [] {
  constexpr std::string_view alphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::array<std::uint8_t, 256> sextets{};
  sextets.fill(kNoSextet);
  for (std::size_t value = 0; value < alphabet.size(); ++value)
    sextets[static_cast<unsigned char>(alphabet[value])] = static_cast<std::uint8_t>(value);
  sextets['-'] = sextets['+'];
  sextets['_'] = sextets['/'];
  return sextets;
}();

}  // namespace

std::optional<std::string> decode_base64(std::string_view text) {
  std::string bytes;
  bytes.reserve(text.size() / 4 * 3 + 2);
  std::uint32_t bits = 0;
  std::size_t sextets = 0;
  std::size_t padding = 0;
  for (const char character : text) {
    const std::uint8_t sextet = kSextets[static_cast<unsigned char>(character)];
    if (sextet != kNoSextet && padding == 0) {
      bits = (bits << 6) | sextet;
      // The second, third and fourth sextet of a group each complete a byte.
      if (const std::size_t place = sextets++ % 4; place > 0)
        bytes += static_cast<char>(bits >> (6 - 2 * place));
    } else if (character == '=') {
      ++padding;
    } else if (character != '\r' && character != '\n') {
      return std::nullopt;
    }
  }
  const std::size_t missing = (4 - sextets % 4) % 4;
  if (missing == 3 || (padding != 0 && padding != missing)) return std::nullopt;
  return bytes;
}

}  // namespace kvstore::encoding
