#include "runtime/requests.hpp"

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>

using raftkit::Bytes;
using raftkit::Errc;
using raftkit::error_code;
using raftkit::NodeId;
using raftkit::PeerState;
using raftkit::Result;
using raftkit::runtime::Requests;

namespace {

constexpr NodeId kSelf{1};
constexpr std::uint32_t kTimeoutTicks = 10;

/// Notes what it is to carry.
class RequestCarrier final : public raftkit::RequestTransport {
 public:
  void set_request_handler(raftkit::RequestHandler&) override {}
  Result<void> send_request(NodeId to, std::uint64_t id, Bytes) override {
    if (to == NodeId{9}) return Errc::peer_not_found;
    asked.push_back(id);
    return {};
  }
  Result<void> send_reply(NodeId, std::uint64_t, Result<Bytes> reply) override {
    if (reply && is_full) return Errc::overloaded;
    replies.push_back(std::move(reply));
    return {};
  }

  std::vector<std::uint64_t> asked;  ///< IDs
  std::vector<Result<Bytes>> replies;
  bool is_full = false;  ///< takes only errors
};

/// Node 1, without the node.
struct World {
  explicit World(raftkit::RequestAnswer answer = nullptr)
      : requests(
            std::make_unique<Requests>(context.get_executor(),
                                       context.get_executor(),
                                       raftkit::runtime::RequestOptions{
                                           kSelf, 100, kTimeoutTicks, 10, 2, std::move(answer)})) {
    requests->use(transport);
  }

  /// What becomes of it is in `outcomes`.
  void ask(std::uint64_t to, const std::string& request = "") {
    requests->ask(NodeId{to},
                  Bytes::copy_of(request),
                  {[this, to](error_code code, const Bytes& reply) {
                     outcomes.push_back(std::to_string(to) + ": " +
                                        (code ? code.message() : std::string(reply.view())));
                   },
                   context.get_executor()});
  }
  // NOLINTNEXTLINE(readability-make-member-function-const): it changes what the requests hold
  void tick(std::uint32_t times) {
    for (std::uint32_t i = 0; i < times; ++i)
      requests->tick();
  }
  /// All outcomes since the last call.
  std::vector<std::string> happened() {
    context.restart();
    context.poll();
    return std::exchange(outcomes, {});
  }

  std::vector<std::string> outcomes;
  boost::asio::io_context context;
  RequestCarrier transport;
  std::unique_ptr<Requests> requests;
};

std::string words(std::uint64_t to, Errc code) {
  return std::to_string(to) + ": " + make_error_code(code).message();
}

using Outcomes = std::vector<std::string>;

}  // namespace

TEST_CASE("A reply reaches the caller that waits for it", "[runtime][requests]") {
  World world;
  world.ask(2);
  world.ask(2);
  REQUIRE(world.transport.asked == std::vector<std::uint64_t>{100, 101});
  world.requests->on_reply(NodeId{2}, 101, Bytes::copy_of("second"));
  world.requests->on_reply(NodeId{2}, 100, Errc::not_leader);
  CHECK(world.happened() == Outcomes{"2: second", words(2, Errc::not_leader)});
}

TEST_CASE("A reply counts only if it comes from the node that was asked", "[runtime][requests]") {
  World world;
  world.ask(2);
  world.requests->on_reply(NodeId{3}, 100, Bytes::copy_of("forged"));
  CHECK(world.happened().empty());
}

TEST_CASE("A request without a reply ends in time, and its late reply is ignored",
          "[runtime][requests]") {
  World world;
  world.ask(2);
  world.tick(kTimeoutTicks);
  CHECK(world.happened().empty());
  world.tick(1);
  CHECK(world.happened() == Outcomes{words(2, Errc::timed_out)});
  world.requests->on_reply(NodeId{2}, 100, Bytes::copy_of("late"));
  CHECK(world.happened().empty());
}

TEST_CASE("A broken connection ends the requests that wait for its peer", "[runtime][requests]") {
  const bool is_way_back = GENERATE(true, false);
  World world;
  world.ask(2);
  world.ask(3);
  if (is_way_back)
    world.requests->on_lost(NodeId{2});
  else
    world.requests->on_peer({NodeId{2}, PeerState::disconnected, Errc::peer_unreachable});
  CHECK(world.happened() == Outcomes{words(2, Errc::peer_unreachable)});
}

TEST_CASE("A peer that is connected, or sent too much, breaks off no request",
          "[runtime][requests]") {
  World world;
  world.ask(2);
  for (const auto state : {PeerState::connecting, PeerState::connected, PeerState::dropping})
    world.requests->on_peer({NodeId{2}, state, error_code{}});
  CHECK(world.happened().empty());
}

