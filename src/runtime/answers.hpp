// The dispatcher that passes other nodes' requests to the application's handler.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "raftkit/node.hpp"

#include "runtime/asio.hpp"

namespace raftkit::runtime {

/// A RequestAnswer that runs on another executor than its node's.
struct AnswerOn {
  boost::asio::any_io_executor executor;
  RequestAnswer answer;

  void operator()(NodeId from, Bytes request, std::function<void(Result<Bytes>)> reply) const {
    answer(from, std::move(request), std::move(reply));
  }
};

/// Calls NodeOptions::answer outside the node's strand, one call at a time and in the order of the
/// requests, and passes the replies back to the strand. Owner: node strand.
class Answers {
 public:
  /// Receives the reply to request `id` of node `from`. Called on the node's strand.
  using OnReply = std::function<void(NodeId from, std::uint64_t id, Result<Bytes> reply)>;

  Answers(boost::asio::any_io_executor strand,
          const boost::asio::any_io_executor& executor,
          RequestAnswer answer,
          OnReply on_reply);

  /// Queues a request for the handler. Errors: not_supported if the application has set no handler
  /// · overloaded if 256 MiB are waiting.
  [[nodiscard]] Result<void> ask(NodeId from, std::uint64_t id, Bytes request);

  /// Starts no further calls and delivers no further replies.
  void close();
  /// Calls `done` on the executor when the call that still runs has returned.
  void when_drained(std::function<void()> done);

 private:
  class WayBack;

  boost::asio::any_io_executor turns_;  ///< a strand of its own
  std::shared_ptr<const RequestAnswer> answer_;
  std::shared_ptr<WayBack> way_back_;
};

}  // namespace raftkit::runtime
