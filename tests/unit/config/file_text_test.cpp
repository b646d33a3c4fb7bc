// Files as editors save them and people write them.
#include <string>

#include <catch2/catch.hpp>

#include "unit/config/config_file.hpp"

using raftkit::config::test::refusal_of;
using raftkit::config::test::run;
using raftkit::config::test::ServerOptions;

namespace {

constexpr const char* kLeftOpen = "the quote that opens here is not closed";

// UTF-16 in the order of Windows or the other one, with a mark.
std::string utf16(const std::u16string& text, bool is_little) {
  std::string bytes;
  for (const char16_t unit : u'\ufeff' + text) {
    const auto high = static_cast<char>(unit >> 8U);
    const auto low = static_cast<char>(unit & 0xffU);
    bytes += is_little ? low : high;
    bytes += is_little ? high : low;
  }
  return bytes;
}

}  // namespace

TEST_CASE("UTF-8 and UTF-16, with a mark, give the same", "[config]") {
  ServerOptions server;
  const std::u16string text = u"name: No\u00ebl \U0001F600\r\npre-vote: false\r\n";

  run(server, "\xEF\xBB\xBFname: No\u00ebl \U0001F600\r\npre-vote: false\r\n");
  CHECK(server.name == "No\u00ebl \U0001F600");
  run(server, utf16(text, true));
  CHECK(server.name == "No\u00ebl \U0001F600");
  run(server, utf16(text, false));
  CHECK(server.name == "No\u00ebl \U0001F600");
  CHECK_FALSE(server.pre_vote);
}

TEST_CASE("UTF-16 and UTF-32 are read in both byte orders, with or without a mark", "[config]") {
  const ServerOptions server;
  const unsigned width = GENERATE(2U, 4U);
  const bool is_little = GENERATE(true, false);
  const std::u32string mark = GENERATE(as<std::u32string>(), U"", U"\ufeff");
  std::string bytes;
  for (const char32_t unit : mark + U"# a comment\rname: \u010d\u20ac\r") {
    for (unsigned at = 0; at < width; ++at)
      bytes += static_cast<char>(unit >> (8 * (is_little ? at : width - 1 - at)));
  }

  run(server, bytes);

  CHECK(server.name == "\u010d\u20ac");
}

TEST_CASE("UTF-16 with half a character is refused", "[config]") {
  const std::u16string half(1, char16_t{0xd801});
  CHECK(
      refusal_of(utf16(u"pre-vote: true\nname: " + half + u"A\n", true)).starts_with("line 2 is"));
  CHECK(refusal_of(utf16(u"name: a" + half, true)).starts_with("line 1 is"));
}

TEST_CASE("The line ends of Windows and of old Macs end lines", "[config]") {
  ServerOptions server;

  run(server, "# a comment\rname: a\rpre-vote: false\r");
  CHECK(server.name == "a");
  run(server, "# a comment\r\nname: b\r\npre-vote: false\r\n");
  CHECK(server.name == "b");
}

TEST_CASE("A file that sets nothing is used, but not silently", "[config]") {
  const ServerOptions server;
  const std::string content = GENERATE("", "# name: a\n");

  const auto result = run(server, content);

  REQUIRE(result.notices.size() == 2);
  CHECK(result.notices.back().event == "config_file_empty");
}

TEST_CASE("A file in a code page is refused with the line", "[config]") {
  CHECK(refusal_of("pre-vote: true\nname: No\xebl\n") ==
        R"(line 2 is not UTF-8 ("\x{eb}"): save the file as UTF-8)");
  CHECK(refusal_of("# caf\xe9\nname: a\n").starts_with("line 1 is not UTF-8"));
}

TEST_CASE("A quote that is not closed is refused where it opens", "[config]") {
  const std::string quote = GENERATE("'", "\"");
  CHECK(refusal_of("name: " + quote + "a\nelection-timeout: 5000\npre-vote: false\n") ==
        std::string("line 1: ") + kLeftOpen);
  CHECK(refusal_of("pre-vote: true\nname: " + quote + "a\n") ==
        std::string("line 2: ") + kLeftOpen);
  CHECK(refusal_of("pre-vote: true\nname: " + quote + "a") == std::string("line 2: ") + kLeftOpen);
}

