#include "lease/lessor.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "member.hpp"

namespace kvstore::test {

namespace {

using raftkit::Errc;
using raftkit::Result;
using raftkit::Term;
using Ids = std::vector<std::int64_t>;

/// What renew() has said; empty: nothing yet.
using Told = std::shared_ptr<std::optional<Result<std::int64_t>>>;
Told renew(Lessor& lessor, std::int64_t id) {
  auto told = std::make_shared<std::optional<Result<std::int64_t>>>();
  lessor.renew(id, [told](const auto& outcome) { told->emplace(outcome); });
  return told;
}

std::int64_t seconds_left(const Lessor& lessor, std::int64_t id) {
  return lessor.remaining(id).value().value().seconds;
}

}  // namespace

TEST_CASE("A lease expires when its TTL is over, and is handed out once", "[lease]") {
  Member member;
  member.lessor().lead(Term{3});
  must(member.machine().grant(7, 10));

  member.advance(9999ms);
  CHECK(member.lessor().take_expired().ids.empty());
  CHECK(seconds_left(member.lessor(), 7) == 0);
  member.advance(1ms);
  const auto expired = member.lessor().take_expired();

  CHECK(expired.ids == Ids{7});
  CHECK(expired.term == Term{3});
  CHECK(member.lessor().take_expired().ids.empty());
  CHECK_FALSE(member.lessor().next_expiry().has_value());
}

TEST_CASE("A renewal gives a lease its whole TTL again", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));
  member.advance(8s);
  CHECK(seconds_left(member.lessor(), 7) == 2);

  CHECK(renew(member.lessor(), 7)->value().value() == 10);

  CHECK(seconds_left(member.lessor(), 7) == 10);
  member.advance(9s);
  CHECK(member.lessor().take_expired().ids.empty());
  member.advance(1s);
  CHECK(member.lessor().take_expired().ids == Ids{7});
}

TEST_CASE("Who renews a lease that is about to end is told how that went", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));
  member.advance(10s);
  CHECK(member.lessor().take_expired().ids == Ids{7});

  const Told told = renew(member.lessor(), 7);
  CHECK_FALSE(told->has_value());

  SECTION("it has ended") {
    must(member.machine().revoke(7, 1));
    CHECK(told->value().value() == 0);
    CHECK_FALSE(member.lessor().remaining(7).value().has_value());
  }
  SECTION("another member leads") {
    member.lessor().follow();
    CHECK(told->value().error() == Errc::not_leader);
  }
  SECTION("this member leads in another term, and the lease begins anew") {
    member.lessor().lead(Term{3});
    CHECK(told->value().error() == Errc::not_leader);
    CHECK(renew(member.lessor(), 7)->value().value() == 10);
  }
}

TEST_CASE("An expiry whose proposal failed is handed out again", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));
  member.advance(10s);
  CHECK(member.lessor().take_expired().ids == Ids{7});

  member.lessor().expiry_failed(7);

  CHECK(member.lessor().take_expired().ids.empty());
  // The proposal may yet be committed: too late for a renewal.
  const Told told = renew(member.lessor(), 7);
  CHECK_FALSE(told->has_value());
  CHECK(member.lessor().next_expiry().has_value());
  member.advance(1s);
  CHECK(member.lessor().take_expired().ids == Ids{7});
  must(member.machine().revoke(7, 1));
  CHECK(told->value().value() == 0);
}

TEST_CASE("With a new leader all leases begin anew, and last an election timeout longer",
          "[lease]") {
  Member member({.election_timeout = 1500ms});
  must(member.machine().grant(7, 10));
  must(member.machine().grant(8, 20));
  member.machine().set_checkpoint(8, 3);
  member.advance(100s);
  CHECK(member.lessor().take_expired().ids.empty());
  CHECK(renew(member.lessor(), 7)->value().error() == Errc::not_leader);
  CHECK(member.lessor().remaining(7).error() == Errc::not_leader);

  member.lessor().lead(Term{2});
  CHECK(seconds_left(member.lessor(), 7) == 11);
  CHECK(seconds_left(member.lessor(), 8) == 21);
  member.lessor().resume_checkpoints(Term{2});
  CHECK(seconds_left(member.lessor(), 8) == 3);  // of which a checkpoint knew
  member.advance(2s);
  member.lessor().lead(Term{2});  // is known

  CHECK(seconds_left(member.lessor(), 7) == 9);
}

