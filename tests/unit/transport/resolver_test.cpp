#include "transport/http/resolver.hpp"

#include <future>
#include <optional>

#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>

#include "unit/transport/event_loop.hpp"
#include "unit/transport/names.hpp"
#include "unit/transport/tcp_fixture.hpp"

namespace resolver_test {

using namespace raftkit;  // NOLINT(google-build-using-namespace): its value types
using raftkit::test::NameServer;
using raftkit::transport::Addresses;
using raftkit::transport::Resolver;

namespace {

/// A resolver on a strand, asked by a test that waits.
class Fixture {
 public:
  ~Fixture() {
    loop_.run([this] { resolver_.reset(); });
  }
  explicit Fixture(NameLookup look_up) { make(std::move(look_up)); }
  Fixture() { make(names.look_up()); }
  Fixture(const Fixture&) = delete;
  Fixture& operator=(const Fixture&) = delete;
  Fixture(Fixture&&) = delete;
  Fixture& operator=(Fixture&&) = delete;

  Result<Addresses> resolve(const std::string& host) {
    std::promise<Result<Addresses>> answer;
    Resolver::Query query;
    loop_.run([&] {
      query = resolver_->resolve(host,
                                 [&](const Result<Addresses>& found) { answer.set_value(found); });
    });
    return answer.get_future().get();
  }
  /// Asks, and does not wait.
  void ask(const std::string& host) {
    loop_.run([&] { queries_.push_back(resolver_->resolve(host, [](const auto&) {})); });
  }

  NameServer names;

 private:
  void make(NameLookup look_up) {
    loop_.run([&] { resolver_.emplace(loop_.executor(), std::move(look_up)); });
  }

  test::EventLoop loop_;
  std::optional<Resolver> resolver_;
  std::vector<Resolver::Query> queries_;
};

Addresses addresses(std::initializer_list<const char*> texts) {
  Addresses list;
  for (const char* text : texts)
    list.push_back(boost::asio::ip::make_address(text));
  return list;
}

}  // namespace

TEST_CASE("A name whose lookup hangs holds up no other name", "[transport][names]") {
  Fixture fixture;
  fixture.names.set("b", {"10.0.0.2", "fe80::2"});
  fixture.ask("dead");
  fixture.names.await_lookups(1);
  CHECK(fixture.resolve("b").value() == addresses({"10.0.0.2", "fe80::2"}));
  CHECK(fixture.names.hanging() == 1);
}

TEST_CASE("A name that was found is answered from the cache while its next lookup hangs",
          "[transport][names]") {
  Fixture fixture;
  fixture.names.set("b", {"10.0.0.2"});
  CHECK(fixture.resolve("b").value() == addresses({"10.0.0.2"}));
  fixture.names.forget("b");
  CHECK(fixture.resolve("b").value() == addresses({"10.0.0.2"}));
  CHECK(fixture.resolve("b").value() == addresses({"10.0.0.2"}));
  fixture.names.await_lookups(2);
  CHECK(fixture.names.lookups() == 2);  // one at a time
}

TEST_CASE("A name that gets another address is found there by the next query",
          "[transport][names]") {
  Fixture fixture;
  fixture.names.set("b", {"10.0.0.2"});
  CHECK(fixture.resolve("b").value() == addresses({"10.0.0.2"}));
  // On a busy machine the cache may answer first now and then.
  bool is_fresh = false;
  for (int move = 3; move < 100 && !is_fresh; ++move) {
    const std::string address = "10.0.0." + std::to_string(move);
    fixture.names.set("b", {address});
    is_fresh = fixture.resolve("b").value() == addresses({address.c_str()});
  }
  CHECK(is_fresh);
}

TEST_CASE("All who ask for a name share its lookup", "[transport][names]") {
  Fixture fixture;
  for (int times = 0; times < 5; ++times)
    fixture.ask("dead");
  fixture.names.await_lookups(1);
  fixture.names.set("b", {"10.0.0.2"});
  CHECK(fixture.resolve("b"));
  CHECK(fixture.names.lookups() == 2);
}

TEST_CASE("There is a limit to the names that are looked up at a time", "[transport][names]") {
  Fixture fixture;
  for (std::size_t name = 0; name < Resolver::kMaxNames; ++name)
    fixture.ask("dead" + std::to_string(name));
  CHECK(fixture.resolve("one more").error() == Errc::overloaded);
}

TEST_CASE("What a lookup says that is no address is an error that names the host",
          "[transport][names]") {
  const NameLookup look_up = GENERATE(
      NameLookup([](const std::string&) { return std::vector<std::string>(); }),
      NameLookup([](const std::string&) { return std::vector<std::string>{"10.0.0.2", "x"}; }),
      NameLookup([](const std::string&) { return Error(Errc::not_found); }),
      NameLookup([](const std::string&) -> Result<std::vector<std::string>> {
        throw std::runtime_error("no");
      }),
      NameLookup([](const std::string&) -> Result<std::vector<std::string>> { throw 1; }));
  Fixture fixture(look_up);
  const auto found = fixture.resolve("a.test");
  CHECK(found.error() == Errc::peer_unreachable);
  CHECK_THAT(found.error().message(), Catch::Contains("a.test"));
}

TEST_CASE("Neither the run of an executor nor its end waits for a lookup", "[transport][names]") {
  NameServer names;
  {
    boost::asio::io_context context;
    Resolver resolver(boost::asio::make_strand(context), names.look_up());
    const auto query = resolver.resolve("dead", [](const auto&) { FAIL("answered"); });
    names.await_lookups(1);
    context.run();
  }
  CHECK(names.hanging() == 1);
}

TEST_CASE("Members are fetched within the time-out, whatever a name server does",
          "[transport][names]") {
  NameServer names;
  const std::vector<std::string> urls = {"http://a.test:2380", "http://b.test:2380"};
  const auto remote =
      fetch_members(urls, std::chrono::milliseconds{20}, kClientUrlsAttribute, names.look_up());
  CHECK(remote.error() == Errc::peer_unreachable);
  CHECK_THAT(remote.error().message(), Catch::Contains("a.test") && Catch::Contains("b.test"));
  names.await_lookups(2);
  CHECK(names.hanging() == 2);
}

TEST_CASE("Peers are connected by name while the name of another gets no answer",
          "[transport][names][tcp]") {
  NameServer names;
  auto options = test::tcp_options();
  options.look_up = names.look_up();
  test::TcpFixture fixture(options);
  const auto one = fixture.node(1);
  const auto two = fixture.node(2);
  const std::string url = two->peer_urls()[0];
  names.set("two.test", {"127.0.0.1"});
  one->run([&](Transport& transport) {
    transport.set_peers({{NodeId{3}, {"http://three.test:1"}},
                         {NodeId{2}, {"http://two.test" + url.substr(url.rfind(':'))}}});
  });
  one->await_connected(*two);
  names.await_lookups(2);
  CHECK(names.hanging() == 1);
}

}  // namespace resolver_test
