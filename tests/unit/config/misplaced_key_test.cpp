#include <string>

#include <catch2/catch.hpp>

#include "unit/config/config_file.hpp"
#include "unit/config/member.hpp"

namespace raftkit::config::test::misplaced_key_test {

namespace {

/// What the warning about the one unknown key of the file says in parentheses.
std::string advice_on(const std::string& content) {
  PortTls clients;
  Member member;
  add_port_tls(member.table, PortUse::clients, clients);
  const TemporaryFile file(content);
  for (const Notice& notice : member.run({"--config-file=" + file.path()}).notices) {
    const std::size_t begin = notice.text.find('(');
    if (notice.text.starts_with("unrecognized key") && begin != std::string::npos)
      return notice.text.substr(begin + 1, notice.text.size() - begin - 2);
  }
  return "none";
}

}  // namespace

TEST_CASE("A key in the wrong place of the file is shown its place", "[config]") {
  CHECK(advice_on("client-cert-auth: true") ==
        "write client-cert-auth below client-transport-security");
  CHECK(advice_on("peer-cert-file: a") == "write cert-file below peer-transport-security");
  CHECK(advice_on("peer-transport-security:\n  peer-key-file: a") ==
        "write key-file below peer-transport-security");
  CHECK(advice_on("crl-file: a") ==
        "write crl-file below peer-transport-security or client-transport-security");
  CHECK(advice_on("client-transport-security:\n  cipher-suites: [a]") ==
        "write cipher-suites at the top level");
  CHECK(advice_on("client-transport-security:\nname: a") ==
        "this key must be a map: indent its keys below it");
  CHECK(advice_on("config-file: a") == "--config-file cannot be set in a file");
}

TEST_CASE("A misspelt key is shown a key that works where it stands, or the place for it",
          "[config]") {
  CHECK(advice_on("client-transport-securty:\n  cert-file: a") ==
        "did you mean client-transport-security?");
  CHECK(advice_on("peer-transport-security:\n  cert_file: a") == "did you mean cert-file?");
  CHECK(advice_on("cert_file: a") ==
        "did you mean cert-file? Then write cert-file below client-transport-security");
  CHECK(advice_on("quite-another-thing: a") == "none");
}

}  // namespace raftkit::config::test::misplaced_key_test
