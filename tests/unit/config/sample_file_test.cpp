// The file that an operator begins with.
#include <regex>
#include <string>

#include <catch2/catch.hpp>

#include "unit/config/config_file.hpp"
#include "unit/config/server_options.hpp"

using raftkit::config::effective_options;
using raftkit::config::sample_file;
using raftkit::config::ValueSource;
using raftkit::config::test::run;
using raftkit::config::test::ServerOptions;

TEST_CASE("The sample sets nothing as it is", "[config]") {
  const ServerOptions server;
  const auto result = run(server, sample_file(server.table));
  CHECK(result.sources.size() == 1);  // the file
}

TEST_CASE("Without its signs the sample sets every option to its default", "[config]") {
  const ServerOptions defaults;
  // Comments have one blank behind the sign, nested keys two.
  const std::string text =
      std::regex_replace(sample_file(defaults.table), std::regex("(^|\n)#(  )?(?=[a-z])"), "$1$2");

  const ServerOptions server;
  const auto found = effective_options(server.table, run(server, text));

  const auto wanted = effective_options(defaults.table, {});
  REQUIRE(found.size() == wanted.size());
  for (std::size_t at = 1; at < found.size(); ++at) {  // behind --config-file
    CAPTURE(found[at].name);
    CHECK(found[at].value == wanted[at].value);
    CHECK(found[at].source == ValueSource::file);
  }
}

TEST_CASE("The sample says of each key what help says", "[config]") {
  const ServerOptions server;
  const std::string sample = sample_file(server.table);
  CHECK_THAT(sample,
             Catch::Contains("\n# Patience. Unit: ms. Must be from 1 to 50000.\n"
                             "#election-timeout: 1000\n"));
  CHECK_THAT(sample, Catch::Contains("\n# How often.\n#keep-alive: \"5s\"\n"));
  CHECK_THAT(
      sample,
      Catch::Contains("\n#client-transport-security:\n# Certificate.\n#  cert-file: \"\"\n"));
}
