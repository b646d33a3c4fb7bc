#include <string_view>

#include <catch2/catch.hpp>

#include "raftkit/config_url.hpp"

#include "base/text/text.hpp"

using raftkit::config::is_ip_literal;
using raftkit::config::parse_ip_address;

TEST_CASE("Only plain addresses are IP literals", "[config]") {
  CHECK(is_ip_literal("10.0.0.1"));
  CHECK(is_ip_literal("::"));
  CHECK(is_ip_literal("::ffff:10.0.0.1"));
  CHECK(is_ip_literal("0:0:0:0:0:0:0:1"));
  CHECK_FALSE(is_ip_literal("localhost"));
  CHECK_FALSE(is_ip_literal("10.0.0.01"));
  CHECK_FALSE(is_ip_literal("fe80::1%eth0"));
  CHECK_FALSE(is_ip_literal("[::1]"));
  CHECK_FALSE(is_ip_literal("1:2:3:4::5:6:7:8"));
  CHECK_FALSE(is_ip_literal(""));
  CHECK_FALSE(is_ip_literal("10.1"));
  CHECK_FALSE(is_ip_literal(std::string_view("10.0.0.1\0x", 10)));
}

TEST_CASE("The spellings of one IP address give the same bytes", "[config]") {
  CHECK(parse_ip_address("10.0.0.1").value() == parse_ip_address("::FFFF:a00:1").value());
  CHECK(parse_ip_address("::1").value() == parse_ip_address("0:0:0:0:0:0:0:1").value());
  CHECK(parse_ip_address("0.0.0.0").value() != parse_ip_address("::").value());
}
