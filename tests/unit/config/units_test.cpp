// Numbers as people type them: with a unit, or with a leading zero.
#include <algorithm>

#include <catch2/catch.hpp>

#include "raftkit/config_member.hpp"

#include "unit/config/config_file.hpp"

namespace raftkit::config::test::units {

/// Returns the value that the option gets, with a "!" after a warning, or else "refused".
std::string read(const std::string& unit, const std::string& text, int source) {
  std::uint64_t number = 0;
  OptionTable table({.name = "program", .version_text = "1\n"});
  MemberOptions member;
  add_member_options(table, member);
  table.add({.name = "amount", .group = "Own", .help = "An amount.", .unit = unit}, bind(number));
  const TemporaryFile file("amount: " + text + "\n");
  const std::vector<std::vector<std::string>> arguments = {
      {"--amount=" + text}, {"--config-file=" + file.path()}, {}};
  const auto outcome = parse(table,
                             arguments.at(static_cast<std::size_t>(source)),
                             source == 2 ? Environment{{"ETCD_AMOUNT", text}} : Environment());
  const auto* run = std::get_if<Run>(&outcome);
  if (run == nullptr) return "refused";
  return std::to_string(number) +
         (std::ranges::count(run->notices, "octal_number", &Notice::event) > 0 ? "!" : "");
}

TEST_CASE("A number may have its unit, and a leading zero that changes it causes a warning") {
  const int source = GENERATE(0, 1, 2);
  const auto [unit, text, expected] = GENERATE(table<std::string, std::string, std::string>({
      {"ms", "2s", "2000"},
      {"ms", "250", "250"},
      {"ms", "1500us", "refused"},
      {"ms", "-1s", "refused"},
      {"s", "5m", "300"},
      {"%", "80%", "80"},
      {"%", "80s", "refused"},
      {"", "80%", "refused"},
      {"", "010", "8!"},
      {"", "07", "7"},
      {"", "0x10", "16"},
      {"", "100", "100"},
  }));
  CAPTURE(source, unit, text);

  CHECK(read(unit, text, source) == expected);
}

}  // namespace raftkit::config::test::units
