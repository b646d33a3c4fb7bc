// The unreplicated requests of one group, on their way to and from the other hosts.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "runtime/requests.hpp"

namespace raftkit::runtime {

class Group;

/// Translates between member IDs and host IDs. Group 0 uses the calls that single Nodes know.
/// Owner: the strand.
class GroupRequests final : private RequestTransport {
 public:
  GroupRequests(Group& group, RequestOptions options);

  /// Most groups never make a request, so the result is made when it is first needed.
  [[nodiscard]] Requests& get();
  void on_request(NodeId host, std::uint64_t id, Bytes request);
  void on_reply(NodeId host, std::uint64_t id, Result<Bytes> reply);
  void on_peer(PeerReport report);
  /// Returns whether requests are still pending.
  [[nodiscard]] bool tick();
  void stop();
  /// Calls `done` when the application's handler has returned.
  void when_drained(const std::function<void()>& done) {
    requests_ == nullptr ? done() : requests_->when_drained(done);
  }
  /// The application's handler is not called any more. Any thread, but only one.
  void forbid_answers() { permit_.reset(); }

 private:
  void set_request_handler(RequestHandler& /*handler*/) override {}  // The engine dispatches.
  Result<void> send_request(NodeId to, std::uint64_t id, Bytes request) override;
  Result<void> send_reply(NodeId to, std::uint64_t id, Result<Bytes> reply) override;
  /// Returns the group's member on `host`, or `host` itself if there is none.
  [[nodiscard]] std::size_t limit_of(NodeId member) const;
  [[nodiscard]] NodeId member_on(NodeId host) const;

  Group& group_;
  RequestOptions options_;
  boost::asio::any_io_executor executor_;  // of the answers, unless it is the engine's
  std::shared_ptr<char> permit_;
  std::unique_ptr<Requests> requests_;
};

}  // namespace raftkit::runtime
