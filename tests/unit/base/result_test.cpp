#include "raftkit/result.hpp"

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include <catch2/catch.hpp>

#include "raftkit/detail/text.hpp"
#include "raftkit/types.hpp"

namespace raftkit::result_test {

namespace {

struct Anything {
  Anything(const auto& /*given*/) {}  // NOLINT(google-explicit-constructor): as std::any
};

Result<int> half(int number) {
  if (number % 2 != 0) return Error(Errc::invalid_argument, "odd");
  return number / 2;
}

bool throws(const auto& access) {
  try {
    static_cast<void>(access());
  } catch (const std::bad_expected_access<Error>&) {
    return true;
  }
  return false;
}

template <class Value>
constexpr bool kTakesNoOutcome =
    !std::is_constructible_v<Result<Value>, Result<void>> &&
    !std::is_constructible_v<Result<Value>, const std::expected<void, Error>&> &&
    !std::is_constructible_v<Result<Value>, std::expected<bool, int>> &&
    !std::is_constructible_v<Result<Value>, std::unexpected<int>> &&
    !std::is_convertible_v<error_code, Result<Value>> &&
    !std::is_convertible_v<boost::system::errc::errc_t, Result<Value>> &&
    !std::is_constructible_v<Result<Value>, std::error_code>;

}  // namespace

TEST_CASE("The compiler refuses to take the outcome of a step for a value", "[base]") {
  STATIC_REQUIRE(kTakesNoOutcome<bool>);
  STATIC_REQUIRE(kTakesNoOutcome<std::optional<bool>>);
  STATIC_REQUIRE(kTakesNoOutcome<Anything>);
  STATIC_REQUIRE(!std::is_constructible_v<Result<bool>, Result<std::string>>);
  STATIC_REQUIRE(!std::is_constructible_v<Result<bool>, std::optional<Error>>);
  STATIC_REQUIRE(!std::is_constructible_v<std::expected<bool, Error>, Result<void>>);

  STATIC_REQUIRE(std::is_convertible_v<std::string_view, Result<std::string>>);
  STATIC_REQUIRE(std::is_convertible_v<std::nullopt_t, Result<std::optional<bool>>>);
}

TEST_CASE("A failure stays one when it converts to a type that accepts anything", "[base]") {
  const Result<int> failed = half(1);

  CHECK(Result<bool>(failed).error() == Errc::invalid_argument);
  CHECK(Result<std::optional<bool>>(failed).error() == Errc::invalid_argument);
  CHECK(Result<Anything>(failed).error() == Errc::invalid_argument);
  CHECK(Result<Anything>(Errc::stopped).error() == Errc::stopped);
  CHECK(Result<Anything>(half(4)).has_value());
}

TEST_CASE("A Result can be the value of another one", "[base]") {
  const Result<Result<int>> outer = half(1);

  REQUIRE(outer.has_value());
  CHECK(outer->error() == Errc::invalid_argument);
}

TEST_CASE("A Result converts to and from a std::expected", "[base]") {
  const Result<bool> failed = Errc::stopped;
  const std::expected<bool, Error> plain(failed);
  const Result<bool> back = plain;
  REQUIRE_FALSE(back.has_value());
  CHECK(back.error() == Errc::stopped);

  const Result<void> nothing = std::expected<void, Error>();
  CHECK(nothing.has_value());
  const Result<int> unexpected = std::unexpected(Errc::timed_out);
  CHECK(unexpected.error() == Errc::timed_out);
  const Result<std::unique_ptr<int>> moved =
      std::expected<std::unique_ptr<int>, Error>(std::make_unique<int>(3));
  CHECK(**moved == 3);
}

TEST_CASE("Functions that return a Result can be chained", "[base]") {
  const auto zero = [](const Error& /*error*/) -> Result<int> { return 0; };
  const auto text = [](int number) { return std::to_string(number); };

  CHECK(*half(8).and_then(half).transform(text) == "2");
  CHECK(half(6).and_then(half).transform(text).error().message() == "odd");
  CHECK(*half(6).and_then(half).or_else(zero) == 0);
  CHECK(*half(6).or_else(zero) == 3);
  CHECK(**half(8).transform(half) == 2);
  CHECK(*Result<void>().and_then([] { return half(2); }) == 1);
  CHECK(half(2).transform([](int /*number*/) {}).has_value());
  CHECK(half(1).transform_error(&Error::message).error() == "odd");
  CHECK(half(1).value_or(7) == 7);
}

TEST_CASE("Results are equal if their values or their codes are", "[base]") {
  CHECK((half(4) == Result<int>(2)));
  CHECK((half(4) == 2));
  CHECK((half(1) == Result<int>(Errc::invalid_argument)));
  CHECK((half(1) != Result<int>(Errc::stopped)));
  CHECK((half(1) != half(2)));
}

TEST_CASE("Reading the part that a Result lacks throws", "[base]") {
  const Result<std::string> failed = Errc::not_found;

  CHECK(throws([&] { return failed.value(); }));
  CHECK(throws([&] { return *failed; }));
  CHECK(throws([&] { return failed->size(); }));
  CHECK(throws([&] { return half(2).error(); }));
  CHECK(throws([&] { return *half(1).transform([](int number) { return number; }); }));
  CHECK(throws([&] { return *half(1).transform_error([](Error error) { return error; }); }));
  CHECK(throws([&] { return Result<void>(Errc::stopped).value(); }));
}

TEST_CASE("A successful Result of nothing has an error whose code is 0", "[base]") {
  const Result<void> success;

  CHECK_FALSE(success.error().code());
  CHECK_FALSE(Result<void>().error().code());
  CHECK(success.error().detail().empty());
}

TEST_CASE("An Errc is a std::error_code too", "[base]") {
  const std::error_code code = Errc::not_leader;

  CHECK(code == Errc::not_leader);
  CHECK(code != Errc::no_leader);
  CHECK(code == std::error_code(Error(Errc::not_leader).code()));
  CHECK(code.message() == "this node is not the leader");
}

TEST_CASE("Errors and IDs are formatted as they are printed", "[base]") {
  CHECK(format_text("{}; {}", half(1).error(), Errc::timed_out) == "odd; timed out");
  CHECK(format_text("{} {} {}", NodeId{255}, ClusterId{16}, GroupId{16}) == "ff 10 16");
  CHECK(format_text("{:>6}", EntryId{Term{2}, Index{30}}) == "  2/30");
}

}  // namespace raftkit::result_test