TEST_CASE("No more leases end in a second than may", "[lease]") {
  Member member({.max_expired_per_second = 3});
  member.lessor().lead(Term{1});
  for (std::int64_t id = 1; id <= 5; ++id)
    must(member.machine().grant(id, 10));
  member.advance(10s);

  CHECK(member.lessor().take_expired().ids.size() == 3);
  CHECK(member.lessor().take_expired().ids.empty());
  member.advance(500ms);
  CHECK(member.lessor().take_expired().ids.empty());
  CHECK(member.lessor().next_expiry().has_value());
  member.advance(500ms);

  CHECK(member.lessor().take_expired().ids.size() == 2);
}

TEST_CASE("An idle server is woken when a lease expires before the next one", "[lease]") {
  int earlier = 0;
  Member member({.on_earlier_expiry = [&] { ++earlier; }});
  must(member.machine().grant(1, 10));
  CHECK(earlier == 0);
  member.lessor().lead(Term{1});

  must(member.machine().grant(2, 20));
  CHECK(earlier == 0);
  must(member.machine().grant(3, 5));

  CHECK(earlier == 1);
}

TEST_CASE("A lease that is revoked and granted again at once lasts as long as a new one",
          "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));
  member.advance(9s);

  member.machine().apply({command_of(revoke_of(7)), command_of(grant_of(7, 10))});

  CHECK(seconds_left(member.lessor(), 7) == 10);
  member.advance(5s);
  CHECK(member.lessor().take_expired().ids.empty());
}

TEST_CASE("Leases that come and go leave nothing behind", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(1, 1000));
  for (int round = 0; round < 3; ++round) {
    std::vector<Command> commands;
    for (std::int64_t id = 2; id < 1500; ++id) {
      commands.push_back(command_of(grant_of(id, 2000)));
      commands.push_back(command_of(revoke_of(id)));
    }
    member.machine().apply(commands);
  }
  member.advance(1000s);

  CHECK(member.lessor().take_expired().ids == Ids{1});
}

TEST_CASE("After a snapshot its leases count, and no others", "[lease]") {
  Member from;
  must(from.machine().grant(7, 10));
  Member member;
  must(member.machine().grant(8, 10));

  must(member.machine().restore(from.machine().capture(), 40));
  member.lessor().lead(Term{1});

  CHECK(seconds_left(member.lessor(), 7) == 11);
  CHECK_FALSE(member.lessor().remaining(8).value().has_value());
}

TEST_CASE("After a restart the leases are known", "[lease]") {
  Member member;
  must(member.machine().grant(7, 10));

  member.restart();
  member.lessor().lead(Term{1});

  CHECK(seconds_left(member.lessor(), 7) == 11);
}

TEST_CASE("A checkpoint does not renew a lease, and goes with it", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 20));
  must(member.machine().grant(8, 20));
  member.advance(5s);
  for (const std::int64_t id : {7, 8})
    member.machine().set_checkpoint(id, 9);
  CHECK(seconds_left(member.lessor(), 7) == 15);
  CHECK(member.lessor().counts().granted == 2);

  member.machine().set_checkpoint(7, 0);
  must(member.machine().revoke(8));
  member.lessor().lead(Term{2});
  member.lessor().resume_checkpoints(Term{2});

  CHECK(seconds_left(member.lessor(), 7) == 21);
  CHECK_FALSE(member.lessor().remaining(8).value().has_value());
}

