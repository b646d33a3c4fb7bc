// A node for tests of unreplicated requests between nodes.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/request_transport.hpp"

#include "testing/conformance/transport_bench.hpp"

namespace raftkit::test {

/// Answers each request with its own text, and remembers what comes. Its methods are for the thread
/// of the test.
class Talker final : public RequestHandler {
 public:
  Talker(testing::TransportNetwork& network, std::uint64_t id)
      : node_(std::make_unique<testing::TestNode>(
            network,
            LocalIdentity{ClusterId{0xc1}, NodeId{id}, StoreId{0x500 + id}, "n"},
            options_)) {
    node_->run([this](Transport& transport) {
      transport_ = &dynamic_cast<RequestTransport&>(transport);
      transport_->set_request_handler(*this);
    });
  }

  [[nodiscard]] testing::TestNode& node() { return *node_; }
  void kill() { node_.reset(); }

  Result<void> ask(NodeId to, const Bytes& request) {
    Result<void> sent;
    node_->run([&](Transport&) { sent = transport_->send_request(to, kRequest, request); });
    return sent;
  }
  /// Connections need a moment, and a request one for its reply, too.
  void await_way_to(NodeId peer) {
    node_->await("a way for requests", [&] { return ask(peer, {}).has_value(); });
    await_event("reply ");
  }
  /// Waits until this has happened, and forgets what did so far.
  void await_event(const std::string& event) {
    node_->await(event, [&] {
      bool is_there = false;
      node_->run([&](Transport&) {
        is_there = std::find(events_.begin(), events_.end(), event) != events_.end();
        if (is_there) events_.clear();
      });
      return is_there;
    });
  }

  void on_request(NodeId from, std::uint64_t id, Bytes request) override {
    events_.push_back("request " + std::string(request.view().substr(0, 20)));
    static_cast<void>(transport_->send_reply(from, id, std::move(request)));
  }
  void on_reply(NodeId, std::uint64_t id, Result<Bytes> reply) override {
    if (id != kRequest) return;
    events_.push_back("reply " + std::string(reply.value().view().substr(0, 20)));
  }
  void on_lost(NodeId peer) override { events_.push_back("lost " + to_string(peer)); }

 private:
  static constexpr std::uint64_t kRequest = 7;

  testing::TransportSuiteOptions options_;
  RequestTransport* transport_ = nullptr;
  std::vector<std::string> events_;          ///< used on the executor
  std::unique_ptr<testing::TestNode> node_;  ///< last: its executor uses the others
};

}  // namespace raftkit::test