TEST_CASE("Requests over a limit are refused, and nothing is sent", "[runtime][requests]") {
  World world;
  world.ask(2, "eleven byte");
  world.ask(2, "ten bytes.");
  world.ask(2);
  world.ask(2);
  world.ask(3);
  CHECK(world.happened() ==
        Outcomes{words(2, Errc::message_too_large), words(2, Errc::overloaded)});
  CHECK(world.transport.asked.size() == 3);
}

TEST_CASE("What the transport refuses is refused", "[runtime][requests]") {
  World world;
  world.ask(9);
  CHECK(world.happened() == Outcomes{words(9, Errc::peer_not_found)});
}

TEST_CASE("A node that stops answers all that wait, and asks no more", "[runtime][requests]") {
  World world;
  world.ask(2);
  world.ask(3);
  world.requests->stop();
  world.ask(4);
  const std::string stopped = make_error_code(Errc::stopped).message();
  CHECK(world.happened() == Outcomes{"2: " + stopped, "3: " + stopped, "4: " + stopped});
  CHECK(world.transport.asked.size() == 2);
}

TEST_CASE("A node answers itself", "[runtime][requests]") {
  World world([](NodeId from, const Bytes& request, const auto& reply) {
    CHECK(from == kSelf);
    reply(request);
  });
  world.ask(1, "me");
  CHECK(world.happened() == Outcomes{"1: me"});
  CHECK(world.transport.asked.empty());
}

TEST_CASE("Others get what the embedder replies, within the limit", "[runtime][requests]") {
  World world([](NodeId, const Bytes& request, const auto& reply) { reply(request); });
  world.requests->on_request(NodeId{2}, 5, Bytes::copy_of("hi"));
  world.requests->on_request(NodeId{2}, 6, Bytes::copy_of("more than ten"));
  world.happened();
  const auto& replies = world.transport.replies;
  REQUIRE(replies.size() == 2);
  CHECK(replies[0].value().view() == "hi");
  CHECK(replies[1].error() == Errc::message_too_large);
}

TEST_CASE("A caller is told why no reply can be sent to it", "[runtime][requests]") {
  World world([](NodeId, const Bytes& request, const auto& reply) { reply(request); });
  world.transport.is_full = true;
  world.requests->on_request(NodeId{2}, 5, Bytes::copy_of("hi"));
  world.happened();
  REQUIRE(world.transport.replies.size() == 1);
  CHECK(world.transport.replies[0].error() == Errc::overloaded);
}

TEST_CASE("An embedder that answers nothing does not let others wait", "[runtime][requests]") {
  World world;
  world.ask(1);
  CHECK(world.happened() == Outcomes{words(1, Errc::not_supported)});
  world.requests->on_request(NodeId{2}, 5, {});
  REQUIRE(world.transport.replies.size() == 1);
  CHECK(world.transport.replies[0].error() == Errc::not_supported);
}

TEST_CASE("Over a transport that carries no requests a node asks only itself",
          "[runtime][requests]") {
  World world;
  const auto echo = [](NodeId, const Bytes& request, const auto& reply) { reply(request); };
  world.requests = std::make_unique<Requests>(
      world.context.get_executor(),
      world.context.get_executor(),
      raftkit::runtime::RequestOptions{kSelf, 100, kTimeoutTicks, 10, 2, echo});
  world.ask(1, "me");
  world.ask(2);
  CHECK(world.happened() == Outcomes{words(2, Errc::not_supported), "1: me"});
}

TEST_CASE("A reply after the node's end does nothing", "[runtime][requests]") {
  std::function<void(Result<Bytes>)> reply;
  World world([&](NodeId, const Bytes&, const auto& to_caller) { reply = to_caller; });
  world.requests->on_request(NodeId{2}, 5, {});
  world.happened();
  REQUIRE(reply);
  SECTION("while it is stopped") {
    world.requests->stop();
  }
  SECTION("when it is gone") {
    world.requests->stop();
    world.requests.reset();
  }
  reply(Bytes::copy_of("late"));
  world.happened();
  CHECK(world.transport.replies.empty());
}

TEST_CASE("The embedder is not asked any more when the node has stopped", "[runtime][requests]") {
  int calls = 0;
  World world([&](NodeId, const Bytes&, const auto&) { ++calls; });
  world.requests->on_request(NodeId{2}, 5, {});
  world.requests->stop();
  bool is_drained = false;
  world.requests->when_drained([&] { is_drained = true; });
  world.happened();
  CHECK(is_drained);
  CHECK(calls == 0);
}
