#include "driver/peers/founders_roll.hpp"

#include <catch2/catch.hpp>

#include "driver/recovery.hpp"

namespace raftkit::driver::founders_roll_test {

namespace {

/// Node 1 among three founders.
struct Founder {
  Founder() {
    founders.voters = {NodeId{1}, NodeId{2}, NodeId{3}};
    for (const NodeId each : founders.voters)
      founders.members.push_back({each});
  }

  bool bars(std::uint64_t from, Message message) {
    Envelope envelope;
    envelope.from = NodeId{from};
    envelope.to = NodeId{1};
    envelope.message = std::move(message);
    return roll.bars(envelope, founders, kBootstrap);
  }

  Membership founders;
  FoundersRoll roll;
};

constexpr VoteRequest kEmptyRequest{.last = kBootstrap};
constexpr VoteResponse kGrant{.granted = true};

}  // namespace

TEST_CASE_METHOD(Founder, "An empty founder elects an empty one only when it has heard all") {
  CHECK(bars(2, kEmptyRequest));
  CHECK(bars(2, kGrant));

  CHECK_FALSE(bars(3, kEmptyRequest));
  CHECK_FALSE(bars(2, kGrant));
}

TEST_CASE_METHOD(Founder, "A founder's grant shows that it is empty, and its refusal does not") {
  CHECK(bars(2, kGrant));
  CHECK(bars(3, VoteResponse{.granted = false}));
  CHECK_FALSE(bars(3, kGrant));
}

TEST_CASE_METHOD(Founder, "A late founder follows and elects those that have begun") {
  CHECK_FALSE(bars(2, HeartbeatRequest{}));
  CHECK_FALSE(bars(2, VoteRequest{.last = {Term{2}, Index{2}}}));
  CHECK(bars(3, kEmptyRequest));
}

TEST_CASE_METHOD(Founder, "A founder does not wait for a witness") {
  founders.members[2].is_witness = true;
  CHECK_FALSE(bars(2, kEmptyRequest));
}

}  // namespace raftkit::driver::founders_roll_test