TEST_CASE("A quote that the next one closes is refused where it opens", "[config]") {
  CHECK(refusal_of("name: 'a\ncert-file: b'\n") == std::string("line 1: ") + kLeftOpen);
  CHECK(refusal_of("name: 'a\ninitial-cluster-state: 'new'\n") ==
        std::string("line 1: ") + kLeftOpen);
  CHECK(refusal_of("# \u00fc\nlog-outputs: ['stderr, x]\nname: 'a'\npre-vote: true\n") ==
        std::string("line 2: ") + kLeftOpen);
}

TEST_CASE("An open quote is found at any depth, and in UTF-16", "[config]") {
  const std::string in_line_2 = std::string("line 2: ") + kLeftOpen;
  CHECK(refusal_of("unknown:\n  key: 'a\n  other: b'\n") == in_line_2);
  CHECK(refusal_of("log-outputs:\n- 'a\nname: b'\n") == in_line_2);
  CHECK(refusal_of("name: a\n'pre-vote: false\n") == in_line_2);
  CHECK(refusal_of("unknown: &itself [*itself]\nname: 'a\n") == in_line_2);
  CHECK(refusal_of(utf16(u"# \u00fc\r\nname: 'a\r\npre-vote: false\r\n", true)) == in_line_2);
}

TEST_CASE("An indented line of a quoted text may look like an option", "[config]") {
  const ServerOptions server;

  run(server, GENERATE("name: 'Shop.\n  Hours: 9 to 5'\n", "name:\n  'Shop.\n  Hours: 9 to 5'\n"));

  CHECK(server.name == "Shop. Hours: 9 to 5");
}

TEST_CASE("Quoted text may go over several lines and hold quotes", "[config]") {
  ServerOptions server;

  run(server, "listen-peer-urls: \"http://a:1,\nhttp://b:2,\n  http://c:3\"\nname: 'it''s'\n");
  CHECK(to_string(server.urls) == "http://a:1,http://b:2,http://c:3");
  CHECK(server.name == "it's");
  run(server, "name: \"a \\\"b\\\" c\"\n");
  CHECK(server.name == "a \"b\" c");
  run(server, "name: it's\nkeep-alive: 5000000 # it's a number\n");
  CHECK(server.name == "it's");
}

TEST_CASE("A dash that is no hyphen is named where it makes a text of a list", "[config]") {
  CHECK(refusal_of("log-outputs:\n  \u2013 stderr\n")
            .ends_with("not the string \"\u2013 stderr\" (it contains a non-ASCII dash, U+2013)"));
}

TEST_CASE("What is no YAML is refused with the line and what to write", "[config]") {
  CHECK(refusal_of("client-transport-security:\n\tcert-file: x\n") ==
        "line 2: the line is indented with a tab: YAML requires spaces");
  CHECK(refusal_of("pre-vote: true\nname:n1\nelection-timeout: 5\n") ==
        "line 2: a space is missing after \"name:\"");
  CHECK(refusal_of("name:\u00a0n1\npre-vote: true\n") ==
        "line 1: a space is missing after \"name:\" (it contains a no-break space, U+00A0)");
  CHECK(
      refusal_of("name:\u00a0n1 # a comment\npre-vote: true\n").starts_with("line 1: a space is"));
  CHECK(refusal_of("listen-peer-urls:\nhttp://h:1\npre-vote: true\n") ==
        "line 2: this URL is not part of the previous line: indent it with spaces");
  CHECK(refusal_of("# e.g.: 'a\nname:n1\npre-vote: true # or: 'b\n") ==
        "line 2: a space is missing after \"name:\"");
  CHECK(refusal_of("```yaml\nname: n1\n```\n")
            .starts_with("line 1: this line is a Markdown code fence"));
  CHECK(refusal_of("pre-vote: true\nname = n1\nelection-timeout: 5\n") ==
        "line 2: write \"name: value\", with a colon and a space");
}