TEST_CASE("A checkpoint does not shorten a lease that the new leader has renewed", "[lease]") {
  Member member;
  must(member.machine().grant(7, 20));
  member.machine().set_checkpoint(7, 2);
  member.lessor().lead(Term{2});
  CHECK(renew(member.lessor(), 7)->value().value() == 20);
  member.lessor().resume_checkpoints(Term{2});
  CHECK(seconds_left(member.lessor(), 7) == 21);
}

TEST_CASE("Checkpoints are due for the unrenewed leases that end first", "[lease]") {
  using Due = std::vector<lease::Checkpoint>;
  Member member;
  must(member.machine().grant(7, 3000));
  must(member.machine().grant(8, 2000));
  must(member.machine().grant(9, 1000));
  member.machine().set_checkpoint(8, 1500);
  member.lessor().lead(Term{1});
  member.advance(1500ms);
  CHECK(member.lessor().due_checkpoints(9).empty());
  member.lessor().resume_checkpoints(Term{1});
  (void)renew(member.lessor(), 9);

  CHECK(member.lessor().due_checkpoints(9) == Due{{8, 1499}, {7, 3000}});
  CHECK(member.lessor().due_checkpoints(1) == Due{{8, 1499}});
  member.advance(lease::kCheckpointInterval);
  CHECK(member.lessor().due_checkpoints(1) == Due{{9, 1000}});
}

TEST_CASE("A lease that has expired may be granted again", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));
  member.advance(10s);
  CHECK(member.lessor().take_expired().ids == Ids{7});
  must(member.machine().revoke(7, 1));
  must(member.machine().grant(7, 10));

  CHECK(renew(member.lessor(), 7)->value().value() == 10);
  member.advance(10s);
  CHECK(member.lessor().take_expired().ids == Ids{7});
  CHECK(member.lessor().counts().expired == 2);
}

TEST_CASE("Who waits for the end of a lease hears when a snapshot takes its place", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));
  member.machine().set_checkpoint(7, 5);
  member.advance(10s);
  CHECK(member.lessor().take_expired().ids == Ids{7});
  const Told told = renew(member.lessor(), 7);

  must(member.machine().restore(Member().machine().capture(), 40));

  CHECK(told->value().error() == Errc::not_leader);
  member.lessor().lead(Term{2});
  CHECK_FALSE(member.lessor().remaining(7).value().has_value());
}

TEST_CASE("A member that does not lead any more ends no lease", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));
  member.advance(10s);

  member.lessor().follow();

  CHECK_FALSE(member.lessor().term().has_value());
  CHECK_FALSE(member.lessor().next_expiry().has_value());
  CHECK(member.lessor().take_expired().ids.empty());
}

TEST_CASE("A failure that concerns no expiry changes nothing", "[lease]") {
  Member member;
  member.lessor().lead(Term{1});
  must(member.machine().grant(7, 10));

  member.lessor().expiry_failed(7);
  member.lessor().expiry_failed(8);

  CHECK(seconds_left(member.lessor(), 7) == 10);
  CHECK(renew(member.lessor(), 7)->value().value() == 10);
}

TEST_CASE("Leases end in the order of their deadlines, each as soon as it is due", "[lease]") {
  Member member({.election_timeout = 1000ms});
  constexpr std::int64_t count = 20;
  // In no order: seven and twenty have no divisor in common.
  for (std::int64_t id = 0; id < count; ++id)
    must(member.machine().grant(id + 1, 10 + id * 7 % count));
  member.lessor().lead(Term{1});

  for (std::int64_t ttl = 10; ttl < 10 + count; ++ttl) {
    const auto due = Clock::time_point(1000s) + 1s + std::chrono::seconds(ttl);
    member.advance(due - 500ms - member.now());
    CHECK(member.lessor().take_expired().ids.empty());
    CHECK(member.lessor().next_expiry() == due);
    member.advance(500ms);
    CHECK(member.lessor().take_expired().ids.size() == 1);
  }
}

}  // namespace kvstore::test
