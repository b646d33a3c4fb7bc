#include <string>

#include <catch2/catch.hpp>

#include "unit/config/config_file.hpp"
#include "unit/config/member.hpp"

namespace raftkit::config::test::misplaced_key_test {

namespace {

/// Returns the refusal of the file, or else its warnings.
std::string said_about(const std::string& content,
                       std::vector<std::string> flags = {},
                       const Environment& environment = {}) {
  PortTls clients;
  Member member;
  add_port_tls(member.table, PortUse::clients, clients);
  const TemporaryFile file(content);
  flags.push_back("--config-file=" + file.path());
  const auto outcome = parse(member.table, flags, environment);
  if (const auto* stop = std::get_if<Stop>(&outcome)) return "refused: " + stop->reason;
  std::string warnings;
  for (const Notice& notice : std::get<Run>(outcome).notices)
    warnings += notice.text.starts_with("unrecognized key") ? notice.text : "";
  return warnings;
}

/// What the text about the one unknown key of the file says in parentheses.
std::string advice_on(const std::string& content) {
  const std::string text = said_about(content);
  const std::size_t begin = text.find('(');
  return begin == std::string::npos ? "none" : text.substr(begin + 1, text.rfind(')') - begin - 1);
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

TEST_CASE("A security setting that would be ignored is refused, and no other one", "[config]") {
  const auto refused = Catch::StartsWith("refused");
  for (const char* text : {"client-cert-auth: true",
                           "peer-transport-security:\n  ca-file: a",
                           "tls:\n  client-cert-auth: true",
                           "name: a\n---\npeer-transport-security:\n  auto-tls: true"})
    CHECK_THAT(said_about(text), refused && Catch::Contains("never ignored"));
  for (const char* text :
       {"client-cert-auth: false", "trusted-ca-file:", "nmae: a", "a: b\n---\nc: d"})
    CHECK_THAT(said_about(text), !refused);

  const Environment off = {{"ETCD_PEER_AUTO_TLS", "false"}};
  CHECK_THAT(said_about("name: a", {"--peer-auto-tls"}, off),
             refused && Catch::Contains("--peer-auto-tls"));
  CHECK_THAT(said_about("name: a", {"--name=b"}, off), !refused);
  CHECK_THAT(said_about("peer-transport-security: {auto-tls: true}", {"--peer-auto-tls"}),
             !refused);
  CHECK(stop_of({}, {{"ETCD_PEER_AUTO_TSL", "true"}}));
  CHECK_FALSE(stop_of({}, {{"ETCD_NMAE", "a"}}));
}

TEST_CASE("Peer TLS needs a CA of its own, or names", "[config]") {
  const auto starts = [](const std::string& flag) {
    return !stop_of({"--listen-peer-urls=https://127.0.0.1:2380",
                     "--peer-cert-file=a",
                     "--peer-key-file=b",
                     flag});
  };
  CHECK(starts("--peer-trusted-ca-file=c"));
  CHECK(starts("--peer-cert-allowed-cn=c"));
  CHECK_FALSE(starts("--peer-client-cert-auth"));
  CHECK(stop_of({"--peer-crl-file=a"}));
}

}  // namespace raftkit::config::test::misplaced_key_test
