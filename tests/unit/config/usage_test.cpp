#include <string>

#include <catch2/catch.hpp>

#include "raftkit/config_member.hpp"
#include "raftkit/config_table.hpp"

#include "unit/config/server_options.hpp"

using raftkit::config::usage_text;
using raftkit::config::test::ServerOptions;

TEST_CASE("Help refers to a page for operators only if the program has one", "[config]") {
  const auto help = [](const std::string& page) {
    raftkit::config::MemberOptions options;
    raftkit::config::OptionTable table({.name = "p", .version_text = "", .operations_page = page});
    add_member_options(table, options);
    return table.find("force-new-cluster")->option.help;
  };

  CHECK(help("").ends_with("and then needs a start without it."));
  CHECK(help("runbook.md").ends_with("a start without it. See runbook.md."));
}

TEST_CASE("Usage names every way to call the program", "[config]") {
  const std::string usage = usage_text({"server", ""});

  CHECK(usage.starts_with("Usage:\n\n  server [flags]\n"));
  CHECK(usage.find("\n  server --version\n") != std::string::npos);
  CHECK(usage.find("\n  server -h | --help\n") != std::string::npos);
  CHECK(usage.find("\n  server --config-file FILE\n") != std::string::npos);
}

TEST_CASE("Help lists the options by group, each with its default", "[config]") {
  const ServerOptions server;

  CHECK(help_text(server.table) == R"(
Member:
  --config-file ''
    A file.
  --name 'default'
    Its name.
  --election-timeout '1000'
    Patience. Unit: ms. Must be from 1 to 50000.
  --listen-peer-urls 'http://localhost:2380'
    Where to listen.

Clustering:
  --pre-vote 'true'
    Ask first.
  --initial-cluster-state 'new'
    New | old. Must be "new" or "existing". Applies only at the first start.
  --keep-alive '5s'
    How often.

Logging:
  --log-outputs 'default'
    Where to.

Security:
  --cert-file ''
    Certificate.
)");
}

TEST_CASE("Markdown has a table for each group and a line for each option", "[config]") {
  const ServerOptions server;
  const std::string markdown = markdown_text(server.table);

  CHECK(
      markdown.starts_with("### Member\n\n"
                           "| Flag | Default | Meaning |\n"
                           "|---|---|---|\n"
                           "| `--config-file` | – | A file. |\n"));
  CHECK_THAT(markdown,
             Catch::Contains("| `--election-timeout` | `1000` | Patience. Unit: ms. Must be from 1 "
                             "to 50000. |\n"));
  CHECK_THAT(
      markdown,
      Catch::Contains("| `--initial-cluster-state` | `new` | New \\| old. Must be \"new\" or "
                      "\"existing\". Applies only at the first start. |\n"));
  CHECK_THAT(markdown, Catch::Contains("\n\n### Security\n\n"));
  CHECK_THAT(markdown,
             Catch::Contains("\n\nIn a configuration file, `client-transport-security` is a map "
                             "with the keys `cert-file`.\n"));
}

TEST_CASE("The manual has each option with its variable, ready for troff", "[config]") {
  const ServerOptions server;
  const std::string manual = manual_text(server.table);

  CHECK_THAT(manual,
             Catch::StartsWith(".SS Member\n.TP\n.BR \\-\\-config\\-file , \" ETCD_CONFIG_FILE\"\n"
                               "A file.\n.TP\n"));
  CHECK_THAT(manual,
             Catch::Contains("\nPatience. Unit: ms. Must be from 1 to 50000.\nDefault: 1000\n"));
}

TEST_CASE("A text that troff would take for a request stays a text", "[config]") {
  bool given = false;
  raftkit::config::OptionTable table({"p", ""});
  table.add({.name = "a", .group = "G", .help = ".a \\n"}, raftkit::config::bind(given));
  CHECK_THAT(manual_text(table), Catch::Contains("\n\\&.a \\en\n"));
}

