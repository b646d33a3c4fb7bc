// Node::async_request, between whole nodes.
#include "raftkit/launch.hpp"

#include "support/reserved_urls.hpp"
#include "support/temporary_directory.hpp"
#include "unit/runtime/cluster.hpp"

using raftkit::Bytes;
using raftkit::Errc;
using raftkit::error_code;
using raftkit::Node;
using raftkit::NodeId;
using raftkit::test::Cluster;
using raftkit::test::get;

namespace {

using Answered = raftkit::test::Reply<Bytes>;

std::future<Answered> ask(Node& node, NodeId to, const std::string& request) {
  auto promise = std::make_shared<std::promise<Answered>>();
  node.async_request(to, Bytes::copy_of(request), [promise](error_code code, Bytes reply) {
    promise->set_value({code, std::move(reply)});
  });
  return promise->get_future();
}

/// Asks again while there is no connection yet.
Answered ask_until_connected(Node& node, NodeId to, const std::string& request) {
  const auto deadline = std::chrono::steady_clock::now() + raftkit::test::kPatience;
  while (true) {
    auto answered = get(ask(node, to, request));
    const bool is_early = answered.code == Errc::peer_unreachable;
    if (!is_early || std::chrono::steady_clock::now() > deadline) return answered;
  }
}

void echo(NodeId from,
          const Bytes& request,
          const std::function<void(raftkit::Result<Bytes>)>& reply) {
  reply(Bytes::copy_of(to_string(from) + " asks " + std::string(request.view())));
}

/// Two members over TCP.
class TwoMembers {
 public:
  TwoMembers() = default;
  ~TwoMembers() {
    context_.stop();
    if (thread_.joinable()) thread_.join();
  }
  TwoMembers(const TwoMembers&) = delete;
  TwoMembers(TwoMembers&&) = delete;
  TwoMembers& operator=(const TwoMembers&) = delete;
  TwoMembers& operator=(TwoMembers&&) = delete;

  void start() {
    for (const std::size_t i : {0U, 1U}) {
      auto launched = launch(context_.get_executor(), options(i));
      REQUIRE(launched);
      members_.at(i) = *std::move(launched);
    }
    thread_ = std::thread([this] { context_.run(); });
  }
  Node& node(std::size_t i) { return members_.at(i)->node(); }

 private:
  [[nodiscard]] raftkit::LaunchOptions options(std::size_t i) const {
    raftkit::LaunchOptions options;
    options.member.name = "m" + std::to_string(i);
    options.member.data_dir = directory_ / options.member.name;
    options.member.listen_peer_urls = raftkit::config::parse_url_list(urls_.at(i)).value();
    options.member.initial_advertise_peer_urls = options.member.listen_peer_urls;
    options.member.initial_cluster = "m0=" + urls_[0] + ",m1=" + urls_[1];
    options.state_machine = [](const raftkit::StateMachineHome&)
        -> raftkit::Result<std::unique_ptr<raftkit::StateMachine>> {
      return std::make_unique<raftkit::test::Machine>();
    };
    options.answer = echo;
    return options;
  }

  raftkit::test::TemporaryDirectory directory_;
  boost::asio::io_context context_;
  raftkit::test::ReservedUrls reserved_{2};
  std::vector<std::string> urls_ = reserved_.urls();
  std::array<std::unique_ptr<raftkit::Instance>, 2> members_;
  std::thread thread_;
};

}  // namespace

TEST_CASE("Any node answers any other, and itself", "[runtime][requests]") {
  Cluster cluster(3, [](raftkit::NodeOptions& options) { options.answer = echo; });
  cluster.start_all();
  for (const std::uint64_t from : {1U, 2U, 3U}) {
    for (const std::uint64_t to : {1U, 2U, 3U}) {
      const auto answered = ask_until_connected(cluster.node(from), NodeId{to}, "x");
      CHECK_FALSE(answered.code);
      CHECK(answered.value.view() == to_string(NodeId{from}) + " asks x");
    }
  }
}

TEST_CASE("Members that were launched answer each other over TCP", "[runtime][requests]") {
  TwoMembers members;
  members.start();
  const NodeId first = members.node(0).status().id;
  const NodeId second = members.node(1).status().id;
  const auto answered = ask_until_connected(members.node(0), second, "x");
  CHECK_FALSE(answered.code);
  CHECK(answered.value.view() == to_string(first) + " asks x");
}

TEST_CASE("A request that nothing answers ends after an election timeout", "[runtime][requests]") {
  Cluster cluster(1, [](raftkit::NodeOptions& options) {
    options.answer = [](NodeId, const Bytes&, const auto&) {};
  });
  cluster.start_all();
  const auto begin = std::chrono::steady_clock::now();
  CHECK(get(ask(cluster.node(1), NodeId{1}, "")).code == Errc::timed_out);
  CHECK(std::chrono::steady_clock::now() - begin >= std::chrono::milliseconds(280));
}

TEST_CASE("Requests that wait when their node stops are answered", "[runtime][requests]") {
  std::promise<std::function<void(raftkit::Result<Bytes>)>> asked;
  Cluster cluster(1, [&](raftkit::NodeOptions& options) {
    options.election_timeout = std::chrono::milliseconds(50'000);
    options.answer = [&](NodeId, const Bytes&, const auto& reply) { asked.set_value(reply); };
  });
  cluster.start_all();
  auto waiting = ask(cluster.node(1), NodeId{1}, "");
  const auto reply = get(asked.get_future());
  cluster.stop(1);
  const auto outcome = get(std::move(waiting));
  CHECK(outcome.code == Errc::stopped);
  reply(Bytes::copy_of("when the node is gone"));
}

TEST_CASE("A node that has stopped is not asked", "[runtime][requests]") {
  Cluster cluster(1, [](raftkit::NodeOptions& options) { options.answer = echo; });
  cluster.start_all();
  get(cluster.async_stop(1));
  CHECK(get(ask(cluster.node(1), NodeId{1}, "")).code == Errc::stopped);
}
