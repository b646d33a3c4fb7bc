// Calls to another host that meet the limits of its connection.
#include "raftkit/retry.hpp"

#include "unit/service/deployment.hpp"

namespace raftkit::test::deployed {

/// On a busy machine, a host that copies this much data must not look silent.
constexpr int kPatientTimeout = 5'000;

TEST_CASE("An answer that no message can hold ends its call, and holds up no other") {
  Deployment deployment(Mode::placed_elsewhere, true, kPatientTimeout);
  const Service& caller = deployment.caller();

  const auto command = caller.propose(Bytes::copy_of("huge"));
  const auto query = caller.query(Bytes::copy_of(std::to_string(65 * kMebibyte)));

  CHECK(error_of(command) == Errc::commit_unknown);
  CHECK_THAT(message_of(command), Catch::Contains("too large"));
  CHECK(error_of(query) == Errc::message_too_large);
  CHECK(deployment.probes.queries == 1);
  CHECK(ask(caller, "a") == "2");
}

TEST_CASE("Answers that exceed the queue wait for room, and no query runs twice") {
  constexpr int queries = 24;
  std::atomic<int> answered = 0;
  Deployment deployment(Mode::placed_elsewhere, true, kPatientTimeout);

  for (int each = 0; each < queries; ++each) {
    deployment.caller().query(Bytes::copy_of(std::to_string(8 * kMebibyte)),
                              {},
                              [&](const Result<Bytes>& given) { answered += given ? 1 : 0; });
  }

  for (int seen = 0; seen < queries; seen = answered)
    wait_until([&] { return answered > seen; });
  CHECK(deployment.probes.queries == queries);
}

TEST_CASE("Commands without sessions that exceed the queue leave no caller in doubt") {
  constexpr int commands = 100;
  std::atomic<int> applied = 0;
  std::atomic<int> ended = 0;
  std::atomic<int> unknown = 0;
  Deployment deployment(Mode::placed_elsewhere, false, kPatientTimeout);
  const Bytes command = Probed::filler(kMebibyte);

  for (int each = 0; each < commands; ++each) {
    deployment.caller().propose(command, {}, [&](const Result<ProposeResult>& done) {
      applied += done ? 1 : 0;
      unknown += done || may_retry(done.error().code()) ? 0 : 1;
      ++ended;
    });
  }

  for (int seen = 0; seen < commands; seen = ended)
    wait_until([&] { return ended > seen; });
  CHECK(unknown == 0);
  CHECK(must(deployment.caller().query({})).view() == std::to_string(applied));
}

}  // namespace raftkit::test::deployed
