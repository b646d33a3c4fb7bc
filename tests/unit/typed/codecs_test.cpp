#include <deque>
#include <map>
#include <set>
#include <unordered_set>

#include <catch2/catch.hpp>

#include "raftkit/testing/bench.hpp"
#include "raftkit/typed_protobuf.hpp"

#include "seat.pb.h"
#include "support/property.hpp"
#include "support/results.hpp"
#include "support/typed_shop.hpp"

template <>
struct raftkit::RequestTraits<raftkit::test::pb::Seat> {
  static constexpr int kNumber = 1;
  using Answer = std::expected<test::pb::Row, int>;
  static std::string shard_key(const test::pb::Seat& seat) { return seat.name(); }
  static Result<void> validate(const test::pb::Seat& seat) {
    return seat.name().empty() ? Error(Errc::invalid_argument, "no name") : Result<void>();
  }
};

namespace raftkit::test::codecs {
namespace {

using namespace std::string_literals;
using shop::Hold;

template <class T>
std::string encoded(const T& value, std::uint32_t level = UINT32_MAX) {
  FieldLevel fields(level);
  return Codec<T>::encode(value, fields);
}

template <class T>
Result<T> decoded(std::string_view bytes, UnknownFields unknown = UnknownFields::refuse) {
  return Codec<T>::decode(bytes, unknown);
}

struct Tree {
  std::vector<Tree> children;
};

struct Everything {
  bool flag = false;
  char letter = 0;
  std::int8_t small = 0;
  std::uint64_t large = 0;
  double real = 0;
  shop::Refusal refusal = {};
  std::string text;
  Bytes bytes;
  GroupId group;
  ClusterTime at;
  std::optional<int> maybe;
  std::variant<int, std::string> either;
  std::expected<void, std::string> outcome;
  std::array<int, 2> two = {};
  std::tuple<int, std::string> tuple;
  std::vector<bool> bits;
  std::deque<Hold<1>> holds;
  std::multimap<int, std::string> ordered;
  std::unordered_set<std::string> unordered;

