// Two ends of an encrypted connection.
#include <chrono>
#include <deque>
#include <filesystem>
#include <optional>
#include <thread>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/bind_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <catch2/catch.hpp>
#include <openssl/err.h>

#include "raftkit/stream.hpp"

#include "support/heap.hpp"
#include "unit/tls/meeting.hpp"

namespace raftkit::tls::handshake_test {

namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

TlsOptions trusting(TlsOptions options, const TlsOptions& other) {
  options.trusted_ca_file = other.cert_file;
  options.trusts_any_server = false;
  return options;
}

/// What the port receives; shorter if the connection ends.
std::string read(Meeting& meeting, std::size_t size) {
  std::string received(size, ' ');
  std::size_t taken = 0;
  boost::asio::async_read(*meeting.accepted,
                          boost::asio::buffer(received),
                          [&](error_code, std::size_t count) { taken = count; });
  meeting.run();
  received.resize(taken);
  return received;
}

}  // namespace

TEST_CASE("Two sides that trust each other talk, in pieces of any size", "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one");
  const auto two = meeting.own("two");
  const auto outcome =
      meeting.shake_hands(*Meeting::open(trusting(one, two)), *Meeting::open(trusting(two, one)));
  CHECK_FALSE(outcome.port);
  CHECK_FALSE(outcome.caller);
  CHECK(meeting.accepted->is_certified_for("127.0.0.1"));
  CHECK_FALSE(meeting.accepted->is_certified_for("127.0.0.2"));

  const std::string large(100'000, 'x');
  const std::vector<boost::asio::const_buffer> pieces = {boost::asio::buffer("a", 1),
                                                         boost::asio::const_buffer(),
                                                         boost::asio::buffer("b", 1),
                                                         boost::asio::buffer(large),
                                                         boost::asio::buffer("c", 1)};
  boost::asio::async_write(*meeting.opened, pieces, [](error_code, std::size_t) {});
  CHECK(read(meeting, large.size() + 3) == "ab" + large + "c");
}

