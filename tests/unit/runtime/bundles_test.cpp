// When the waiting commands of a session are sent.
#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>

#include "base/envelope.hpp"
#include "runtime/session_commands.hpp"

namespace raftkit::test::bundles {

/// It notes how many commands each entry has, and never answers.
struct SilentRoute final : runtime::SessionRoute {
  void propose(const boost::asio::any_io_executor& /*strand*/,
               const SessionRequest& request,
               const Terms& /*terms*/,
               OnOutcome /*on_outcome*/) override {
    int& count = entries.emplace_back();
    for (base::Items items(std::get<SessionCommand>(request).command.view()); items.next();)
      ++count;
  }

  std::vector<int> entries;
};

TEST_CASE("A lone command is sent at once, a few wait for its answer, and a burst does not") {
  boost::asio::io_context context;
  const auto route = std::make_shared<SilentRoute>();
  const auto link = std::make_shared<runtime::SessionLink>(
      runtime::SessionLink{context.get_executor(), context.get_executor(), route});
  const auto session =
      std::make_shared<runtime::SessionCommands>(link, SessionClientOptions(), SessionId{1});
  const auto entries_after = [&](int commands) {
    for (; commands > 0; --commands)
      session->propose(base::envelope_of({.number = 1}), {}, {}, runtime::Bundling::allowed);
    context.restart();
    context.poll();
    return route->entries;
  };

  CHECK(entries_after(1) == std::vector{1});
  CHECK(entries_after(7) == std::vector{1});
  CHECK(entries_after(13) == std::vector{1, 20});
}

}  // namespace raftkit::test::bundles
