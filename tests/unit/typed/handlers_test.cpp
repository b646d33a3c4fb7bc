#include <random>

#include <catch2/catch.hpp>

#include "raftkit/testing/bench.hpp"

#include "support/results.hpp"
#include "support/typed_shop.hpp"
#include "typed/formats.hpp"
#include "typed/memory_machine.hpp"

namespace raftkit::test::shop::handlers {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;
using testing::Bench;

TEMPLATE_TEST_CASE("A call gives the handler's answer, with its errors as values",
                   "",
                   InMemory<1>,
                   OnDatabase<1>) {
  const Bench<TestType> bench;

  CHECK(must(bench.call(Take<1>{"a", {"ann"}})) == Hold<1>{"ann", 1, "plain"});
  CHECK(must(bench.call(Take<1>{"a", {"bob"}})) == std::unexpected(Refusal::taken));
  CHECK(must(bench.call(Holders{})) == Holders::Answer{{"a", "ann"}});
  CHECK(must(bench.call(Free{"a"})).has_value());

  const auto invalid = bench.call(Take<1>{});
  CHECK(error_of(invalid) == Errc::invalid_argument);
  CHECK(message_of(invalid) == "raftkit::test::shop::Take<1>: a seat needs a name");
}

TEMPLATE_TEST_CASE("A timer fires once at its time unless it is cancelled, also after a restore",
                   "",
                   InMemory<1>,
                   OnDatabase<1>) {
  Bench<TestType> bench;
  for (const char* seat : {"fires", "cancelled"})
    must(bench.call(Take<1>{seat, {"ann"}, 10s})).value();
  must(bench.call(Free{"cancelled"})).value();
  must(bench.call(Take<1>{"cancelled", {"bob"}})).value();
  must(bench.restore_from_snapshot());

  bench.advance(9'999ms);
  CHECK(must(bench.call(Holders{})).size() == 2);
  bench.advance(1ms);
  CHECK(must(bench.call(Holders{})) == Holders::Answer{{"cancelled", "bob"}});

  CHECK(must(bench.call(Take<1>{"fires", {"cy"}}))->number == 4);
  must(bench.call(Take<1>{"never", {"di"}, std::chrono::milliseconds::max()})).value();
  bench.advance(1h);
  CHECK(must(bench.call(Holders{})).size() == 3);
}

TEMPLATE_TEST_CASE("Nothing above the level is applied, answered or kept",
                   "",
                   InMemory<1>,
                   OnDatabase<1>) {
  Bench<TestType> bench({.level = 0});
  CHECK(error_of(bench.call(FreeAll{})) == Errc::level_too_low);
  CHECK(error_of(bench.call(Level{})) == Errc::level_too_low);
  CHECK(error_of(bench.call(Take<1>{"a", {"ann", 0, "aisle"}})) == Errc::level_too_low);
  CHECK(must(bench.call(Take<1>{"a", {"ann"}})) == Hold<1>{"ann", 1});

  bench.raise_level(1);
  // An older replica has not noted "plain" for this seat.
  if (GENERATE(false, true))
    CHECK(must(bench.call(Take<1>{"b", {"bob", 0, "aisle"}}))->note == "aisle");
  CHECK(must(bench.call(Look<1>{"a"})) == Hold<1>{"ann", 1});
  CHECK(must(bench.call(Level{})).second == 1);
  CHECK(must(bench.call(FreeAll{})) > 0);
  CHECK_THROWS_WITH(bench.raise_level(2), "the level can be from 1 to 1, and not 2");
}

TEST_CASE("A key chooses the group, and a request without one must name it") {
  const Bench<InMemory<1>> bench({.groups = 4});
  for (char seat = 'a'; seat <= 'z'; ++seat)
    must(bench.in_group(GroupId{1}).call(Take<1>{{seat}})).value();

  CHECK_THAT(message_of(bench.call(Holders{})), Contains("in_group()"));
  std::size_t seats = 0;
  for (const GroupId group : must(bench.groups())) {
    CHECK(must(bench.in_group(group).call(Level{})).first == group);
    const std::size_t here = must(bench.in_group(group).call(Holders{})).size();
    CHECK(here > 0);
    seats += here;
  }
  CHECK(seats == 26);
}

TEST_CASE("The group of a key never changes") {
  std::string groups;
  for (const char* key : {"", "a", "b", "1A", "apple"})
    groups += std::to_string(detail::KeyGroups{GroupId{10}, 1'000}.group_of(key).value) + " ";
  CHECK(groups == "10 203 339 496 39 ");
}

// --- mistakes that only a run can show

struct Careless {
  struct Try {
    static constexpr int kNumber = 1;
    using Answer = void;
    bool sets_timer = false;
  };
  using Requests = std::variant<Try>;

  static void apply(const Try& what, Database& db) {
    what.sets_timer ? db.set_timer("", db.now(), Expire{}) : db.put("", Hold<1>{"", 0, "note"});
  }
};

TEST_CASE("A handler cannot store what would be lost") {
  const Bench<Careless> bench;
  CHECK_THROWS_WITH(bench.call(Careless::Try{true}), Contains("Requests lack"));
  CHECK_THROWS_WITH(bench.call(Careless::Try{false}), Contains("kVersion = 1"));
}

TEST_CASE("A replica proposes only known commands, and stops at an unknown committed one") {
  typed::MemoryMachine machine(detail::machine_type<InMemory<0>>(), {}, [] { return 0; });
  const std::vector<Bytes> unknown = {
      Bytes::copy_of("bytes"),
      typed::envelope_of({.number = FreeAll::kNumber, .body = "\x90"}),
      typed::envelope_of({.number = Expire::kNumber, .body = "\x90"}),
      typed::envelope_of({.number = Holders::kNumber, .body = "\x90"}),
      typed::envelope_of({.number = Free::kNumber, .body = "\x90"}).slice(0, 6)};
  Bytes result;
  const Command command{{}, unknown.at(GENERATE(0U, 1U, 2U, 3U, 4U))};
  CHECK_THROWS_AS(machine.command_versions().of(command.payload), std::invalid_argument);
  CHECK_THROWS_AS(machine.apply({&command, 1}, {}, {&result, 1}), std::runtime_error);
}

TEST_CASE("A replica stops at a committed command that it cannot decode") {
  typed::MemoryMachine machine(detail::machine_type<InMemory<0>>(), {}, [] { return 0; });
  FieldLevel all;
  const std::string newer = Codec<Take<1>>::encode({"a", {"ann", 0, "note"}}, all);
  Bytes result;
  CHECK(machine.command_versions().of(
            typed::envelope_of({.number = FreeAll::kNumber, .version = 1})) == 1);
  const Command command{{}, typed::envelope_of({.number = Take<0>::kNumber, .body = newer})};
  CHECK_THROWS_WITH(machine.apply({&command, 1}, {}, {&result, 1}),
                    Contains("cannot decode a raftkit::test::shop::Take<0>"));
}

template <class Request, class State = int>
struct Release {
  using Requests = std::variant<Free, Request>;
  template <class Any>
  AnswerOf<Any> apply(const Any& /*request*/) {
    return {};
  }
  State state = {};
};

template <int Number, class Given, class Field, int Version = 0>
struct Other {
  static constexpr int kNumber = Number;
  static constexpr int kSince = Version;
  using Answer = Given;
  Field field = {};
};

template <class... Releases>
std::string objection_to() {
  Result<std::string> record = "";
  ((record = record ? typed::record_of(detail::machine_type<Releases>(), *record) : record), ...);
  return message_of(record);
}

TEST_CASE("A release that has forgotten a version is noticed") {
  using First = Release<Other<1, int, int>>;
  CHECK_THAT((objection_to<First, Release<Other<9, int, int>>>()), Contains("kSince = 1"));
  CHECK_THAT((objection_to<First, Release<Other<1, int, std::pair<int, int>>>>()),
             Contains("Since<1, T>"));
  CHECK_THAT((objection_to<First, Release<Other<1, Hold<0>, int>>>()), Contains("Since<1, T>"));
  CHECK_THAT((objection_to<First, Release<Other<1, int, int>, Hold<0>>>()), Contains("the state"));
  CHECK_THAT((objection_to<InMemory<0>, OnDatabase<0>>()), Contains("the state"));

  CHECK(
      objection_to<First, Release<Other<9, int, int, 1>>, First, Release<Other<9, bool, int, 1>>>()
          .empty());
  CHECK_THAT((objection_to<First, Release<Other<1, std::int64_t, int>>>()),
             Contains("other fields"));
  CHECK(objection_to<InMemory<0>, InMemory<1>, InMemory<0>>().empty());
}

/// The releases of one program, in which a type has one name.
template <int Number>
struct Shipped {
  struct Transfer {
    std::string from, to;
  };
  enum class State : std::uint8_t { open, paid };
  struct Row {
    std::string owner;
  };
};
template <>
struct Shipped<1> {
  struct Transfer {
    std::string to, from;
  };
  enum class State : std::uint8_t { open, late, paid };
  struct Row {
    std::string email, owner;
  };
};
template <>
struct Shipped<2> {
  struct Transfer {
    std::string payer, to;
  };
  enum class State : std::uint8_t { open, paid, late };
  struct Row {
    std::string owner;
    Since<1, std::string> email;
  };
};

template <int Number>
std::string record_in(const detail::MachineType& type, std::string earlier = "") {
  const std::string own = "Shipped<" + std::to_string(Number) + ">";
  const auto rename = [](std::string text, const std::string& from, const std::string& to) {
    for (std::size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size())
      text.replace(at, from.size(), to);
    return text;
  };
  const auto record = typed::record_of(type, rename(std::move(earlier), "Any<>", own));
  return record ? rename(*record, own, "Any<>") : "refused: " + message_of(record);
}

TEST_CASE("A field or an enumerator may be renamed or follow the others, but must not move") {
  const auto after_first = [](const auto& first, const auto& second, auto record) {
    using First = Release<Other<1, int, std::decay_t<decltype(first)>>>;
    using Second = Release<Other<1, int, std::decay_t<decltype(second)>>>;
    return record(detail::machine_type<Second>(), record_in<0>(detail::machine_type<First>()));
  };
  CHECK_THAT(after_first(Shipped<0>::Transfer(), Shipped<1>::Transfer(), record_in<1>),
             Contains("refused: `from` has moved") && Contains("order was from,to."));
  CHECK_THAT(after_first(Shipped<0>::State(), Shipped<1>::State(), record_in<1>),
             Contains("refused: `paid` has moved"));
  CHECK_THAT(after_first(Shipped<0>::Transfer(), Shipped<2>::Transfer(), record_in<2>),
             Contains("::Transfer payer,to\n"));
  CHECK_THAT(after_first(Shipped<0>::State(), Shipped<2>::State(), record_in<2>),
             Contains("::State open,paid,late\n"));
}

TEST_CASE("A new field may take over a name, and a rollback may move one") {
  using Renamed = Release<Other<1, int, Shipped<2>::Row>>;
  using First = Release<Other<1, int, Shipped<0>::Row>>;
  const std::string first = record_in<0>(detail::machine_type<First>());
  const auto with_order = [](std::string record, const std::string& from, const std::string& to) {
    return record.replace(record.find(from), from.size(), to);
  };

  const std::string upgraded =
      record_in<2>(detail::machine_type<Renamed>(), with_order(first, "Row owner", "Row email"));
  CHECK_THAT(upgraded, Contains("::Row owner,email\n"));

  const std::string swapped = with_order(upgraded, "owner,email", "email,owner");
  CHECK_THAT(record_in<2>(detail::machine_type<Renamed>(), swapped), Contains("has moved"));
  CHECK(record_in<0>(detail::machine_type<First>(), swapped) == first);
}

TEST_CASE("A row may gain a field of a later version, and nothing else") {
  const auto record_with = []<int Number>(Shipped<Number> /*release*/, const std::string& earlier) {
    using Row = Shipped<Number>::Row;
    const detail::RowType listed(detail::signature_with<Row>(), detail::describe<Row>);
    return record_in<Number>(detail::machine_type<OnDatabase<1>>(), earlier);
  };
  const std::string first = record_with(Shipped<0>(), "");
  CHECK_THAT(first, Contains("row:raftkit::test::shop::Hold<1> 1 {"));  // which db.put() has listed

  CHECK_THAT(record_with(Shipped<1>(), first), Contains("::Row has other fields"));
  const std::string upgraded = record_with(Shipped<2>(), first);
  CHECK_THAT(upgraded, Contains("::Row 1 {s(s)}\n"));
  CHECK(record_with(Shipped<0>(), upgraded) == first);
}

template <class One, class Two>
bool are_alike() {
  detail::Layout one{FieldLevel()};
  detail::Layout two{FieldLevel()};
  detail::describe<std::pair<One, bool>>(one);
  detail::describe<std::pair<Two, bool>>(two);
  return typed::is_same_layout(one.text, two.text);
}

TEST_CASE("A variant may gain alternatives, but no type may change") {
  using std::variant;
  CHECK(are_alike<variant<int>, variant<int, variant<bool>, Hold<0>>>());
  CHECK(are_alike<variant<variant<int, bool>, bool>, variant<variant<int>>>());
  CHECK_FALSE(are_alike<variant<Hold<0>>, variant<std::tuple<std::string, std::uint64_t, int>>>());
  CHECK_FALSE(are_alike<variant<int>, variant<bool, int>>());
  CHECK_FALSE(are_alike<int, unsigned>());
  CHECK_FALSE(are_alike<std::chrono::seconds, std::chrono::milliseconds>());
}

// --- the timers' rows

class CountedRows final : public typed::Rows {
 public:
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return rows_.get(key);
  }
  /// Counts the tombstones that RocksDB would pass.
  [[nodiscard]] typed::RowList scan(const ScanRange& range) const override {
    typed::RowList found = rows_.scan(range);
    const auto end =
        found.size() == range.limit ? erased_.lower_bound(found.back().first) : erased_.end();
    passed += static_cast<std::size_t>(std::distance(erased_.lower_bound(first_of(range)), end));
    return found;
  }
  void put(std::string_view key, std::string_view value) override { rows_.put(key, value); }
  void erase(std::string_view key) override {
    rows_.erase(key);
    erased_.emplace(key);
  }

  mutable std::size_t passed = 0;

 private:
  typed::MemoryRows rows_;
  std::set<std::string> erased_;
};

TEST_CASE("No search for the next timer passes the timers that have ended before") {
  CountedRows rows;
  typed::Timers timers;
  const std::size_t waiting = GENERATE(std::size_t{1}, 3 * typed::Timers::kLoadedAtOnce);
  for (std::size_t each = 0; each < waiting; ++each)
    timers.set(rows, "far" + std::to_string(each), 1'000'000, "far");

  for (std::uint64_t now = 1; now <= 5'000; ++now) {
    timers.set(rows, "renewed", now + 500'000, "renewed");
    timers.set(rows, "soon", now, "soon");
    REQUIRE(timers.take_due(rows, now) == "soon");
    REQUIRE(timers.next(rows) == now + 500'000);
  }
  CHECK(rows.passed == 0);
}

TEST_CASE("Timers fire in the order of a sorted list, whatever a replica keeps in memory") {
  std::mt19937 random(GENERATE(1U, 2U, 3U));
  typed::MemoryRows rows;
  typed::Timers timers;
  std::map<std::string, std::uint64_t> times;
  std::set<std::pair<std::uint64_t, std::string>> queue;
  std::size_t most = 0;
  for (std::uint64_t now = 0; now < 20'000 || !queue.empty(); ++now) {
    const std::string key = std::to_string(random() % 20'000);
    queue.erase({times[key], key});
    timers.cancel(rows, key);
    if (now < 20'000 && random() % 8 != 0) {
      queue.emplace(times[key] = now + random() % 10'000, key);
      timers.set(rows, key, times[key], key);
    }
    if (random() % 5'000 == 0) timers = {};
    most = std::max(most, queue.size());
    while (const auto due = timers.take_due(rows, now))
      REQUIRE(*due == queue.extract(queue.begin()).value().second);
    REQUIRE((queue.empty() || queue.begin()->first > now));
  }
  CHECK(most > 2 * typed::Timers::kLoadedAtOnce);
  CHECK(rows.all.empty());
}

}  // namespace
}  // namespace raftkit::test::shop::handlers
