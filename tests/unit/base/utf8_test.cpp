#include "base/utf8.hpp"

#include <string>

#include <catch2/catch.hpp>

using raftkit::base::find_invalid_utf8;
using raftkit::base::first_character;
using raftkit::base::take_character;
using raftkit::base::valid_utf8;

TEST_CASE("A character of each length is read", "[base]") {
  std::string_view text = "\x7f\u07ff\uffff\U0010ffff";
  CHECK(find_invalid_utf8(text) == std::string::npos);

  for (const char32_t character : {U'\x7f', U'\u07ff', U'\uffff', U'\U0010ffff'})
    CHECK(first_character(take_character(text)) == character);
}

TEST_CASE("Surrogates, overlong forms, large numbers and cut characters are no UTF-8", "[base]") {
  for (const char* text : {"a\xed\xa0\x80", "a\xe0\x80\x80", "a\xf4\x90\x80\x80", "a\xe2\x82"})
    CHECK(find_invalid_utf8(text) == 1);
}

TEST_CASE("A byte that is part of no character stands alone", "[base]") {
  std::string_view text = "\xe9\u00e9l";
  CHECK(valid_utf8(text) == "\ufffd\u00e9l");

  CHECK(take_character(text) == "\xe9");
  CHECK(take_character(text) == "\u00e9");
  CHECK(take_character(text) == "l");
  CHECK(text.empty());
}
