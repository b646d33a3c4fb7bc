#include <list>

#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <catch2/catch.hpp>

#include "client/protocol.hpp"
#include "sessions/table.hpp"
#include "support/certificates.hpp"
#include "transport/http/http_call.hpp"
#include "unit/client/served_shop.hpp"

namespace raftkit::test::shop::port {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using boost::asio::ip::tcp;
using Catch::Contains;
using Kind = client::Call::Kind;

/// Sends calls as a client in another language might.
std::vector<client::Answer> answers_to(const std::string& url,
                                       const std::vector<client::Call>& calls,
                                       const TlsOptions& tls = {}) {
  boost::asio::io_context io;
  transport::Resolver resolver(io.get_executor(), {});
  const auto exchange = std::make_shared<transport::HttpCall>(
      io.get_executor(), *transport::parse_url(url), 30s, must(Tls::open(tls, null_log_sink())));
  exchange->allow_response_of(2 * client::kEnoughResponseBytes);
  Result<Bytes> body = Errc::timed_out;
  exchange->start(
      resolver,
      {"POST",
       std::string(client::kCallsPath),
       {{"Host", "localhost"}, {"Content-Type", std::string(client::kProtobufType)}},
       true,
       std::string(base::encode_record(client::Calls{.calls = calls}).view())},
      {nullptr,
       [&](const transport::HttpExchange& done) { body = Bytes::copy_of(done.response.body); },
       [&](PeerState, const Error& why) { body = why; }},
      30s);
  io.run();
  return must(base::decode_record<client::Answers>(body)).answers;
}

client::Answer answer_to(const std::string& url,
                         const client::Call& call,
                         const TlsOptions& tls = {}) {
  return answers_to(url, {call}, tls).at(0);
}

std::size_t count_of(const std::vector<client::Answer>& answers, Errc error) {
  return static_cast<std::size_t>(std::ranges::count(answers, error, &client::Answer::error));
}

class RawConnection {
 public:
  explicit RawConnection(const std::string& url, const char* from = "127.0.0.1") {
    socket_.bind({boost::asio::ip::make_address(from), 0});
    socket_.connect({boost::asio::ip::address_v4::loopback(), transport::parse_url(url)->port});
  }

  /// Returns the status, or 0 if the host has closed the connection.
  unsigned ask(const std::string& text) {
    error_code failed;
    boost::asio::write(socket_, boost::asio::buffer(text), failed);
    transport::HttpResponseReader reader;
    for (std::byte next{};
         !failed && boost::asio::read(socket_, boost::asio::buffer(&next, 1), failed) == 1;) {
      if (const auto response = must(reader.feed({&next, 1}))) return response->status;
    }
    return 0;
  }