TEST_CASE("Large and small writes take turns, with pieces that end anywhere in a record", "[tls]") {
  Meeting meeting;
  meeting.connect(GENERATE(TlsVersion::tls_1_2, TlsVersion::tls_1_3));
  meeting.opened->lowest_layer().set_option(tcp::no_delay(true));
  std::string text;
  while (text.size() < 150'000)
    text += std::to_string(text.size());

  for (const std::size_t size : {5'000UL, 16'383UL, 16'384UL, 16'385UL, 40'000UL, 70'000UL}) {
    CAPTURE(size);
    std::vector<boost::asio::const_buffer> pieces;
    for (std::size_t at = 0; at < text.size(); at += size)
      pieces.emplace_back(boost::asio::buffer(boost::asio::buffer(text) + at, size));
    boost::asio::async_write(*meeting.opened, pieces, [](error_code, std::size_t) {});
    REQUIRE((read(meeting, text.size()) == text));
    for (std::size_t small = 1; small <= 10; ++small) {
      boost::asio::async_write(
          *meeting.opened, boost::asio::buffer(text, small), [](error_code, std::size_t) {});
      REQUIRE(read(meeting, small) == text.substr(0, small));
    }
  }
}

TEST_CASE("A connection that waits for input keeps no buffers, whatever it has carried", "[tls]") {
  constexpr std::size_t count = 20;
  const std::string text(GENERATE(100UL, 15'000UL, 100'000UL), 'x');
  char next = 0;
  Meeting meeting;
  const auto tls = Meeting::open(meeting.own("both"));
  meeting.shake_hands(*tls, *tls);
  std::deque<Stream> idle;

  const std::size_t growth = test::heap_growth([&] {
    for (std::size_t pair = 0; pair < count; ++pair) {
      meeting.shake_hands(*tls, *tls);
      for (int direction = 0; direction < 2; ++direction) {
        meeting.opened->lowest_layer().set_option(tcp::no_delay(true));
        boost::asio::async_write(
            *meeting.opened, boost::asio::buffer(text), [](error_code, std::size_t) {});
        REQUIRE((read(meeting, text.size()) == text));
        std::swap(meeting.opened, meeting.accepted);
      }
      idle.push_back(*std::move(meeting.opened));
      idle.push_back(*std::move(meeting.accepted));
    }
    for (Stream& stream : idle)
      stream.async_read_some(boost::asio::buffer(&next, 1), [](error_code, std::size_t) {});
  });

  // OpenSSL's state takes about 20 KiB, and a buffer for one record would add 16 KiB.
  CHECK(growth / idle.size() < 30'000);
}

TEST_CASE("Records that have arrived together are read together, up to a damaged one", "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one");
  meeting.shake_hands(*Meeting::open(one), *Meeting::open(trusting({}, one)));
  meeting.opened->lowest_layer().set_option(tcp::no_delay(true));
  for (const char* text : {"a", "b"}) {
    meeting.opened->async_write_some(boost::asio::buffer(text, 1), [](error_code, std::size_t) {});
    meeting.run();
  }
  boost::asio::write(meeting.opened->lowest_layer(), boost::asio::buffer("this is no record"));

  std::vector<std::string> seen;
  for (int reads = 0; reads < 2; ++reads) {
    std::string room(10, ' ');
    meeting.accepted->async_read_some(
        boost::asio::buffer(room), [&](error_code failed, std::size_t count) {
          seen.push_back(failed ? describe(failed) : room.substr(0, count));
        });
    meeting.run();
  }

  CHECK(seen == std::vector<std::string>{"ab", "the other side does not speak TLS"});
}

TEST_CASE("A certificate of an unknown authority is refused, and both sides say so", "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one");
  const auto stranger = meeting.own("stranger");
  const auto two = meeting.own("two");
  SECTION("that of the port") {
    const auto outcome =
        meeting.shake_hands(*Meeting::open(one), *Meeting::open(trusting(two, stranger)));
    CHECK(mentions(outcome.caller, "O=raftkit"));
    CHECK(mentions(outcome.port, "the other side sent a TLS alert"));
  }
  SECTION("that of the caller") {
    const auto outcome = meeting.shake_hands(*Meeting::open(trusting(one, stranger)),
                                             *Meeting::open(trusting(two, one)));
    CHECK(mentions(outcome.port, "is refused: "));
  }
}

TEST_CASE("Without authorities of its own, each side trusts those of the system", "[tls]") {
  Meeting meeting;
  auto one = meeting.own("one");
  one.trusts_any_server = false;
  one.client_cert_auth = true;
  const auto before = Meeting::open(one);
  // NOLINTBEGIN(concurrency-mt-unsafe): there is no other thread
  ::setenv("SSL_CERT_FILE", one.cert_file.c_str(), 1);
  const auto after = Meeting::open(one);
  const auto with_bundle = Meeting::open(trusting(one, meeting.own("two")));
  ::unsetenv("SSL_CERT_FILE");
  // NOLINTEND(concurrency-mt-unsafe)

  const auto outcome = meeting.shake_hands(*after, *after);
  CHECK_FALSE(outcome.port);
  CHECK_FALSE(outcome.caller);
  CHECK(mentions(meeting.shake_hands(*before, *after).port, "is refused: "));
  CHECK(mentions(meeting.shake_hands(*after, *before).caller, "is refused: "));
  CHECK(mentions(meeting.shake_hands(*with_bundle, *after).port, "is refused: "));
}

TEST_CASE("A certificate for another host is refused", "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one", {"127.0.0.2", "a.example"});
  const auto port = Meeting::open(one);
  const auto caller = Meeting::open(trusting({}, one));
  CHECK(mentions(meeting.shake_hands(*port, *caller).caller, "IP address mismatch"));
  CHECK(mentions(meeting.shake_hands(*port, *caller, "b.example").caller, "hostname mismatch"));
  CHECK_FALSE(meeting.shake_hands(*port, *caller, "a.example").caller);
}