  bool operator==(const Everything&) const = default;
};

Everything any_everything() {
  const auto any = []<class T>(T& field) { field = *rc::gen::arbitrary<T>(); };
  Everything made;
  std::apply([&](auto&... field) { (any(field), ...); },
             std::tie(made.flag,
                      made.letter,
                      made.small,
                      made.large,
                      made.real,
                      made.text,
                      made.group.value,
                      made.two,
                      made.tuple,
                      made.bits,
                      made.ordered,
                      made.unordered));
  made.bytes = Bytes::copy_of(made.text);
  made.at += std::chrono::milliseconds(made.small);
  if (made.flag) return made;
  made.refusal = shop::Refusal::not_held;
  made.maybe = made.small;
  made.either = made.text;
  made.outcome = std::unexpected(made.text);
  made.holds = {{made.text, 1}, {"", made.large, made.text}};
  return made;
}

TEST_CASE("The plain codec gives each value back, and survives any damage") {
  check_property("round trip", [] {
    const Everything value = any_everything();
    std::string bytes = encoded(value);
    RC_ASSERT(*decoded<Everything>(bytes) == value);

    RC_ASSERT(
        !decoded<Everything>(bytes.substr(0, *rc::gen::inRange<std::size_t>(0, bytes.size()))));
    bytes[*rc::gen::inRange<std::size_t>(0, bytes.size())] = *rc::gen::arbitrary<char>();
    const auto damaged = decoded<Everything>(bytes);
    RC_ASSERT((damaged || damaged.error() == Errc::malformed));
  });
}

TEST_CASE("The bytes of the plain codec are MessagePack, and never change") {
  CHECK(encoded(Hold<1>{"ann", 300, "x"}) ==
        "\x93\xA3"
        "ann\xCD\x01\x2C\xA1x");
  CHECK(encoded(std::pair(-1, 1.0)) == "\x92\xFF\xCB\x3F\xF0\0\0\0\0\0\0"s);
  CHECK(encoded(std::map<int, bool>{{1, true}}) == "\x81\x01\xC3");
  CHECK(encoded(std::variant<int, std::optional<int>>(std::nullopt)) == "\x92\x01\xC0");
  CHECK(encoded(std::expected<int, int>(5)) == "\0\x05"s);
  CHECK(encoded(std::expected<int, int>(std::unexpect, 5)) == "\x01\x05");
}

TEST_CASE("The order of an unordered container does not show in its bytes") {
  shop::Holders::Answer rising;
  shop::Holders::Answer falling(1'000);
  for (int each = 0; each < 50; ++each) {
    rising[std::to_string(each)] = "x";
    falling[std::to_string(49 - each)] = "x";
  }
  REQUIRE(!std::ranges::equal(rising, falling));
  CHECK(encoded(rising) == encoded(falling));
}

TEST_CASE("A new field changes no byte while it is empty or above the level") {
  const std::string old = encoded(Hold<0>{"ann", 1});
  CHECK(encoded(Hold<1>{"ann", 1}) == old);
  CHECK(encoded(Hold<1>{"ann", 1, "note"}, 0) == old);
  CHECK(must(decoded<Hold<1>>(old)) == Hold<1>{"ann", 1});

  const std::string newer = encoded(std::vector{Hold<1>{"ann", 1, "note"}, Hold<1>{"bob", 2}});
  CHECK_THAT(message_of(decoded<std::vector<Hold<0>>>(newer)), Catch::Contains("raftkit::Since"));
  CHECK(must(decoded<std::vector<Hold<0>>>(newer, UnknownFields::skip)) ==
        std::vector<Hold<0>>{{"ann", 1}, {"bob", 2}});
}

TEST_CASE("The plain codec refuses what would overflow a field, the stack or the memory") {
  CHECK(message_of(decoded<std::uint8_t>(encoded(256))) == "the number 256 is above 255");
  CHECK(message_of(decoded<std::int8_t>(encoded(-129))) == "the number -129 is below -128");
  CHECK(error_of(decoded<unsigned>(encoded(-1))) == Errc::malformed);
  CHECK(error_of(decoded<std::vector<Everything>>("\xDD\xFF\xFF\xFF\xFF")) == Errc::malformed);
  CHECK_THAT(message_of(decoded<Tree>(std::string(1'000'000, '\x91') + '\x90')),
             Catch::Contains("nested"));

  Tree deepest;
  for (std::size_t depth = 1; depth < detail::kDeepestStruct; ++depth)
    deepest = Tree{{std::move(deepest)}};
  CHECK(decoded<Tree>(encoded(deepest)).has_value());
  CHECK_THROWS_WITH(encoded(Tree{{deepest}}), Catch::Contains("nested"));
}

struct Chain {
  std::vector<std::expected<Chain, int>> next;
};

TEST_CASE("A request leaves room for its handler, and stands for a limited amount of memory") {
  Chain chain;
  for (std::size_t depth = 1; depth < 64; ++depth)
    chain = Chain{{std::move(chain)}};
  CHECK(detail::check_request<Chain>(encoded(chain), nullptr).has_value());
  CHECK_THAT(message_of(detail::check_request<Chain>(encoded(Chain{{chain}}), nullptr)),
             Catch::Contains("more than 64 deep"));
  CHECK(decoded<Chain>(encoded(Chain{{chain}})).has_value());

  using Sparse = std::vector<std::optional<std::pair<Hold<1>, Hold<1>>>>;
  CHECK_THAT(message_of(detail::check_request<Sparse>(
                 encoded(std::vector<std::optional<int>>(500'000)), nullptr)),
             Catch::Contains("too much memory"));
}

struct Hall {
  using Requests = std::variant<pb::Seat>;

  AnswerOf<pb::Seat> apply(const pb::Seat& seat) {
    *row.add_seats() = seat;
    row.mutable_seats(0)->set_note("first");
    return row;
  }

  pb::Row row;
};

TEST_CASE("Protobuf messages are requests, answers and fields, with versions from an option") {
  testing::Bench<Hall> bench({.level = 1});
  pb::Seat seat;
  CHECK(message_of(bench.call(seat)) == "raftkit::test::pb::Seat: no name");
  seat.set_name("a");
  CHECK(must(bench.call(seat)).value().seats(0).note().empty());
  seat.set_note("aisle");
  CHECK(error_of(bench.call(seat)) == Errc::level_too_low);
  CHECK(error_of(decoded<pb::OldSeat>(encoded(seat))) == Errc::malformed);
  CHECK(must(decoded<pb::OldSeat>(encoded(seat), UnknownFields::skip)).name() == "a");

  bench.raise_level(2);
  must(bench.restore_from_snapshot());
  CHECK(must(bench.call(seat)).value().seats(1).note() == "aisle");

  // Protobuf writes this, and cannot parse it.
  seat.set_name("\xFF");
  CHECK(error_of(bench.call(seat)) == Errc::invalid_argument);
}

TEST_CASE("The order of a protobuf map does not show in its bytes") {
  pb::Seat rising;
  pb::Seat falling;
  for (int each = 0; each < 50; ++each) {
    (*rising.mutable_prices())[std::to_string(each)] = 1;
    (*falling.mutable_prices())[std::to_string(49 - each)] = 1;
  }
  CHECK(encoded(rising) == encoded(falling));
}

}  // namespace
}  // namespace raftkit::test::codecs
