#include <cstdint>
#include <string>

#include <catch2/catch.hpp>

#include "raftkit/detail/text.hpp"

TEST_CASE("Percent decoding replaces each escape once", "[base]") {
  CHECK(raftkit::percent_decoded("").value().empty());
  CHECK(raftkit::percent_decoded("/%6dem%2Fa+b%2541").value() == "/mem/a+b%41");
  CHECK(raftkit::percent_decoded("%00%ff").value() == std::string("\0\xff", 2));
}

TEST_CASE("Percent decoding refuses a broken escape", "[base]") {
  for (const char* text : {"%", "a%4", "%4g", "%-1", "%+1", "% 1", "%%41"})
    CHECK_FALSE(raftkit::percent_decoded(text).has_value());
}

TEST_CASE("A number is parsed only if it is the whole text, and fits", "[base]") {
  CHECK(raftkit::parse_number<std::uint8_t>("255") == 255);
  CHECK(raftkit::parse_number<std::uint8_t>("fF", 16) == 255);
  CHECK(raftkit::parse_number<int>("-7") == -7);
  CHECK(raftkit::parse_number<double>("1.5e3") == 1500.0);
  for (const char* text : {"", "256", "-1", "+1", " 1", "1 ", "0x1", "1.0"})
    CHECK_FALSE(raftkit::parse_number<std::uint8_t>(text).has_value());
}