TEST_CASE("Only names that are allowed get in", "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one");
  const auto two = meeting.own("two", {"b.example"});
  auto port = trusting(one, two);
  port.allowed_hostnames = {"a.example", "b.example"};
  const auto caller = Meeting::open(trusting(two, one));
  CHECK_FALSE(meeting.shake_hands(*Meeting::open(port), *caller).port);
  port.allowed_hostnames = {"a.example"};
  CHECK(mentions(meeting.shake_hands(*Meeting::open(port), *caller).port, "not among the allowed"));
  port.allowed_hostnames = {};
  port.allowed_cns = {"two"};
  CHECK(mentions(meeting.shake_hands(*Meeting::open(port), *caller).port, "not among the allowed"));
}

TEST_CASE("Where names are allowed, a caller without a certificate does not get in", "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one");
  auto port = one;
  port.allowed_hostnames = {"a.example"};
  const auto outcome = meeting.shake_hands(*Meeting::open(port), *Meeting::open(trusting({}, one)));
  CHECK(mentions(outcome.port, "did not return a certificate"));
}

TEST_CASE("A new certificate counts without a restart, and a bad one does not", "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one");
  const auto two = meeting.own("two");
  const auto port = Meeting::open(one);
  const auto knows_one = Meeting::open(trusting({}, one));
  const auto knows_two = Meeting::open(trusting({}, two));
  const auto soon = [] { std::this_thread::sleep_for(std::chrono::milliseconds(1100)); };
  CHECK_FALSE(meeting.shake_hands(*port, *knows_one).caller);
  // `knows_one` reads what it trusts from the same file, which must stay.
  std::filesystem::copy_file(one.cert_file, one.cert_file + ".old");
  const auto knows_old = [&] {
    auto options = trusting({}, one);
    options.trusted_ca_file += ".old";
    return Meeting::open(options);
  }();

  std::filesystem::copy_file(
      two.cert_file, one.cert_file, std::filesystem::copy_options::overwrite_existing);
  soon();  // the key is still that of the old one
  CHECK_FALSE(meeting.shake_hands(*port, *knows_old).caller);
  std::filesystem::copy_file(
      two.key_file, one.key_file, std::filesystem::copy_options::overwrite_existing);
  soon();
  CHECK_FALSE(meeting.shake_hands(*port, *knows_two).caller);
  CHECK(meeting.shake_hands(*port, *knows_old).caller);
}

TEST_CASE("Checks keep their executor busy until they are stopped, and only if there are files",
          "[tls]") {
  boost::asio::io_context io;
  const auto has_work = [&] {
    io.restart();
    io.poll();
    return !io.stopped();
  };
  const Meeting meeting;
  const auto without_files = Meeting::open({});
  const auto with_files = Meeting::open(meeting.own("one"));

  without_files->start_checks(io.get_executor());
  CHECK_FALSE(has_work());
  with_files->start_checks(io.get_executor());
  CHECK(has_work());
  with_files->stop_checks();
  CHECK_FALSE(has_work());
}

TEST_CASE("A pair that does not belong together is refused", "[tls]") {
  const Meeting meeting;
  auto options = meeting.own("one");
  options.key_file = meeting.own("two").key_file;
  const auto opened = Tls::open(options, null_log_sink());
  REQUIRE_FALSE(opened);
  CHECK(opened.error().message().find("is not the key of the certificate") != std::string::npos);
}

TEST_CASE("A caller that only watches notices the end, and loses nothing that comes", "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one");
  meeting.shake_hands(*Meeting::open(one), *Meeting::open(trusting({}, one)));
  int calls = 0;
  meeting.accepted->watch([&] { ++calls; });
  boost::asio::async_write(
      *meeting.opened, boost::asio::buffer("abc", 3), [](error_code, std::size_t) {});
  meeting.run();
  CHECK(calls == 1);
  CHECK_FALSE(meeting.accepted->has_ended());
  CHECK(read(meeting, 3) == "abc");
  meeting.accepted->watch([&] { ++calls; });
  meeting.opened->close();
  meeting.run();
  CHECK(calls == 2);
  CHECK(meeting.accepted->has_ended());
}

