// A client that opens its own sessions, on a route whose outcomes the test gives.
#include "runtime/session_commands.hpp"

#include <catch2/catch.hpp>

#include "sessions/encoding.hpp"

namespace raftkit::test::session_commands {

class ScriptedRoute final : public runtime::SessionRoute {
 public:
  void propose(const boost::asio::any_io_executor& /*strand*/,
               const SessionRequest& request,
               const Terms& /*terms*/,
               OnOutcome on_outcome) override {
    sent.emplace_back(request, std::move(on_outcome));
  }
  void after(const boost::asio::any_io_executor& /*strand*/,
             std::chrono::milliseconds /*pause*/,
             std::function<void()> then) override {
    then();
  }

  std::deque<std::pair<SessionRequest, OnOutcome>> sent;
};

struct Client {
  void propose() {
    commands->propose(Bytes::copy_of("a"),
                      0,
                      {[this](error_code code, const ProposeResult&) { outcomes.push_back(code); },
                       context.get_executor()});
  }
  /// Ends the oldest request, and returns its session, or 0 if it opens one.
  std::uint64_t end(error_code code, SessionStatus status = {}, std::uint64_t index = 0) {
    REQUIRE_FALSE(route->sent.empty());
    auto [request, on_outcome] = std::move(route->sent.front());
    route->sent.pop_front();
    on_outcome(code, {Index{index}, sessions::encode_answer({status, Index{index}, {}})});
    context.restart();
    context.poll();
    const auto* command = std::get_if<SessionCommand>(&request);
    return command == nullptr ? 0 : command->session.value;
  }

  boost::asio::io_context context;
  std::shared_ptr<ScriptedRoute> route = std::make_shared<ScriptedRoute>();
  std::shared_ptr<runtime::SessionCommands> commands = std::make_shared<runtime::SessionCommands>(
      std::make_shared<runtime::SessionLink>(
          runtime::SessionLink{context.get_executor(), context.get_executor(), route}),
      SessionClientOptions(),
      SessionId());
  std::vector<error_code> outcomes;
};

TEST_CASE("A command that no session has applied is repeated in a new one", "[runtime][sessions]") {
  Client client;
  client.propose();
  REQUIRE(client.end({}, SessionStatus::opened, 7) == 0);
  if (GENERATE(false, true)) REQUIRE(client.end(Errc::proposal_dropped) == 7);

  REQUIRE(client.end({}, SessionStatus::expired) == 7);
  REQUIRE(client.end({}, SessionStatus::opened, 9) == 0);
  REQUIRE(client.end({}, SessionStatus::applied, 10) == 9);

  CHECK(client.outcomes == std::vector{error_code()});
}

TEST_CASE("A command whose outcome is unknown is never repeated in a new session",
          "[runtime][sessions]") {
  Client client;
  client.propose();
  REQUIRE(client.end({}, SessionStatus::opened, 7) == 0);
  REQUIRE(client.end(Errc::commit_unknown) == 7);
  if (GENERATE(false, true)) REQUIRE(client.end(Errc::no_leader) == 7);

  REQUIRE(client.end({}, SessionStatus::expired) == 7);

  CHECK(client.route->sent.empty());
  CHECK(client.outcomes == std::vector{make_error_code(Errc::commit_unknown)});
}

TEST_CASE("An outcome stays unknown while the command waits for an older one",
          "[runtime][sessions]") {
  Client client;
  client.propose();
  client.propose();
  REQUIRE(client.end({}, SessionStatus::opened, 7) == 0);
  std::swap(client.route->sent.front(), client.route->sent.back());
  REQUIRE(client.end(Errc::commit_unknown) == 7);
  std::swap(client.route->sent.front(), client.route->sent.back());
  REQUIRE(client.end({}, SessionStatus::refused) == 7);
  REQUIRE(client.end({}, SessionStatus::applied, 8) == 7);

  REQUIRE(client.end({}, SessionStatus::expired) == 7);

  CHECK(client.route->sent.empty());
  CHECK(client.outcomes == std::vector{error_code(), make_error_code(Errc::commit_unknown)});
}

}  // namespace raftkit::test::session_commands
