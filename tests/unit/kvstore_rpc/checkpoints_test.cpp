// Leases under leaders that keep changing.
#include <catch2/catch.hpp>

#include "lone_server.hpp"
#include "state_machine/features.hpp"

namespace kvstore::test::checkpoints_test {

namespace {

using namespace std::chrono_literals;
using etcdserverpb::LeaseKeepAliveResponse;

struct WithLease : LoneServer {
  explicit WithLease(Level level = kNewestLevel) {
    must(machine.apply_one<EmptyResponse>(
        level_change(FeatureLevelChange::RAISE, number_of(level))));
    provide_lease(7);  // for 60 s
    elect_again();
  }

  /// Empty: the lease has ended.
  [[nodiscard]] std::optional<std::int64_t> checkpoint() const {
    const auto lease = mvcc::find_lease(*machine.view(), 7).value();
    return lease ? std::optional(lease->remaining) : std::nullopt;
  }
  void lead_for(std::chrono::seconds time) {
    advance(time);
    checkpointer.record();
  }
  /// The TTL that the client is told; empty: the stream ends with an error.
  std::optional<std::int64_t> renew() {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(7);
    const auto stream = ask<LeaseKeepAliveResponse>("/etcdserverpb.Lease/LeaseKeepAlive", request);
    run_until([&] { return stream->status || !stream->responses.empty(); });
    return stream->status ? std::nullopt : std::optional(stream->responses[0].ttl());
  }
};

}  // namespace

TEST_CASE("A lease that is not renewed ends in time, although no leader lasts for its TTL",
          "[kvstore][lease]") {
  WithLease server;
  for (const std::int64_t left : {40, 20}) {
    server.lead_for(20s);
    CHECK(server.checkpoint() == left);
    server.elect_again();
  }
  server.advance(19s);
  CHECK(server.checkpoint().has_value());
  server.advance(1s);
  CHECK_FALSE(server.checkpoint().has_value());
}

TEST_CASE("A renewal is acknowledged only when the log has removed the checkpoint",
          "[kvstore][lease]") {
  WithLease server;
  server.lead_for(50s);
  server.write_failure = raftkit::Errc::commit_unknown;
  CHECK_FALSE(server.renew().has_value());
  server.write_failure = {};

  CHECK(server.renew() == 60);

  CHECK(server.checkpoint() == 0);
  server.elect_again();
  server.advance(60s);
  CHECK(server.checkpoint().has_value());
}

TEST_CASE("A lease that its client renews costs no write", "[kvstore][lease]") {
  WithLease server;
  const std::uint64_t applied = server.machine.applied();
  for (int round = 0; round < 5; ++round) {
    CHECK(server.renew() == 60);
    server.lead_for(20s);
  }
  CHECK(server.machine.applied() == applied);
}

TEST_CASE("No checkpoint is proposed while a member of the previous release may lead",
          "[kvstore][lease]") {
  WithLease server(kPreviousReleaseLevel);
  const std::uint64_t applied = server.machine.applied();
  server.lead_for(20s);
  CHECK(server.machine.applied() == applied);
}

TEST_CASE("A new leader uses no checkpoint before it has applied the whole log",
          "[kvstore][lease]") {
  WithLease server;
  server.lead_for(50s);
  server.read_failure = raftkit::Errc::timed_out;
  server.elect_again();
  server.lead_for(59s);
  CHECK(server.checkpoint() == 10);
}

}  // namespace kvstore::test::checkpoints_test
