// Requests between hosts, which need no common group.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "raftkit/transport.hpp"

#include "runtime/pending_requests.hpp"

namespace raftkit::runtime {

class Engine;

/// On the wire, as the last byte of a request's ID: never reuse a value.
enum class Topic : std::uint8_t {
  host_list = 1,
  poll = 2,
  propose = 3,
  query = 4,
  state = 5,
  report = 6,
  operation = 7,
  leader = 8,
  watch = 9,
  founding = 10,
  cut = 11,
  verdict = 12,
  withdrawal = 13,
  forecast = 14,
};

/// The room that a request or a reply needs in a message beside its payload.
inline constexpr std::size_t kEnvelopeBytes = 1'024;

/// They travel as requests of kHostListGroup. A single Node carries only group 0, whose requests
/// belong to the application. There both directions travel as replies with marked IDs. Owner: the
/// engine's strand, on which all functions are called too.
class HostRequests {
 public:
  using Reply = PendingRequests::Reply;
  using Handler = std::function<void(NodeId from, const Bytes& request, Reply reply)>;

  explicit HostRequests(Engine& engine) : engine_(engine) {}

  void serve(Topic topic, Handler handler) { handlers_[topic] = std::move(handler); }
  /// `host` may be this one. After an error, it may have carried the request out. `done` may run
  /// inside the call. Errors: those of Node::async_request().
  void ask(NodeId host, Topic topic, const Bytes& request, std::uint64_t timeout_ticks, Reply done);
  /// The two halves of ask() for another host. send() returns the request's ID, and has sent
  /// nothing after an error.
  [[nodiscard]] Result<std::uint64_t> send(NodeId host, Topic topic, const Bytes& request);
  void await(NodeId host, std::uint64_t id, std::uint64_t timeout_ticks, Reply done) {
    pending_.add(host, id, timeout_ticks, std::move(done));
  }
  [[nodiscard]] bool can_reach(NodeId host) const;
  /// Returns a flag that is set while replies for `host` wait for room. Any thread may read it.
  [[nodiscard]] std::shared_ptr<const std::atomic<bool>> congestion_of(NodeId host) {
    return backlogs_[host].is_congested;
  }

  void on_request(NodeId from, std::uint64_t id, const Bytes& request);
  void on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply) {
    pending_.end(from, id, std::move(reply));
  }
  /// Returns false for a reply of group 0 that is the application's.
  [[nodiscard]] bool maybe_take(NodeId from, std::uint64_t id, const Result<Bytes>& reply);
  /// The connection to `host` has broken.
  void on_lost(NodeId host);
  void tick();
  void stop();

 private:
  /// A request whose reply the transport cannot send, or may have lost.
  struct Unanswered {
    NodeId from;
    std::uint64_t id = 0;
    Error error;
  };

  struct Answered {
    NodeId from;
    std::uint64_t id = 0;
    std::uint64_t at = 0;  ///< in ticks
  };

  /// The replies for one host that have found its queue full, the oldest first.
  struct Backlog {
    std::deque<std::pair<std::uint64_t, Result<Bytes>>> replies;
    std::shared_ptr<std::atomic<bool>> is_congested = std::make_shared<std::atomic<bool>>(false);
  };

  [[nodiscard]] std::uint64_t next_id(Topic topic);
  void send_reply(NodeId to, std::uint64_t id, const Result<Bytes>& reply);
  /// Returns false if the reply must wait for room.
  [[nodiscard]] bool offer_reply(NodeId to, std::uint64_t id, const Result<Bytes>& reply);
  [[nodiscard]] bool uses_group_0(NodeId host) const;
  [[nodiscard]] bool is_self(NodeId host) const;

  Engine& engine_;
  std::map<Topic, Handler> handlers_;
  PendingRequests pending_;
  std::vector<Unanswered> unanswered_;  // no more than the other hosts have asked
  std::map<NodeId, Backlog> backlogs_;
  std::deque<Answered> answered_;  // lately, so the reply may still be on its way
  std::uint64_t now_ = 0;          // in ticks
  std::uint64_t count_ = 0;
  bool is_stopped_ = false;
};

}  // namespace raftkit::runtime
