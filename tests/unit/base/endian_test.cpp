#include "raftkit/detail/endian.hpp"

#include <cstdint>
#include <string>

#include <catch2/catch.hpp>

TEST_CASE("A number is written in its own width, in either byte order", "[base]") {
  std::string bytes = "......";
  raftkit::store_big_endian(bytes, std::uint32_t{0x010203f4});
  raftkit::append_little_endian(bytes, std::uint16_t{0x05f6});

  CHECK(bytes == "\x01\x02\x03\xf4..\xf6\x05");
  CHECK(raftkit::big_endian(std::uint64_t{0x0102}) == std::string("\0\0\0\0\0\0\x01\x02", 8));
}

TEST_CASE("A number is read at any offset, in either byte order", "[base]") {
  const std::string bytes = "\x01\x02\x03\xf4\x05";

  CHECK(raftkit::load_big_endian<std::uint32_t>(bytes, 1) == 0x0203f405);
  CHECK(raftkit::load_little_endian<std::uint32_t>(bytes) == 0xf4030201);
}
