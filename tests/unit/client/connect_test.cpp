#include <future>
#include <latch>

#include <catch2/catch.hpp>

#include "unit/client/served_shop.hpp"

namespace raftkit::test::shop::connecting {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;

TEST_CASE("A client outside the cluster sends commands, queries and watches") {
  const ServedShop served;
  const Client<Shop> client = served.connected();

  CHECK(must(client.call(Take<1>{"a", {"ann"}, 300ms})) == Hold<1>{"ann", 1, "plain"});
  CHECK(!must(client.watch(Look<1>{"a"}, Hold<1>{"ann", 1, "plain"})));
  CHECK(must(client.call(Free{"a"})) == std::unexpected(Refusal::not_held));
  CHECK(must(client.call(Mark{1, 3 << 20, std::string(1 << 20, 'x')})).size() == 1 + (3 << 20));

  CHECK(error_of(client.watch(Look<1>{"a"}, std::nullopt, {.timeout = 500ms})) == Errc::timed_out);
  CHECK(error_of(client.call(Mark{2, 0, std::string(2 << 20, 'x')})) == Errc::command_too_large);
  CHECK(error_of(client.in_group(GroupId{5}).call(Marks{})) == Errc::not_found);
  CHECK(error_of(client.in_term(Term{1}).call(Mark{3})) == Errc::not_supported);

  // An older client does without the new field, and its watch does not take that for a change.
  const auto older = must(connect<InMemory<0>>(served.url(0)));
  CHECK(must(older.call(Take<0>{"b", {"bob"}})) == Hold<0>{"bob", 2});
  CHECK(error_of(older.watch(Look<0>{"b"}, Hold<0>{"bob", 2}, {.timeout = 500ms})) ==
        Errc::timed_out);
}

struct Stranger {
  struct Other {
    static constexpr int kNumber = Free::kNumber;
    using Answer = int;
    std::string text;
  };
  using Requests = std::variant<Other>;
  int apply(const Other& other);  // A client needs no definition.
};

TEST_CASE("connect() says why it fails") {
  const ServedShop served;
  const ReservedUrls nobody(1);
  ClientOptions hasty{.connect_timeout = 300ms};

  CHECK(error_of(connect<Shop>("")) == Errc::invalid_option);
  CHECK(error_of(connect<Shop>("localhost:2379")) == Errc::invalid_option);
  CHECK_THAT(message_of(connect<Shop>(nobody.urls()[0], hasty)),
             Contains(nobody.urls()[0]) && Contains("refused"));
  CHECK_THAT(message_of(connect<Stranger>(served.url(0))),
             Contains("other fields") && Contains("Stranger::Other"));
  hasty.cluster = ClusterId{7};
  CHECK_THAT(message_of(connect<Shop>(served.url(0), hasty)), Contains("and not to 7"));
  hasty.tls.trusted_ca_file = "ca.pem";
  CHECK_THAT(message_of(connect<Shop>(served.url(0), hasty)), Contains("write https://"));
  CHECK(connect<Shop>(nobody.urls()[0] + "," + served.url(0)).has_value());
}

TEST_CASE("A client learns the other members, and goes on without the one that it was given") {
  ServedShop served(3);
  const Client<Shop> client = served.connected();
  must(client.call(Mark{1}));
  served.hosts[0].reset();

  must(client.call(Mark{2}));
  CHECK(must(client.call(Marks{})) == Marks::Answer{1, 2});
}

TEST_CASE("A client falls back to its URL if the advertised one leads to another cluster") {
  const ServedShop other;
  const ServedShop served(1, [&](ClientPortOptions& port) {
    port.advertise_urls = *config::parse_url_list(other.url(0));
  });
  const Client<Shop> client = served.connected();

  for (std::uint64_t number = 0; number < 5; ++number)
    must(client.call(Mark{number}));
  CHECK(must(served.hosts[0]->call(Marks{})).size() == 5);
  CHECK(must(other.hosts[0]->call(Marks{})).empty());
}

TEST_CASE("A client says that another cluster has taken the place of its own") {
  ServedShop first;
  const Client<Shop> client = first.connected();
  must(client.call(Mark{1}));
  first.hosts[0].reset();
  CHECK_THAT(message_of(client.call(Marks{}, {.timeout = 500ms})), Catch::Contains("refused"));
  const ServedShop second(1, [&](ClientPortOptions& port) {
    port.listen_urls = *config::parse_url_list(first.url(0));
  });

  CHECK(error_of(client.call(Marks{})) == Errc::cluster_mismatch);
  CHECK(error_of(client.call(Mark{2})) == Errc::cluster_mismatch);
  CHECK(must(first.connected().call(Marks{})).empty());
}

TEST_CASE("The end of a client answers its calls, also from inside one of its callbacks") {
  const ServedShop served;
  std::promise<error_code> watched;
  std::promise<void> is_alone;
  {
    const Client<Shop> client = served.connected();
    client.watch(Marks{}, {}, {}, [&](const Result<Marks::Answer>& marks) {
      watched.set_value(error_of(marks));
    });
    if (GENERATE(false, true))
      client.call(
          Holders{}, {}, [client, &is_alone](const auto&) { is_alone.get_future().wait(); });
  }
  is_alone.set_value();
  CHECK(watched.get_future().get() == Errc::stopped);
}

// --- bundles

/// Starts all marks at once, and returns the error of each.
std::vector<error_code> mark_all(
    const Client<Shop>& client,
    const std::vector<Mark>& marks,
    const std::function<void()>& in_the_middle = [] {}) {
  std::vector<error_code> errors(marks.size());
  std::latch left(std::ssize(marks));
  for (std::size_t each = 0; each < marks.size(); ++each) {
    if (each == marks.size() / 2) in_the_middle();
    client.call(marks[each], {}, [&, each](const Result<std::string>& answer) {
      errors[each] =
          answer && *answer != answer_to(marks[each], true) ? Errc::malformed : error_of(answer);
      left.count_down();
    });
  }
  left.wait();
  return errors;
}

std::vector<Mark> marks_up_to(std::uint64_t count, std::size_t answer_bytes = 0) {
  std::vector<Mark> marks;
  while (marks.size() < count)
    marks.push_back({marks.size(), answer_bytes});
  return marks;
}

TEST_CASE("Waiting commands share entries, and each has its own answer") {
  const ServedShop served;
  const Client<Shop> client = GENERATE(false, true) ? served.connected() : served.inside();
  const Index before = must(served.hosts[0]->read_index());

  CHECK(mark_all(client, marks_up_to(3'000)) == std::vector<error_code>(3'000));
  CHECK(must(served.hosts[0]->read_index()).value - before.value < 1'500);
  CHECK(must(client.call(Marks{})).size() == 3'000);
}

TEST_CASE("The answers of a bundle never exceed a response together") {
  const ServedShop served;
  CHECK(mark_all(served.connected(), marks_up_to(300, 1 << 20)) == std::vector<error_code>(300));
}

TEST_CASE("A refused command fails none of its neighbours") {
  const ServedShop served(1, [](ClientPortOptions& port) {
    port.admit = [](const ClientCall& call) -> Result<void> {
      const std::uint64_t number = call.as<Mark>().value_or(Mark{}).number;
      if (number == 70) throw std::runtime_error("unlucky");
      return number == 50 ? Error(Errc::not_found, "not that one") : Result<void>();
    };
  });
  const Client<Shop> client = served.connected();
  std::vector<error_code> expected(100);
  expected[50] = expected[70] = Errc::permission_denied;

  CHECK(mark_all(client, marks_up_to(100)) == expected);
  CHECK(message_of(client.call(Mark{50})) == "not that one");
  CHECK(must(client.call(Marks{})).size() == 98);
}

TEST_CASE("A command above the level fails none of its neighbours") {
  const ServedShop served(1, {}, [](LaunchOptions& member) {
    member.tune = [](NodeOptions& node) { node.held_level = 0; };
  });
  const Client<Shop> client = GENERATE(false, true) ? served.connected() : served.inside();
  std::promise<error_code> too_new;
  const auto send = [&] {
    client.call(FreeAll{}, {}, [&](const Result<std::size_t>& freed) {
      too_new.set_value(error_of(freed));
    });
  };

  CHECK(mark_all(client, marks_up_to(100), send) == std::vector<error_code>(100));
  CHECK(too_new.get_future().get() == Errc::level_too_low);
}

}  // namespace
}  // namespace raftkit::test::shop::connecting
