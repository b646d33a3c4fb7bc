#include "lease/renewal.hpp"

#include <catch2/catch.hpp>

#include "member.hpp"

namespace kvstore::test {

namespace {

using raftkit::Errc;
using raftkit::Result;
using raftkit::Term;

/// A renewal whose read rounds, and removal of a checkpoint, wait for the test.
class Renewing {
 public:
  Renewing(Member& member, std::int64_t id) {
    lease::async_renew(
        member.shared_lessor(),
        [this](Term term, auto done) {
          terms.push_back(term);
          round_ = std::move(done);
        },
        [this](Term, std::int64_t, auto done) { round_ = std::move(done); },
        id,
        [this](const auto& outcome) { told.emplace(outcome); });
  }

  void confirm(raftkit::error_code code = {}) { std::exchange(round_, nullptr)(code); }

  std::vector<Term> terms;  // of the rounds
  std::optional<Result<std::int64_t>> told;

 private:
  std::function<void(raftkit::error_code)> round_;
};

}  // namespace

TEST_CASE("A client is told of a renewal when the leader knows that it still leads", "[lease]") {
  Member member;
  member.lessor().lead(Term{4});
  must(member.machine().grant(7, 10));

  Renewing renewing(member, 7);
  CHECK(renewing.terms == std::vector{Term{4}});
  CHECK_FALSE(renewing.told.has_value());

  SECTION("it does") {
    renewing.confirm();
    CHECK(renewing.told->value() == 10);
  }
  SECTION("it does not") {
    renewing.confirm(Errc::not_leader);
    CHECK(renewing.told->error() == Errc::not_leader);
  }
  SECTION("the log has ended the lease meanwhile") {
    must(member.machine().revoke(7));
    renewing.confirm();
    CHECK(renewing.told->value() == 0);
  }
}

TEST_CASE("A lease that the leader had not applied yet is renewed with one round", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});

  Renewing renewing(member, 7);
  must(member.machine().grant(7, 10));
  renewing.confirm();

  REQUIRE(renewing.told.has_value());
  CHECK(renewing.told->value() == 10);
  CHECK(member.lessor().counts().renewed == 1);
}

TEST_CASE("A lease that the round has replaced is renewed with its new TTL", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));

  Renewing renewing(member, 7);
  must(member.machine().revoke(7));
  must(member.machine().grant(7, 3));
  renewing.confirm();

  CHECK(renewing.told->value() == 3);
}

TEST_CASE("A lease that is unknown after the round does not exist", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});

  Renewing renewing(member, 7);
  renewing.confirm();

  CHECK(renewing.told->value() == 0);
}

TEST_CASE("A lease that expired during the round is not said to be renewed", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));

  Renewing renewing(member, 7);
  member.advance(10s);
  CHECK(member.lessor().take_expired().ids.size() == 1);
  renewing.confirm();
  CHECK_FALSE(renewing.told.has_value());
  must(member.machine().revoke(7, 1));
  renewing.confirm();

  CHECK(renewing.told->value() == 0);
}

TEST_CASE("A checkpoint that the round has brought is removed before the client is told",
          "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));

  Renewing renewing(member, 7);
  member.machine().set_checkpoint(7, 2);
  renewing.confirm();
  CHECK_FALSE(renewing.told.has_value());

  SECTION("it is") {
    renewing.confirm();
    CHECK(renewing.told->value() == 10);
  }
  SECTION("it is not") {
    renewing.confirm(Errc::commit_unknown);
    CHECK(renewing.told->error() == Errc::commit_unknown);
  }
}

TEST_CASE("A member that follows renews nothing", "[lease]") {
  Member member;
  must(member.machine().grant(7, 10));

  const Renewing renewing(member, 7);

  CHECK(renewing.terms.empty());
  CHECK(renewing.told->error() == Errc::not_leader);
}

}  // namespace kvstore::test