TEST_CASE("Both sides write more than the sockets hold, at the same time", "[tls]") {
  Meeting meeting;
  meeting.connect();
  std::string sent;
  while (sent.size() < 2'000'000)
    sent += std::to_string(sent.size());
  std::string answer(sent.size(), ' ');

  for (Stream* side : {&*meeting.opened, &*meeting.accepted}) {
    side->lowest_layer().set_option(tcp::socket::send_buffer_size(20'000));
    side->lowest_layer().set_option(tcp::no_delay(true));
    boost::asio::async_write(*side, boost::asio::buffer(sent), [](error_code, std::size_t) {});
  }
  boost::asio::async_read(
      *meeting.opened, boost::asio::buffer(answer), [](error_code, std::size_t) {});

  CHECK((read(meeting, sent.size()) == sent));
  CHECK((answer == sent));
}

TEST_CASE("The end comes after a write that is under way, and reading goes on", "[tls]") {
  Meeting meeting;
  meeting.connect(GENERATE(TlsVersion::tls_1_2, TlsVersion::tls_1_3));
  std::vector<error_code> outcomes;
  const auto note = [&](error_code failed, std::size_t) { outcomes.push_back(failed); };
  std::string room(10, ' ');

  meeting.accepted->async_write_some(boost::asio::buffer("abc", 3), note);
  meeting.accepted->end();
  boost::asio::async_read(*meeting.opened, boost::asio::buffer(room), note);
  meeting.run();
  meeting.accepted->async_write_some(boost::asio::buffer("d", 1), note);
  meeting.opened->async_write_some(boost::asio::buffer("e", 1), note);

  CHECK(read(meeting, 1) == "e");
  CHECK(room.starts_with("abc "));
  CHECK(outcomes ==
        std::vector<error_code>{{}, boost::asio::error::eof, boost::asio::error::shut_down, {}});
}

TEST_CASE("Bytes that were put back are read first, in pieces of any size", "[tls]") {
  Meeting meeting;
  meeting.connect();
  meeting.opened->async_write_some(boost::asio::buffer("abcde", 5), [](error_code, std::size_t) {});

  meeting.accepted->put_back(read(meeting, 3));

  CHECK(read(meeting, 1) == "a");
  CHECK(read(meeting, 4) == "bcde");
}

TEST_CASE("A client that offers one protocol gets it, whichever the port prefers", "[tls]") {
  Meeting meeting;
  meeting.prefers_http2 = GENERATE(false, true);
  auto options = meeting.own("one");
  options.protocol = GENERATE(as<std::string>(), "h2", "http/1.1", "smtp", "");

  const auto outcome = meeting.shake_hands(*Meeting::open(options), *Meeting::open(options));

  CHECK_FALSE(outcome.caller);
  CHECK(meeting.opened->protocol() == (options.protocol == "smtp" ? "" : options.protocol));
}

TEST_CASE("A client that speaks HTTP is told to use https, and any other gets no such text",
          "[tls]") {
  const bool is_http = GENERATE(true, false);
  const Meeting meeting;
  boost::asio::io_context io;
  tcp::acceptor acceptor(io, tcp::endpoint(boost::asio::ip::address_v4::loopback(), 0));
  tcp::socket client(io);
  client.connect(acceptor.local_endpoint());
  Stream port(Meeting::open(meeting.own("one"))->accepted(acceptor.accept()));
  boost::asio::write(client,
                     boost::asio::buffer(is_http ? "GET / HTTP/1.1" : "SSH-2.0-client", 14));

  std::optional<Error> refusal;
  port.async_handshake([&](const Result<void>& done) {
    if (!done) refusal = done.error();
    if (!is_http) port.close();
  });
  std::string answer;
  boost::asio::async_read(
      client, boost::asio::dynamic_buffer(answer), [](error_code, std::size_t) {});
  io.run_for(std::chrono::seconds(10));

  CHECK(io.stopped());
  CHECK(mentions(refusal, is_http ? "sent plain HTTP to a TLS port" : "does not speak TLS"));
  CHECK((answer.find("use https") != std::string::npos) == is_http);
}

TEST_CASE("A damaged record is answered with an alert, also while the port only watches", "[tls]") {
  Meeting meeting;
  meeting.connect();
  std::string room(10, ' ');
  boost::asio::write(meeting.opened->lowest_layer(),
                     boost::asio::buffer("\x17\x03\x03\x00\x13 no valid encryption"));

  if (GENERATE(true, false)) {
    meeting.accepted->watch([] {});
  } else {
    meeting.accepted->async_read_some(boost::asio::buffer(room), [](error_code, std::size_t) {});
  }
  std::vector<error_code> outcomes;
  const auto note = [&](error_code failed, std::size_t) { outcomes.push_back(failed); };
  meeting.opened->async_read_some(boost::asio::buffer(room), note);
  meeting.run();
  meeting.accepted->async_write_some(boost::asio::buffer(room), note);
  meeting.run();

  REQUIRE(outcomes.size() == 2);
  CHECK(describe(outcomes.front()) == "the other side sent a TLS alert: bad record mac");
  CHECK(outcomes.back());
}

TEST_CASE("A read that follows a cancelled watch gets the bytes", "[tls]") {
  Meeting meeting;
  meeting.connect();
  int calls = 0;
  meeting.accepted->watch([&] { ++calls; });
  meeting.accepted->unwatch();
  meeting.opened->async_write_some(boost::asio::buffer("abc", 3), [](error_code, std::size_t) {});

  CHECK(read(meeting, 3) == "abc");
  CHECK(calls == 0);
}

TEST_CASE("A side without a certificate is certified for no host, and can call with a client's",
          "[tls]") {
  Meeting meeting;
  const auto one = meeting.own("one");
  const auto two = meeting.own("two");
  auto caller = trusting({}, one);
  meeting.shake_hands(*Meeting::open(one), *Meeting::open(caller));
  CHECK_FALSE(meeting.accepted->is_certified_for("127.0.0.1"));

  caller.client_cert_file = two.cert_file;
  caller.client_key_file = two.key_file;
  CHECK_FALSE(meeting.shake_hands(*Meeting::open(trusting(one, two)), *Meeting::open(caller)).port);
  CHECK(
      mentions(meeting.shake_hands(*Meeting::open(one), *Meeting::open({})).caller, "is refused"));
}

TEST_CASE("A read that is cancelled loses nothing", "[tls]") {
  Meeting meeting;
  meeting.connect();
  error_code outcome;
  std::string room(10, ' ');

  meeting.accepted->async_read_some(boost::asio::buffer(room),
                                    [&](error_code failed, std::size_t) { outcome = failed; });
  meeting.accepted->lowest_layer().cancel();
  meeting.opened->async_write_some(boost::asio::buffer("abc", 3), [](error_code, std::size_t) {});
  meeting.run();

  CHECK(outcome == boost::asio::error::operation_aborted);
  CHECK(read(meeting, 1) == "a");
  CHECK(read(meeting, 2) == "bc");
}

TEST_CASE("An error that other code has left in OpenSSL does not end a connection", "[tls]") {
  Meeting meeting;
  meeting.connect();
  const std::string sent(30'000, 'x');  // the second record is received in two parts
  boost::asio::async_write(
      *meeting.opened, boost::asio::buffer(sent), [](error_code, std::size_t) {});
  meeting.run();

  ERR_raise(ERR_LIB_USER, 1);

  CHECK(read(meeting, sent.size()).size() == sent.size());
}

TEST_CASE("A handler with an executor of its own is called there", "[tls]") {
  boost::asio::io_context other;
  Meeting meeting;
  meeting.connect();
  int calls = 0;

  boost::asio::async_write(
      *meeting.opened,
      boost::asio::buffer("a", 1),
      boost::asio::bind_executor(other, [&](error_code, std::size_t) { ++calls; }));
  meeting.run();
  CHECK(calls == 0);
  other.run();

  CHECK(calls == 1);
}

}  // namespace raftkit::tls::handshake_test
