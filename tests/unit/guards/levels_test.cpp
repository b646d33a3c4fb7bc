// Versions of the application's commands, on each way to start a member.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include <catch2/catch.hpp>

#include "raftkit/session_client.hpp"
#include "raftkit/stored_sessions.hpp"

#include "support/account.hpp"
#include "support/printing.hpp"
#include "unit/guards/deployment.hpp"

namespace raftkit::test::guards::levels {

namespace {

using boost::asio::use_future;

auto all_paths() {
  return Catch::Generators::values({Path::node, Path::launch, Path::host, Path::launch_host});
}

Setup release(std::uint32_t number, Setup setup = {}) {
  setup.machine = [number] { return std::make_unique<Account>(number); };
  return setup;
}

bool reaches_level(Deployment& group, std::size_t member, std::uint32_t level) {
  return eventually([&] {
    const NodeStatus status = group.node(member).status();
    return status.published && status.membership->level == level;
  });
}

bool has_balance(Deployment& group, std::size_t member, std::int64_t balance) {
  return eventually([&] {
    return dynamic_cast<Account&>(group.node(member).state_machine()).balance == balance;
  });
}

void restart_at_level(Deployment& group,
                      std::size_t member,
                      const Setup& setup,
                      std::uint32_t level) {
  REQUIRE(group.start(member, setup));
  REQUIRE(reaches_level(group, member, level));
}

}  // namespace

TEST_CASE("A new command is refused until the last data member is upgraded", "[levels]") {
  Deployment group(GENERATE(all_paths()));
  const Setup shape{.has_witness = GENERATE(false, true)};
  const std::size_t last = shape.has_witness ? 1 : 2;
  group.found(release(1, shape));
  REQUIRE(group.commits(0, "deposit"));

  for (std::size_t member = 0; member < last; ++member)
    restart_at_level(group, member, release(2, shape), 1);
  CHECK(group.propose(0, "fee") == Errc::level_too_low);
  CHECK(group.propose(last, "fee") == Errc::level_too_low);
  CHECK(group.propose(0, "garbage") == Errc::invalid_argument);

  REQUIRE(group.start(last, release(2, shape)));
  CHECK(group.propose(last, "fee") !=
        Errc::level_too_low);  // It waits for the member's publication.
  CHECK((has_balance(group, 0, 93) && has_balance(group, last, 93)));
}

TEST_CASE("A held level allows a rollback, and rises when the hold ends", "[levels]") {
  Deployment group(GENERATE(all_paths()));
  const Setup held =
      release(2, {.founders = 1, .tune = [](NodeOptions& node) { node.held_level = 1; }});
  group.found(held);
  CHECK(group.node(0).async_propose(Bytes::copy_of("deposit"), use_future).get().result.view() ==
        "100 at level 1");
  CHECK(group.propose(0, "fee") == Errc::level_too_low);
  group.node(0).async_snapshot(use_future).get();

  restart_at_level(group, 0, release(1, {.founders = 1}), 1);
  restart_at_level(group, 0, held, 1);
  group.node(0).hold_level({});

  CHECK(group.node(0).async_propose(Bytes::copy_of("fee"), use_future).get().result.view() ==
        "93 at level 2");
  restart_at_level(group, 0, held, 2);
}

TEST_CASE("A program that is too old stops with the reason, and loses nothing", "[levels]") {
  Deployment group(GENERATE(all_paths()));
  group.found(release(2, {.founders = 1}));
  REQUIRE(group.commits(0, "fee"));
  if (GENERATE(false, true)) group.node(0).async_snapshot(use_future).get();

  const auto started = group.start(0, release(1, {.founders = 1}));

  CHECK_THAT((started ? group.failure(0) : started.error()).message(),
             Catch::Contains("commands of version 2"));
  restart_at_level(group, 0, release(2, {.founders = 1}), 2);
  CHECK(has_balance(group, 0, -7));
}

TEST_CASE("A backup keeps its level", "[levels]") {
  Deployment original(Path::node);
  original.found(release(2, {.founders = 1}));
  REQUIRE(original.commits(0, "fee"));
  const std::string file = original.directory(0) + "/backup";
  REQUIRE(original.node(0).async_backup(file, {}, use_future).get());
  Deployment group(GENERATE(Path::launch, Path::host, Path::launch_host));

  CHECK(group.start(0, release(1, {.seed = seed_from_backup(file)})).error() ==
        Errc::not_supported);

  REQUIRE(group.start(0, release(2, {.seed = seed_from_backup(file)})));
  CHECK(group.node(0).status().membership->level == 2);
}

TEST_CASE("Both kinds of sessions pass versions and levels on", "[levels]") {
  const Command fee{.id = {Term{1}, Index{2}},
                    .payload = encode_plain_command(Bytes::copy_of("fee"), 0).value(),
                    .level = 2};
  const auto wrapped = SessionStateMachine::create(std::make_unique<Account>(2), nullptr).value();
  Bytes result;
  std::uint32_t level = 0;

  static_cast<void>(
      StoredSessions(nullptr).apply({&fee, 1}, {&result, 1}, [&](const Command& inner) {
        level = inner.level;
        return Bytes();
      }));
  wrapped->apply({&fee, 1}, fee.id, {&result, 1});

  CHECK(level == 2);
  CHECK(decode_session_answer(result)->response.view() == "-7 at level 2");
  CHECK(wrapped->command_versions().of(fee.payload) == 2);
  CHECK(wrapped->command_versions().of(encode_session_request(OpenSession{}, 0).value()) == 0);
}

TEST_CASE("A forwarded session request is applied once, and keeps to the level", "[levels]") {
  Deployment group(Path::node);
  const auto clock = make_cluster_clock();
  group.found({.founders = 1, .machine = [clock] {
                 return SessionStateMachine::create(std::make_unique<Account>(1), clock).value();
               }});
  const auto send = [&](const SessionRequest& request, const auto& token) {
    return Session::async_forward(group.node(0), clock, request, token);
  };
  const SessionId session{send(OpenSession{}, use_future).get().index.value};
  const SessionCommand deposit{session, 1, 1, Bytes::copy_of("deposit")};

  send(deposit, use_future).get();
  CHECK(send(deposit, use_future).get().result.view() == "100 at level 1");
  CHECK(outcome_of([&](const auto& done) {
          send(SessionCommand{session, 2, 1, Bytes::copy_of("fee")}, done);
        }) == Errc::level_too_low);
  send(CloseSession{session}, use_future).get();
  CHECK(outcome_of([&](const auto& done) { send(deposit, done); }) == Errc::session_expired);
}

}  // namespace raftkit::test::guards::levels
