// What waits for an application's executor is bounded.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>

#include "runtime/answers.hpp"
#include "runtime/observers.hpp"
#include "support/printing.hpp"

namespace raftkit::test {

TEST_CASE("An observer that is far behind skips to the newest status of each group", "[host]") {
  constexpr std::uint64_t changes = 100'000;
  boost::asio::io_context context;
  std::map<GroupId, Term> newest;
  const auto observer = std::make_shared<runtime::Observer>(
      context.get_executor(),
      [&](const NodeStatus& status) { newest[status.group] = status.term; });

  for (std::uint64_t term = 1; term <= changes; ++term) {
    NodeStatus status;
    status.group = GroupId{term <= 2 ? 1U : 2U};
    status.term = Term{term};
    observer->tell(status);
  }

  CHECK(context.run() < changes / 2);
  CHECK(newest[GroupId{1}] == Term{2});
  CHECK(newest[GroupId{2}] == Term{changes});
}

TEST_CASE("Requests are refused while 256 MiB of them wait for the handler", "[host]") {
  boost::asio::io_context context;
  const auto ignore = [](const auto&...) {};
  runtime::Answers answers(context.get_executor(), context.get_executor(), ignore, ignore);
  const Bytes request = Bytes::copy_of(std::string(std::size_t{1} << 20, 'x'));
  for (std::uint64_t id = 0; id < 256; ++id)
    REQUIRE(answers.ask(NodeId{1}, id, request));

  CHECK_FALSE(answers.ask(NodeId{1}, 256, request));

  context.run();
  CHECK(answers.ask(NodeId{1}, 257, request));
}

}  // namespace raftkit::test
