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

TEST_CASE("A key without effect stops the start if its check is not in force", "[config]") {
  const std::string clients = "client-transport-security:\n  trusted-ca-file: a\n";
  const std::string peers = "peer-transport-security:\n  trusted-ca-file: a\n";
  for (const std::string& text :
       {std::string("client-cert-auth: true"),
        std::string("peer-transport-security:\n  ca-file: a"),
        std::string("tls:\n  client-cert-auth: yes"),
        std::string("client-transport-securty: {trusted-ca-fiel: a}"),
        "name: a\n---\n" + peers,
        peers + "trusted-ca-file: a",
        clients + "peer-client-cert-auth: true",
        clients + "  trusted-ca-file:",
        clients + "  trusted-ca-file: b",
        clients + "  ca-file: b",
        peers + "client-trusted-ca-file: a",
        std::string("client-transport-security: {ca: a}"),
        std::string("peer-transport-security: {trusted-ca-file: &ca a}\ntrusted-ca-file: *ca"),
        std::string("x: &tls {trusted-ca-file: a}\nclient-transport-security: {<<: *tls}\n"
                    "client-transport-security: {trusted-ca-file: ''}"),
        clients + "  crl: a",
        clients + "  allowed-cn: [a]",
        peers + "  allowed_cns: [a]",
        peers + "  allowed-cn: [a]\n  allowed-cn: [a, b]",
        clients + "common: &unused {trusted-ca-file: b}"})
    CHECK_THAT(said_about(text), Catch::StartsWith("refused") && Catch::Contains("never ignored"));
  for (const std::string& text :
       {std::string("client-cert-auth: False"),
        std::string("trusted-ca-file:"),
        std::string("auto-tls: true\ndiscovery-cacert: a"),
        std::string("a: b\n---\nc: d"),
        std::string("x: &tls {trusted-ca-file: a}\npeer-transport-security: *tls"),
        clients + "client-cert-auth: true",
        clients + "  ca-file: a\n  cipher-suites: [a]",
        clients + "  trusted-ca-file: a",
        "client-transport-security: {trusted-ca-file: ''}\n" + clients,
        clients + "peer-transport-security: {<<: [{trusted-ca-file: a}], trusted-ca-file: b}",
        peers + "  peer-client-cert-auth: true",
        peers + "  allowed-cn: [a b]\n  cert-allowed-cn: a b",
        peers + "  allowed-cn: [a]\npeer-cert-allowed-cn: a, b"})
    CHECK_THAT(said_about(text), !Catch::StartsWith("refused"));
  CHECK(advice_on("peer-transport-security:\n  ca-file: a") ==
        "write trusted-ca-file below peer-transport-security");
}

TEST_CASE("So does a flag or a variable without effect", "[config]") {
  const auto refused = Catch::StartsWith("refused");
  const std::string peers = "peer-transport-security: {trusted-ca-file: a}";
  CHECK_THAT(said_about("name: a", {"--peer-client-cert-auth"}),
             refused && Catch::Contains("--peer-client-cert-auth"));
  CHECK_THAT(said_about(peers, {}, {{"ETCD_CA_FILE", "a"}}), refused);
  CHECK_THAT(
      said_about(peers, {"--peer-client-cert-auth", "--name=b"}, {{"ETCD_PEER_CA_FILE", "a"}}),
      !refused);

  CHECK_THAT(stop_of({}, {{"ETCD_PEER_CA_FILE", "a"}}).value().reason,
             Catch::Contains("set ETCD_PEER_TRUSTED_CA_FILE"));
  CHECK(stop_of({}, {{"ETCD_PEER_CLIENT_CERT_AUHT", "true"}}));
  CHECK_FALSE(stop_of({}, {{"ETCD_PEER_CA_FILE", "a"}, {"ETCD_PEER_TRUSTED_CA_FILE", "a"}}));
  // This program has no client port.
  CHECK_FALSE(stop_of({}, {{"ETCD_NMAE", "a"}, {"ETCD_TRUSTED_CA_FILE", "a"}}));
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