TEST_CASE("A program can say which groups come first", "[config]") {
  bool one = false;
  raftkit::config::OptionTable table(
      {.name = "p", .version_text = "", .groups = {"Empty", "Second"}});
  table.add({"a", "First", "A."}, raftkit::config::bind(one));
  table.add({"b", "Second", "B."}, raftkit::config::bind(one));
  CHECK(help_text(table) == "\nSecond:\n  --b 'false'\n    B.\n\nFirst:\n  --a 'false'\n    A.\n");
}

TEST_CASE("An option without effect is named in --help, and nowhere else", "[config]") {
  bool given = false;
  raftkit::config::OptionTable table({"p", ""});
  table.add({.name = "a",
             .group = "G",
             .help = "Changes nothing.",
             .scope = raftkit::config::OptionScope::never},
            raftkit::config::bind(given));
  CHECK(markdown_text(table).empty());
  CHECK(help_text(table) ==
        "\nIgnored:\n  p accepts these options for compatibility, but they have no effect.\n\n  "
        "--a\n");
  CHECK_THAT(sample_file(table), !Catch::Contains("#a:") && !Catch::Contains("--- G"));
  CHECK(manual_text(table).empty());
  CHECK_THAT(bash_completion(table), !Catch::Contains("--a"));
}

TEST_CASE("Help lists ignored and refused options last, sorted by name", "[config]") {
  constexpr auto never = raftkit::config::OptionScope::never;
  bool given = false;
  raftkit::config::OptionTable table({"p", ""});
  table.add({.name = "r", .group = "Old", .help = "R.", .scope = never, .is_refused = true},
            raftkit::config::bind(given));
  table.add({.name = "z", .group = "G", .help = "Z.", .scope = never},
            raftkit::config::bind(given));
  table.add({.name = "used", .group = "G", .help = "Used."}, raftkit::config::bind(given));
  table.add({.name = "a", .group = "Old", .help = "A.", .scope = never},
            raftkit::config::bind(given));

  CHECK(help_text(table) == R"(
G:
  --used 'false'
    Used.

Ignored:
  p accepts these options for compatibility, but they have no effect.

  --a --z

Not supported:
  p does not have these features, and refuses to start if one is enabled.

  --r
)");
}

TEST_CASE("Help wraps a description between words at 80 columns", "[config]") {
  const std::string fits = std::string(74, 'a') + " b";
  const std::string too_long(90, 'd');
  bool given = false;
  raftkit::config::OptionTable table({"p", ""});
  table.add({"a", "G", fits + " c " + too_long}, raftkit::config::bind(given));

  CHECK(help_text(table) == "\nG:\n  --a 'false'\n    " + fits + "\n    c\n    " + too_long + "\n");
}

TEST_CASE("Markdown leaves out names that etcd had for a while", "[config]") {
  bool given = false;
  raftkit::config::OptionTable table({"p", ""});
  for (const std::string name : {"a", "experimental-a", "experimental-b"})
    table.add({.name = name, .group = "G", .help = "A."}, raftkit::config::bind(given));
  CHECK_THAT(markdown_text(table),
             Catch::Contains("`--a`") && Catch::Contains("`--experimental-b`") &&
                 !Catch::Contains("`--experimental-a`"));
}

TEST_CASE("An option without a key cannot stand in a file", "[config]") {
  bool given = false;
  raftkit::config::OptionTable table({"p", ""});
  table.add({.name = "a",
             .group = "G",
             .help = "A.",
             .file_key = std::string(raftkit::config::kNoFileKey)},
            raftkit::config::bind(given));
  CHECK_THAT(markdown_text(table),
             Catch::Contains("| `--a` | `false` | A. Cannot be set in a configuration file. |"));
  CHECK(sample_file(table).find("#a:") == std::string::npos);
}

TEST_CASE("Help does not change with the values in force", "[config]") {
  ServerOptions server;
  const std::string before = help_text(server.table);

  REQUIRE(server.table.find("name")->value->set("other"));

  CHECK(help_text(server.table) == before);
}