 private:
  boost::asio::io_context io_;
  tcp::socket socket_{io_, tcp::v4()};
};

std::string post(const std::string& body, const std::string& more = "", std::size_t announced = 0) {
  return "POST /raftkit/v1/calls HTTP/1.1\r\nHost: localhost\r\n" + more +
         "Content-Type: application/x-protobuf\r\nContent-Length: " +
         std::to_string(std::max(announced, body.size())) + "\r\n\r\n" + body;
}

TEST_CASE("A client reaches only the machine's commands and queries") {
  const ServedShop served;
  const std::uint64_t session = answer_to(served.url(0), {Kind::open, GroupId{0}}).session;
  std::uint64_t sequence = 0;
  const auto error_of_command = [&](const client::Request& request, GroupId group = {}) {
    return answer_to(served.url(0), {Kind::command, group, {request}, session, ++sequence}).error;
  };

  CHECK(error_of_command({Expire::kNumber, "\x90"}) == Errc::invalid_argument);
  CHECK(error_of_command({0, ""}) == Errc::invalid_argument);
  CHECK(error_of_command({Marks::kNumber, "\x90"}) == Errc::invalid_argument);
  CHECK(error_of_command({Mark::kNumber, "garbage"}) == Errc::invalid_argument);
  CHECK(error_of_command({Take<1>::kNumber, "\x91\xA0"}) ==
        Errc::invalid_argument);  // validate() refuses it.
  CHECK(error_of_command({99, "\x90", 2}) == Errc::level_too_low);
  CHECK(error_of_command({Mark::kNumber, "\x90"}, kHostListGroup) == Errc::not_found);
  CHECK(error_of_command({Free::kNumber, "\x90"}, GroupId{3}) == Errc::invalid_argument);
}

TEST_CASE("A command needs its own kind of call, and a sequence") {
  const ServedShop served;
  const std::uint64_t session = answer_to(served.url(0), {Kind::open, GroupId{0}}).session;

  CHECK(answer_to(served.url(0), {Kind::query, {}, {{Mark::kNumber, "\x90"}}}).error ==
        Errc::invalid_argument);
  CHECK(
      answer_to(served.url(0), {Kind::command, {}, {{Mark::kNumber, "\x90"}}, session, 0}).error !=
      Errc{});
  CHECK(must(served.hosts[0]->call(Marks{})).empty());
}

TEST_CASE("A repeated call is applied once") {
  const ServedShop served;
  const std::uint64_t session = answer_to(served.url(0), {Kind::open, GroupId{0}}).session;

  const client::Call repeated{Kind::command, {}, {{Mark::kNumber, "\x91\x07"}}, session, 20};
  CHECK(answer_to(served.url(0), repeated).results == std::vector{"\xA1\x37"s});
  CHECK(answer_to(served.url(0), repeated).results == std::vector{"\xA1\x37"s});
  CHECK(must(served.hosts[0]->call(Marks{})) == Marks::Answer{7});
}

TEST_CASE("A session and a permission belong to the name in the client's certificate") {
  Pki pki;
  const Issued ca = pki.make_ca("CN=ca");
  const auto files_of = [&](const CertificateForm& form) {
    TlsOptions files = pki.showing(pki.make(form, &ca));
    files.trusted_ca_file = pki.save(certificate_text(ca));
    return files;
  };
  std::string url;
  const ServedShop served(1, [&](ClientPortOptions& port) {
    url = "https://" + port.listen_urls[0].host_port();
    port.listen_urls = *config::parse_url_list(url);
    port.tls.options = files_of({"CN=host", {{"subjectAltName", "IP:127.0.0.1"}}});
    port.admit = [](const ClientCall& call) {
      return call.is_command() || call.name() == "ann" ? Result<void>() : Errc::permission_denied;
    };
  });
  const TlsOptions ann = files_of({"CN=ann"});
  const TlsOptions bob = files_of({"CN=bob"});

  const client::Call command{Kind::command,
                             {},
                             {{Mark::kNumber, "\x90"}},
                             answer_to(url, {Kind::open, GroupId{0}}, ann).session,
                             1};
  CHECK(answer_to(url, command, bob).error == Errc::session_expired);
  CHECK(answer_to(url, command, ann).error == Errc{});

  CHECK(must(must(connect<Shop>(url, {ann})).call(Marks{})).size() == 1);
  CHECK(error_of(must(connect<Shop>(url, {bob})).call(Marks{})) == Errc::permission_denied);
  TlsOptions anonymous;
  anonymous.trusted_ca_file = ann.trusted_ca_file;
  CHECK(error_of(connect<Shop>(url, {anonymous, 300ms})) == Errc::peer_unreachable);
}

TEST_CASE("The port answers what is no call with a status") {
  const ServedShop served(1, [](ClientPortOptions& port) {
    port.origins = {"http://shop.example:80"};
    port.host_whitelist = {"localhost"};
  });
  const auto status_of = [&](const std::string& request) {
    return RawConnection(served.url(0)).ask(request);
  };
  std::string too_many;
  while (too_many.size() <= 2 * client::kMostCalls)
    too_many += "\x12\0"s;

  CHECK(status_of(post("")) == 200);
  CHECK(status_of(post("", "Origin: http://shop.example\r\n")) == 200);
  CHECK(status_of(post("", "Origin: http://evil.example\r\n")) == 403);
  CHECK(status_of("OPTIONS / HTTP/1.1\r\nHost: evil.example\r\n\r\n") == 421);
  CHECK(status_of("GET /members HTTP/1.1\r\nHost: localhost\r\n\r\n") == 404);
  CHECK(status_of("POST /raftkit/v1/calls HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: "
                  "chunked\r\n\r\n") == 411);
  CHECK(status_of(post("", "Content-Type: text/plain\r\n")) == 415);
  CHECK(status_of(post("", "", std::size_t{1} << 40)) == 413);
  CHECK(status_of(post("", "Expect: 100-continue\r\n", 5)) == 100);
  CHECK(status_of(post("\xFF")) == 400);
  CHECK(status_of(post(too_many)) == 400);
}

TEST_CASE("The port answers pipelined requests in their order") {
  const ServedShop served;
  RawConnection pipelined(served.url(0));
  CHECK(pipelined.ask(post("\x18\x01") + post("\xFF")) == 200);
  CHECK(pipelined.ask("") == 400);
}

TEST_CASE("A client that hoards connections or memory keeps no other one out") {
  const ServedShop served(1, [](ClientPortOptions& port) {
    port.max_connections = 8;
    port.max_held_bytes = 4 << 20;
  });
  RawConnection honest(served.url(0));
  REQUIRE(honest.ask(post("")) == 200);
  std::list<RawConnection> hoard;
  unsigned last = 0;
  while (hoard.size() < 20)
    last = hoard.emplace_back(served.url(0), "127.0.0.2")
               .ask(post("", "Expect: 100-continue\r\n", 1 << 20));
  while (last == 100)
    last = hoard.emplace_back(served.url(0), "127.0.0.2")
               .ask(post("", "Expect: 100-continue\r\n", 1 << 20));

  CHECK(last == 429);
  CHECK(hoard.front().ask("") == 0);
  CHECK(honest.ask(post("")) == 200);
  CHECK(served.connected().call(Mark{1, 0, std::string(1 << 20, 'x')}).has_value());
}

TEST_CASE("Copies of a command with a large answer fill one response at most") {
  const ServedShop served;
  FieldLevel all;
  const client::Call command{Kind::command,
                             {},
                             {{Mark::kNumber, Codec<Mark>::encode({1, 1'000'000}, all)}},
                             answer_to(served.url(0), {Kind::open, GroupId{0}}).session,
                             1};

  const auto answers = answers_to(served.url(0), std::vector(100, command));

  CHECK(count_of(answers, Errc{}) == 5);
  CHECK(count_of(answers, Errc::commit_unknown) == 95);
  CHECK(answer_to(served.url(0), command).results.size() == 1);
}

TEST_CASE("A client that opens many sessions is slowed down") {
  const ServedShop served;
  const std::vector openings(client::kMostCalls, client::Call{Kind::open, GroupId{0}});
  std::size_t opened = 0;
  std::vector<client::Answer> answers;
  while (opened < sessions::kMostClientSessions / 2 && count_of(answers, Errc::overloaded) == 0) {
    answers = answers_to(served.url(0), openings);
    opened += count_of(answers, Errc{});
  }

  CHECK(opened >= client::kMostOpeningsAtOnce);
  CHECK_THAT(answers.back().message, Contains("too fast"));
  CHECK(served.connected().call(Mark{1}).has_value());
}

TEST_CASE("A client's opening evicts no session, and leaves room for those of the hosts") {
  sessions::SessionTable table;
  Index index;
  const auto open = [&](const SessionOptions& options) {
    ++index.value;
    return decode_session_answer(
               table.open(index, {options, SessionId{sessions::kFirstDrawnId + index.value}}))
        ->status;
  };
  while (table.sessions().size() < sessions::kMostClientSessions)
    open(client::kClientSession);

  CHECK(open(client::kClientSession) == SessionStatus::refused);
  CHECK(open({}) == SessionStatus::opened);
  CHECK(table.sessions().size() == sessions::kMostClientSessions + 1);
}

TEST_CASE("The client port needs a typed machine, an address for clients, and its guard in force") {
  const TypedHosts places(1);
  LaunchOptions options = places.member(0);
  options.clients = {.listen_urls = *config::parse_url_list("http://0.0.0.0:0")};
  CHECK_THAT(message_of(Service::start(options)), Contains("needs a typed machine"));
  CHECK_THAT(message_of(Service::start<Shop>(options)),
             Contains("--advertise-client-urls is required"));
  options.clients->advertise_urls = *config::parse_url_list("http://shop:2379");
  options.clients->tls.options.trusted_ca_file = "ca.pem";
  CHECK_THAT(message_of(Service::start<Shop>(options)), Contains("--trusted-ca-file"));
}

}  // namespace
}  // namespace raftkit::test::shop::port
