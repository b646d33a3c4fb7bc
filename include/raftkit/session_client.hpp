// A client with a session, in the process of a member: its commands are applied once, however often
// they must be proposed.
//
// Tier: expert.
#pragma once

#include <chrono>
#include <memory>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>

#include "raftkit/bytes.hpp"
#include "raftkit/detail/completion.hpp"
#include "raftkit/error.hpp"
#include "raftkit/node.hpp"
#include "raftkit/result.hpp"
#include "raftkit/sessions.hpp"

namespace raftkit {

/// An open session. Proposes through one node, whose state machine must be a SessionStateMachine,
/// or use StoredSessions, on all members. What this node cannot take now, or may have taken, is
/// proposed again under the same number until it is answered.
///
/// A third of the session's timeout after its last use it is kept alive, with as many attempts as
/// fit into another third. One attempt may take NodeOptions::request_timeout: let the session's
/// timeout be several times that.
///
/// Every asynchronous operation takes any Asio completion token; its handler runs on its associated
/// executor (or the node's), never inside the call that started it. Operations may outlive this
/// object, also those that a lazy token begins later. It may outlive the node, whose end is
/// answered by `stopped`, but not the context of the node's executor, which it has a timer on: that
/// keeps the context busy until the session is over, this object is gone, or a keep-alive has found
/// the node stopped.
///
/// Thread-safe. Empty when default-constructed or moved from: then only destruction and assignment
/// are allowed.
class Session {
 public:
  Session() = default;
  /// Makes a session that opens itself with its first command, and again after it has expired. It
  /// repeats a command in the new session only if the old one has certainly not applied it. It
  /// sends nothing while it is idle, so its group may sleep. Its commands can also fail with the
  /// errors of async_open(), and id() is 0.
  Session(Node& node,
          std::shared_ptr<ClusterClock> clock,
          const SessionClientOptions& options = {});
  Session(Session&&) noexcept = default;
  Session& operator=(Session&&) noexcept = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  /// Whatever is under way goes on, and the session is kept alive meanwhile. Then it stays until it
  /// expires.
  ~Session() = default;

  /// Opens a session, and completes with void(error_code, Session). `clock` is that of the node's
  /// state machine, and `node` must live until the operation has begun. If the call took several
  /// attempts or ended with commit_unknown, unused sessions may remain until they expire.
  ///
  /// Errors:
  /// - invalid_option: SessionClientOptions::validate() refuses `options`.
  /// - invalid_argument: `clock` is null.
  /// - malformed: The node's state machine has no sessions.
  /// - Those of Node::async_propose(), after the last attempt.
  template <class CompletionToken>
  static auto async_open(Node& node,
                         std::shared_ptr<ClusterClock> clock,
                         SessionClientOptions options,
                         CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, Session)>(
        detail::initiator(executor_of(node),
                          [&node](auto handler,
                                  std::shared_ptr<ClusterClock> on,
                                  const SessionClientOptions& wanted) {
                            open(node,
                                 std::move(on),
                                 wanted,
                                 {std::move(handler), executor_of(node), detail::Effect::unknown});
                          }),
        token,
        std::move(clock),
        options);
  }

  /// Proposes the request of a client in another process, which keeps its own session and repeats
  /// the request itself. Completes with void(error_code, ProposeResult); after OpenSession, the
  /// index is the session's ID. `clock` and `node` are as for async_open().
  ///
  /// The call makes one attempt, and its error describes only that attempt. If an earlier attempt
  /// ended with commit_unknown, or the client got no answer to it, the command may have been
  /// applied whatever error follows.
  ///
  /// CallLimits work as for Node::async_propose(). They withdraw a request that is still queued on
  /// this node, and otherwise end the call with commit_unknown.
  ///
  /// Errors:
  /// - session_expired: The session is over, and this attempt was not applied. An earlier attempt
  ///   may have been, so repeating the command in a new session can apply it twice.
  /// - commit_unknown: This attempt may be applied, or the session has already dropped the answer
  ///   for its sequence number.
  /// - overloaded: The session is at a limit of its SessionOptions.
  /// - invalid_argument: `clock` is null.
  /// - malformed: The request has impossible numbers, or the node's state machine has no sessions.
  /// - Those of Node::async_propose() and of encode_session_request().
  template <class CompletionToken>
  static auto async_forward(Node& node,
                            std::shared_ptr<ClusterClock> clock,
                            SessionRequest request,
                            CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, ProposeResult)>(
        detail::initiator(
            executor_of(node),
            [&node](auto handler, std::shared_ptr<ClusterClock> on, SessionRequest given) {
              forward(node,
                      std::move(on),
                      std::move(given),
                      {std::move(handler), executor_of(node), detail::Effect::write});
            }),
        token,
        std::move(clock),
        std::move(request));
  }

  /// Has `command` applied once; completes with void(error_code, ProposeResult) when this node has
  /// applied it, with the index where it was applied and what the wrapped state machine answered.
  /// Commands that are under way at the same time may be applied in any order.
  ///
  /// After any error but commit_unknown and malformed, the command is never applied.
  ///
  /// Errors:
  /// - commit_unknown: The command may have been applied, or may still be applied, at most once.
  ///   The time ran out, or the node or the session ended meanwhile.
  /// - malformed: The node's state machine has no sessions, and what it did with the command is
  ///   unknown.
  /// - session_expired: The session has expired or was closed.
  /// - overloaded, at once: SessionOptions::max_unanswered sequence numbers are in use, counted
  ///   from the oldest unanswered command, and SessionClientOptions::max_waiting_bytes wait.
  /// - overloaded, after the last attempt: The node's queue stayed full, or other answers take up
  ///   SessionOptions::max_answer_bytes.
  /// - Those of Node::async_propose(), after the last attempt.
  template <class CompletionToken>
  auto async_propose(Bytes command, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, ProposeResult)>(
        detail::initiator(executor_of(impl_),
                          [impl = impl_](auto handler, Bytes bytes) {
                            propose(impl,
                                    std::move(bytes),
                                    {std::move(handler), executor_of(impl), detail::Effect::write});
                          }),
        token,
        std::move(command));
  }

  /// Ends the session for all members; completes with void(error_code). What is under way is not
  /// waited for: it may be answered by session_expired or commit_unknown. Nothing can be proposed
  /// from now on, also after an error: those of Node::async_propose(). Then it may be tried again.
  template <class CompletionToken>
  auto async_close(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(executor_of(impl_),
                          [impl = impl_](auto handler) {
                            close(impl,
                                  {std::move(handler), executor_of(impl), detail::Effect::unknown});
                          }),
        token);
  }

  [[nodiscard]] SessionId id() const;

 private:
  class Impl;
  explicit Session(std::shared_ptr<Impl> impl);

  [[nodiscard]] static boost::asio::any_io_executor executor_of(const Node& node);
  [[nodiscard]] static boost::asio::any_io_executor executor_of(const std::shared_ptr<Impl>& impl);
  static void open(Node& node,
                   std::shared_ptr<ClusterClock> clock,
                   const SessionClientOptions& options,
                   detail::Completion<error_code, Session> done);
  static void forward(Node& node,
                      std::shared_ptr<ClusterClock> clock,
                      SessionRequest request,
                      detail::Completion<error_code, ProposeResult> done);
  static void propose(const std::shared_ptr<Impl>& impl,
                      Bytes command,
                      detail::Completion<error_code, ProposeResult> done);
  static void close(const std::shared_ptr<Impl>& impl, detail::Completion<error_code> done);

  std::shared_ptr<Impl> impl_;
};

}  // namespace raftkit
