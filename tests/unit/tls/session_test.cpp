// What two sessions say to each other, without sockets.
#include "tls/session.hpp"

#include <algorithm>
#include <array>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/error.hpp>
#include <catch2/catch.hpp>

#include "raftkit/stream.hpp"

#include "support/certificates.hpp"
#include "tls/credentials.hpp"

namespace raftkit::tls::session_test {

namespace {

void pass(Session& from, Session& to) {
  if (to.has_input()) return;
  const auto room = to.input_room();
  REQUIRE(from.output().size() <= room.size());
  std::copy(from.output().begin(), from.output().end(), room.begin());
  to.on_received(from.output().size());
  from.output().clear();
}

struct Sessions {
  /// Returns what the client makes of the handshake.
  std::string shake_hands(const std::string& host = "a.example") {
    const auto serving = read_credentials(port).value();
    const auto calling = read_credentials(caller).value();
    server.emplace(*serving->port.native_handle(), serving->rules);
    client.emplace(*calling->calls.native_handle(), calling->rules, host);
    Session::Step step;
    for (int round = 0; round < 3; ++round) {
      step = client->shake_hands();
      pass(*client, *server);
      (void)server->shake_hands();
      pass(*server, *client);
    }
    return step.value().failed ? describe(step->failed) : "done";
  }

  test::Pki pki;
  TlsOptions port = pki.showing(pki.make({}));
  TlsOptions caller = port;
  std::optional<Session> server;
  std::optional<Session> client;
};

}  // namespace

TEST_CASE("A server that asks for TLS 1.3 refuses a client of TLS 1.2", "[tls]") {
  Sessions sessions;
  sessions.caller.max_version = TlsVersion::tls_1_2;
  REQUIRE(sessions.shake_hands() == "done");

  SECTION("by its version") {
    sessions.port.min_version = TlsVersion::tls_1_3;
  }
  SECTION("by its suites") {
    sessions.port.cipher_suites = {"TLS_AES_128_GCM_SHA256"};
  }

  CHECK(sessions.shake_hands() == "the other side sent a TLS alert: protocol version");
}

TEST_CASE("Only the cipher suites that were chosen are used", "[tls]") {
  Sessions sessions;
  const bool is_1_2 = GENERATE(true, false);
  const std::string suite =
      is_1_2 ? "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256" : "TLS_CHACHA20_POLY1305_SHA256";
  sessions.port.cipher_suites = {suite};
  if (is_1_2) sessions.port.max_version = TlsVersion::tls_1_2;

  REQUIRE(sessions.shake_hands() == "done");

  CHECK(SSL_CIPHER_standard_name(SSL_get_current_cipher(sessions.client->connection())) == suite);
}

TEST_CASE("A client gets nothing with which it could resume its session", "[tls]") {
  Sessions sessions;
  sessions.port.max_version = GENERATE(TlsVersion::tls_1_2, TlsVersion::tls_1_3);
  REQUIRE(sessions.shake_hands() == "done");

  CHECK_FALSE(sessions.client->peek());  // it would read tickets now

  CHECK(SSL_SESSION_is_resumable(SSL_get_session(sessions.client->connection())) == 0);
}

TEST_CASE("A client names the server without a final dot, and never by its address", "[tls]") {
  Sessions sessions;
  const auto name_sent = [&](const std::string& host) -> std::string {
    REQUIRE(sessions.shake_hands(host) == "done");
    const char* const name =
        SSL_get_servername(sessions.server->connection(), TLSEXT_NAMETYPE_host_name);
    return name == nullptr ? "none" : name;
  };

  CHECK(name_sent("a.example.") == "a.example");
  CHECK(name_sent("10.0.0.1") == "none");
}

TEST_CASE("A server names its CAs to a client, and the reason for a refusal", "[tls]") {
  Sessions sessions;
  const auto ca = sessions.pki.make_ca("CN=ca");
  const auto revoked = sessions.pki.make({}, &ca);
  sessions.port.trusted_ca_file = sessions.pki.save(test::certificate_text(ca));
  sessions.port.crl_file = sessions.pki.save(test::crl_text(ca, revoked, test::Encoding::pem));
  sessions.port.max_version = TlsVersion::tls_1_2;
  sessions.caller = sessions.pki.showing(revoked);

  CHECK(sessions.shake_hands() == "the other side sent a TLS alert: certificate revoked");
  CHECK(sk_X509_NAME_num(SSL_get0_peer_CA_list(sessions.client->connection())) == 1);
}

TEST_CASE("A failure stays, and nothing is sent after its alert", "[tls]") {
  Sessions sessions;
  REQUIRE(sessions.shake_hands() == "done");
  const std::array<std::byte, 3> bytes{};
  REQUIRE_FALSE(sessions.client->write(bytes));
  sessions.client->output().back() ^= std::byte{1};
  pass(*sessions.client, *sessions.server);

  const auto failed = sessions.server->peek().value().failed;
  sessions.server->output().clear();
  sessions.server->end();

  CHECK(failed);
  CHECK(sessions.server->write(bytes) == failed);
  CHECK(sessions.server->output().empty());
}

TEST_CASE("Output that is not sent does not grow without a limit", "[tls]") {
  Sessions sessions;
  REQUIRE(sessions.shake_hands() == "done");
  const std::vector<std::byte> bytes(kWriteBytes);

  boost::system::error_code failed;
  for (int writes = 0; writes < 20 && !failed; ++writes)
    failed = sessions.server->write(bytes);

  CHECK(failed == boost::asio::error::no_buffer_space);
}

}  // namespace raftkit::tls::session_test
