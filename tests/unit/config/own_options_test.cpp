// A program's own options beside raftkit's: only raftkit's are guarded against likely mistakes.
#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include <catch2/catch.hpp>

#include "raftkit/config.hpp"

#include "unit/config/config_file.hpp"

namespace raftkit::config::own_options_test {

namespace {

using std::chrono::microseconds;

/// It adds one option before raftkit's, and the others after them.
struct Shop {
  Shop() {
    table.add_flag("banner", "Text for new clients.", config::bind(banner));
    add_member_options(table, member);
    add_witness_options(table, member);
    add_port_tls(table, PortUse::clients, client_tls);
    table.add_flag("linger", "Time for which orders are collected.", config::bind(linger));
    table.add_flag("backup-file", "It takes the place of raftkit's.", config::bind(backup_file));
    table.add_flag("feature-gates", "Whether features are gated.", config::bind(has_gates));
    table.add_flag("shelves", "Number of shelves.", config::bind(shelves));
  }

  [[nodiscard]] std::string outcome(const Environment& environment) const {
    const auto parsed = parse(table, {}, environment);
    const auto* stop = std::get_if<Stop>(&parsed);
    return stop == nullptr ? "accepted" : stop->reason;
  }
  [[nodiscard]] std::string outcome_of_file(const std::string& content) const {
    const test::TemporaryFile file(content);
    return outcome({{"SHOP_CONFIG_FILE", file.path()}});
  }

  MemberOptions member;
  PortTls client_tls;
  std::string banner = "Welcome";
  std::chrono::nanoseconds linger = microseconds(100);
  std::string backup_file;
  bool has_gates = false;
  std::uint32_t shelves = 1;
  OptionTable table{Program{.name = "shop", .version_text = "1\n", .environment_prefix = "SHOP_"}};
};

}  // namespace

TEST_CASE("A variable of a program's own option may have a number sign", "[config]") {
  const Shop shop;
  const std::string text = GENERATE("Ask for help in #support", "C# spoken", "a # b", "a\t#b");

  CHECK(shop.outcome({{"SHOP_BANNER", text}, {"SHOP_BACKUP_FILE", text}}) == "accepted");
  CHECK(shop.banner == text);
  CHECK(shop.backup_file == text);
}

TEST_CASE("Neither the log nor an error shows the text of a program's own option", "[config]") {
  Shop shop;
  std::string password;
  shop.table.add_flag("password", "Of the database.", config::bind_plain(password));
  class Lines final : public LogSink {
   public:
    [[nodiscard]] bool enabled(LogLevel /*level*/) const override { return true; }
    void write(const LogRecord& record) override {
      for (const LogField& field : record.fields)
        text += field.value + " ";
    }
    std::string text;
  } log;

  const auto run = std::get<Run>(
      parse(shop.table, {}, {{"SHOP_PASSWORD", "471147114711"}, {"SHOP_NAME", "north"}}));
  log_notices(log, run.notices);
  log_options(log, shop.table, run);

  CHECK_THAT(log.text, Catch::Contains("north"));
  for (const std::string& text : {log.text,
                                  shop.outcome({{"SHOP_PASSWORD", "471147114711 "}}),
                                  shop.outcome_of_file("password: 471147114711"),
                                  shop.outcome_of_file("password: '471147114711 '")}) {
    CHECK_THAT(text, Catch::Contains("password", Catch::CaseSensitive::No));
    CHECK_THAT(text, !Catch::Contains("471147114711"));
  }
}

TEST_CASE("A variable of raftkit's option may not have a comment", "[config]") {
  const Shop shop;
  const std::string variable =
      GENERATE("SHOP_NAME", "SHOP_LOG_LEVEL", "SHOP_INITIAL_WITNESSES", "SHOP_CERT_FILE");

  CHECK_THAT(shop.outcome({{variable, "a #b"}}), Catch::Contains("includes a comment"));
}

TEST_CASE("A program's options are guarded for as long as it asks for that", "[config]") {
  Shop shop;
  std::string street;
  std::string room;
  {
    const GuardedOptions guarded(shop.table);
    shop.table.add_flag("street", "Where the shop is.", config::bind(street));
  }
  shop.table.add_flag("room", "Where the stock is.", config::bind(room));

  CHECK_THAT(shop.outcome({{"SHOP_STREET", "a #1"}}), Catch::Contains("includes a comment"));
  CHECK(shop.outcome({{"SHOP_ROOM", "a #1"}}) == "accepted");
}

TEST_CASE("A program's own duration may be any number of nanoseconds", "[config]") {
  const Shop shop;

  CHECK(shop.outcome_of_file("linger: 200000\n") == "accepted");
  CHECK(shop.linger == microseconds(200));
}

TEST_CASE("The name of a program's own option does not change its type", "[config]") {
  const Shop shop;

  CHECK(shop.outcome_of_file("feature-gates: true\n") == "accepted");
  CHECK(shop.has_gates);
}

TEST_CASE("An empty text resets only raftkit's TLS version", "[config]") {
  std::string version = "any";
  OptionTable table({});
  table.add_flag("tls-min-version", "The program's own.", config::bind(version));
  const std::vector<std::string> arguments = {"--tls-min-version="};

  CHECK(std::holds_alternative<Run>(parse(table, arguments, {})));
  CHECK(version.empty());
  CHECK(std::holds_alternative<Run>(parse(Shop().table, arguments, {})));
}

TEST_CASE("A program's own option gives its own reason for a refusal", "[config]") {
  CHECK_THAT(Shop().outcome({{"SHOP_SHELVES", "12\""}}),
             Catch::EndsWith("must be a non-negative integer"));
}

TEST_CASE("A program's own text may not swallow the next option", "[config]") {
  const std::string content = GENERATE("banner: 'Welcome\nname: a\n", "banner: 'Hi\nname: a'\n");

  CHECK_THAT(Shop().outcome_of_file(content),
             Catch::EndsWith("line 1: the quote that opens here is not closed"));
}

}  // namespace raftkit::config::own_options_test
