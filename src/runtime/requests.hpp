// Unreplicated requests between nodes, with their timeouts and replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "raftkit/detail/completion.hpp"
#include "raftkit/request_transport.hpp"
#include "raftkit/transport.hpp"

#include "runtime/answers.hpp"
#include "runtime/pending_requests.hpp"

namespace raftkit::runtime {

struct RequestOptions {
  NodeId self;
  /// The ID of the first request. It is random at each start, so that a reply to the previous
  /// process matches no request of this one.
  std::uint64_t first_id = 0;
  std::uint32_t timeout_ticks = 1;  ///< a request times out within one tick after this
  std::size_t max_bytes = 0;        ///< the size limit of a request and of a reply
  std::size_t max_pending = 0;      ///< the limit of pending requests for each node
  RequestAnswer answer;             ///< empty: this node answers nothing
};

/// Tracks this node's requests that wait for a reply. Also passes other nodes' requests to the
/// application and sends its replies. Owner: node strand.
class Requests final : public RequestHandler {
 public:
  using Done = detail::Completion<error_code, Bytes>;

  Requests(const boost::asio::any_io_executor& strand,
           const boost::asio::any_io_executor& executor,
           RequestOptions options);

  /// Sets the transport, whose requests and replies the caller must pass to this object.
  void use(RequestTransport& transport) { transport_ = &transport; }

  /// Implements Node::async_request().
  void ask(NodeId to, Bytes request, Done done);
  /// One heartbeat interval has passed.
  void tick() {
    pending_.tick([](NodeId) { return false; });
  }
  [[nodiscard]] bool has_pending() const { return !pending_.empty(); }
  /// Handles a report about the connection that carries requests.
  void on_peer(const PeerReport& report);

  /// Fails all pending requests with `stopped`. After that, this object sends no requests, answers
  /// none and does not use the transport.
  void stop();
  /// Calls `done` on the executor when the application's handler has returned.
  void when_drained(std::function<void()> done) { answers_.when_drained(std::move(done)); }

  void on_request(NodeId from, std::uint64_t id, Bytes request) override;
  void on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply) override {
    pending_.end(from, id, std::move(reply));
  }
  void on_lost(NodeId peer) override { pending_.fail(peer, Errc::peer_unreachable); }

 private:
  [[nodiscard]] Result<void> send(NodeId to, std::uint64_t id, Bytes request);
  void reply(NodeId to, std::uint64_t id, Result<Bytes> reply);

  RequestOptions options_;
  Answers answers_;
  RequestTransport* transport_ = nullptr;  ///< null if the transport carries no requests
  bool is_stopped_ = false;
  std::uint64_t next_id_;
  PendingRequests pending_;
};

}  // namespace raftkit::runtime
