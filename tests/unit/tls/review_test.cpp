// What a reload does to the connections that are open.
#include "support/certificates.hpp"
#include "tls/channel.hpp"
#include "unit/tls/meeting.hpp"

namespace raftkit::tls::review_test {

using namespace std::chrono_literals;
using test::certificate_text;

TEST_CASE("A new bundle ends a connection if it lacks its CA, and never for a date", "[tls]") {
  test::Pki pki;
  const test::Issued ca = pki.make_ca("CN=ca");
  const test::Issued middle = pki.make_ca("CN=middle", {}, &ca);
  const test::Issued expired = pki.make_ca("CN=ca", {.from = -9h, .until = -1h, .key = ca.key});
  const test::Issued namesake = pki.make_ca("CN=ca");
  const test::Issued* next =
      std::array{&ca, &middle, &expired, &namesake}.at(GENERATE(0U, 1U, 2U, 3U));
  const Meeting meeting;
  TlsOptions port = meeting.own("port");
  port.trusted_ca_file = pki.save(certificate_text(ca));
  TlsOptions caller = pki.showing(pki.make({}, &middle), certificate_text(middle));
  caller.trusts_any_server = true;
  const auto tls = Meeting::open(port);
  port.trusted_ca_file = pki.save(certificate_text(*next));
  boost::asio::io_context io;
  boost::asio::ip::tcp::acceptor acceptor(io, {boost::asio::ip::address_v4::loopback(), 0});
  Channel::Socket socket(io);
  socket.connect(acceptor.local_endpoint());
  const auto accepted = tls->accepted(acceptor.accept());
  const auto opened = Meeting::open(caller)->opened(std::move(socket), "127.0.0.1");
  for (const auto& each : {accepted, opened})
    each->async_handshake([](const Result<void>& done) { CHECK(done); });
  io.run();

  accepted->review(read_credentials(port).value()->rules);

  boost::system::error_code outcome;
  accepted->async_write({boost::asio::buffer("a")}, [&](auto failed, auto) { outcome = failed; });
  io.restart();
  io.run();
  CHECK(outcome.failed() == (next == &namesake));
}

}  // namespace raftkit::tls::review_test
