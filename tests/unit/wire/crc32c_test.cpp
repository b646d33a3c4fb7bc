#include "wire/crc32c.hpp"

#include <string>
#include <string_view>

#include <catch2/catch.hpp>

namespace {

std::uint32_t crc(std::string_view text, std::uint32_t seed = 0) {
  return raftkit::wire::crc32c(std::as_bytes(std::span(text)), seed);
}

}  // namespace

TEST_CASE("CRC-32C has the check value of its specification", "[wire]") {
  CHECK(crc("123456789") == 0xE3069283);
}

TEST_CASE("CRC-32C matches the iSCSI examples of RFC 3720", "[wire]") {
  CHECK(crc(std::string(32, '\x00')) == 0x8A9136AA);
  CHECK(crc(std::string(32, '\xff')) == 0x62A8AB43);
}

TEST_CASE("CRC-32C of nothing is zero", "[wire]") {
  CHECK(crc("") == 0);
}

TEST_CASE("CRC-32C can be continued", "[wire]") {
  CHECK(crc("6789", crc("12345")) == crc("123456789"));
}

TEST_CASE("CRC-32C by table equals that of the CPU at each length and alignment", "[wire]") {
  std::string text;
  for (int i = 0; i < 80; ++i)
    text += static_cast<char>(i * 37 + 11);
  const std::uint32_t seed = GENERATE(0U, 1U, 0xE3069283U);

  for (std::size_t begin = 0; begin < 9; ++begin) {
    for (std::size_t size = 0; begin + size <= text.size(); ++size) {
      const std::string_view part = std::string_view(text).substr(begin, size);
      REQUIRE(raftkit::wire::crc32c_by_table(std::as_bytes(std::span(part)), seed) ==
              crc(part, seed));
    }
  }
}

TEST_CASE("CRC-32C by table equals that of the CPU for long inputs", "[wire]") {
  std::string text;
  for (std::uint32_t state = 1; text.size() < 200'000; state = state * 1'664'525 + 1'013'904'223)
    text += static_cast<char>(state >> 24U);
  const std::uint32_t seed = GENERATE(0U, 0xE3069283U);
  const auto agree = [&](std::string_view part) {
    return raftkit::wire::crc32c_by_table(std::as_bytes(std::span(part)), seed) == crc(part, seed);
  };

  for (std::size_t size = 0; size <= 4200; ++size) {
    CAPTURE(size);
    REQUIRE(agree(std::string_view(text).substr(size % 11, size)));
  }
  CHECK(agree(text));
}

TEST_CASE("What bytes make of a difference between seeds depends on their number alone", "[wire]") {
  const std::size_t size = GENERATE(0U, 1U, 2U, 3U, 511U, 4096U, 1'000'003U);
  const std::uint32_t left = GENERATE(0U, 1U, 0x80000000U, 0xE3069283U);
  const std::uint32_t right = 0x12345678;

  for (const std::string& text : {std::string(size, '\0'), std::string(size, 'x')})
    CHECK((crc(text, left) ^ crc(text, right)) == raftkit::wire::crc32c_shift(left ^ right, size));
}
