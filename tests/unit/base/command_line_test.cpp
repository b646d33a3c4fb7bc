#include "base/command_line.hpp"

#include <catch2/catch.hpp>

namespace raftkit::command_line_test {

namespace {

using Words = std::vector<std::string>;

struct Tool {
  bool is_confirmed = false;
  std::string directory;

  Result<base::CommandLine> parse(const Words& words) {
    return base::parse_command_line(words,
                                    {base::flag_option("yes", is_confirmed, 'y'),
                                     base::text_option("dir", "a directory", directory, 'd')});
  }
};

}  // namespace

TEST_CASE("A tool takes a value as the next word or after an equals sign", "[base]") {
  const auto [words, value] = GENERATE(table<Words, std::string>({
      {{"--dir", "a=b"}, "a=b"},
      {{"--dir=a=b"}, "a=b"},
      {{"-d", "a"}, "a"},
      {{"-d=a"}, "a"},
      {{"--dir", "-1"}, "-1"},
      {{"-d", "--"}, "--"},
      {{"-d", "a", "--dir", "b"}, "b"},
  }));
  Tool tool;

  CHECK(tool.parse(words).value().operands.empty());
  CHECK(tool.directory == value);
}

TEST_CASE("A tool keeps the order of its operands, among which options may stand", "[base]") {
  Tool tool;

  const auto line = tool.parse({"a", "-y", "false", "-d", "b", "", "--", "--yes", "-1"}).value();

  CHECK(line.operands == Words{"a", "false", "", "--yes", "-1"});
  CHECK(line.options == Words{"--yes", "--dir"});
  CHECK(tool.is_confirmed);
  CHECK(tool.parse({}).value().operands.empty());
}

TEST_CASE("A tool's flag can be turned off again", "[base]") {
  Tool tool;

  CHECK(tool.parse({"--yes", GENERATE("--yes=false", "-y=0")}).has_value());
  CHECK_FALSE(tool.is_confirmed);
}

TEST_CASE("A tool names what is wrong with its command line", "[base]") {
  const auto [words, message] = GENERATE(table<Words, std::string>({
      {{"a", "--no=1"}, R"(there is no option "--no")"},
      {{"--ye"}, R"(there is no option "--ye")"},
      {{"-yd", "a"}, R"(there is no option "-yd")"},
      {{"-dir", "a"}, R"(there is no option "-dir")"},
      {{"-12"}, R"(there is no option "-12")"},
      {{"--dir"}, R"(--dir takes a directory, and not "")"},
      {{"-d", ""}, R"(-d takes a directory, and not "")"},
      {{"--dir=", "a"}, R"(--dir takes a directory, and not "")"},
      {{"--yes=no"}, R"(--yes takes true or false, and not "no")"},
  }));
  Tool tool;

  CHECK(tool.parse(words).error().message() == message);
  CHECK(tool.parse({"a"}).value().operands == Words{"a"});
}

}  // namespace raftkit::command_line_test
