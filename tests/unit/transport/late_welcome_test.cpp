// A second call that arrives while the thread that has written the first one's welcome is paused.
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/execution.hpp>
#include <boost/asio/thread_pool.hpp>
#include <catch2/catch.hpp>

#include "unit/transport/raw_peer.hpp"
#include "unit/transport/tcp_fixture.hpp"

namespace raftkit::test {
namespace {

/// Holds back the first completion for which `is_due` is true. Thread-safe.
class Pause {
 public:
  void begin_when(std::function<bool()> is_due) {
    const std::lock_guard lock(mutex_);
    is_due_ = std::move(is_due);
  }
  [[nodiscard]] bool has_begun() {
    const std::lock_guard lock(mutex_);
    return held_ != nullptr;
  }
  void end() {
    const std::lock_guard lock(mutex_);
    std::exchange(held_, nullptr)();
  }
  void pass(std::function<void()> completion) {
    const std::lock_guard lock(mutex_);
    if (!is_due_ || !is_due_()) return completion();
    is_due_ = nullptr;
    held_ = std::move(completion);
  }

 private:
  std::mutex mutex_;
  std::function<bool()> is_due_;
  std::function<void()> held_;
};

struct PausingExecutor {
  boost::asio::any_io_executor inner;
  Pause* pause;

  template <class Function>
  void execute(Function function) const {
    pause->pass([to = inner, shared = std::make_shared<Function>(std::move(function))] {
      boost::asio::post(to, std::move(*shared));
    });
  }
  [[nodiscard]] boost::asio::execution_context& query(
      boost::asio::execution::context_t context) const noexcept {
    return boost::asio::query(inner, context);
  }
  static constexpr auto query(boost::asio::execution::blocking_t) noexcept {
    return boost::asio::execution::blocking_t::never;
  }
  bool operator==(const PausingExecutor&) const noexcept = default;
};

/// It has only one thread, so the first completion after a hello is that of the welcome.
class PausingNode final : public testing::TransportNode {
 public:
  PausingNode() {
    auto options = tcp_options();
    options.linger = options.idle_timeout = options.snapshot_idle_timeout = std::chrono::minutes{1};
    transport_ = make_tcp_transport(
        PausingExecutor{thread_.get_executor(), &pause_}, options, null_log_sink());
  }
  ~PausingNode() override {
    thread_.stop();
    thread_.join();
  }
  PausingNode(const PausingNode&) = delete;
  PausingNode(PausingNode&&) = delete;
  PausingNode& operator=(const PausingNode&) = delete;
  PausingNode& operator=(PausingNode&&) = delete;

  Pause& pause() { return pause_; }
  Transport& transport() override { return *transport_; }
  void post(std::function<void()> task) override { boost::asio::post(thread_, std::move(task)); }
  std::vector<std::string> peer_urls() override { return tcp_listen_urls(*transport_); }

 private:
  boost::asio::thread_pool thread_{1};
  Pause pause_;
  std::unique_ptr<Transport> transport_;
};

struct PausingNetwork final : testing::TransportNetwork {
  Pause* pause = nullptr;

  std::unique_ptr<testing::TransportNode> make_node(NodeId) override {
    auto node = std::make_unique<PausingNode>();
    pause = &node->pause();
    return node;
  }
};

}  // namespace

TEST_CASE(
    "A connection whose welcome completes late ends only for a newer one of its peer and kind",
    "[transport][tcp]") {
  using transport::StreamKind;
  PausingNetwork network;
  const testing::TransportSuiteOptions options;
  testing::TestNode node(network, {kTestCluster, NodeId{1}, StoreId{0x501}, "n"}, options);
  transport::Hello hello;
  hello.kind = GENERATE(StreamKind::messages, StreamKind::snapshot);
  hello.cluster = kTestCluster;
  hello.from = NodeId{0xa};
  hello.to = node.id();
  hello.store = StoreId{1};

  network.pause->begin_when([&] { return node.introduction_of(NodeId{0xa}).has_value(); });
  RawPeer older(node.peer_urls()[0]);
  REQUIRE(older.greet(hello));
  node.await("the pause", [&] { return network.pause->has_begun(); });

  bool is_replaced = false;
  SECTION("The peer calls again") {
    is_replaced = true;
  }
  SECTION("The peer opens a connection of the other kind") {
    hello.kind = hello.kind == StreamKind::messages ? StreamKind::snapshot : StreamKind::messages;
  }
  SECTION("Another peer calls") {
    hello.from = NodeId{0xb};
  }
  RawPeer newer(node.peer_urls()[0]);
  REQUIRE(newer.greet(hello));
  const auto stays_open = [](RawPeer& peer) {
    return !peer.read({}, std::chrono::milliseconds{100});
  };
  REQUIRE(stays_open(newer));  // Meanwhile the node takes it over.
  network.pause->end();

  CHECK(stays_open(newer));
  CHECK((is_replaced ? older.is_closed_by_peer() : stays_open(older)));
}

}  // namespace raftkit::test
