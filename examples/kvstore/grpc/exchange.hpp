// One HTTP/2 stream, a request and its response: what gRPC calls and plain HTTP requests share.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <nghttp2/nghttp2.h>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "grpc/methods.hpp"
#include "grpc/request_budget.hpp"
#include "grpc/request_head.hpp"
#include "grpc/send_queue.hpp"

namespace kvstore::http2 {

using Clock = std::chrono::steady_clock;

/// HTTP/2's initial window. A client may send this much of each request without a reservation.
inline constexpr std::size_t kStreamWindowBytes = kUnaskedBytes;
/// The memory budget for the larger requests of one connection, from their arrival to their
/// response.
inline constexpr std::size_t kRequestBudgetBytes = std::size_t{32} << 20;

/// The state that the streams of one connection share. Owner: the connection's thread.
struct ConnectionState {
  const Methods& methods;
  Call::Executor executor;
  std::shared_ptr<const ClientInfo> client;
  std::function<void()> on_output;  ///< Called when a stream has something to send.
  std::function<void()> on_memory;  ///< Called when the budget may admit a request.

  nghttp2_session* session = nullptr;
  MemoryTurn turn{methods.request_memory()->large, executor};
  /// One connection may take only half of the member's memory for large requests.
  RequestBudget budget{
      std::min(kRequestBudgetBytes, methods.request_memory()->large->limit_bytes() / 2),
      [this](std::size_t bytes) -> std::optional<platform::Reservation> {
        if (!account->is_known) return nullptr;
        auto memory = turn.take(bytes, on_memory);
        return memory == nullptr ? std::nullopt : std::optional(std::move(memory));
      }};
  /// Header fields, and request bytes within the streams' initial windows.
  std::size_t unreserved_bytes = 0;
  /// Response bytes that the client has not read. Waiting calls limit their own output instead.
  std::size_t unread_bytes = 0;
  /// The number of streams that may stay open indefinitely: watches, keep-alives, locks, campaigns.
  std::size_t waiting_calls = 0;
  /// Streams whose requests are not served until the client has read its responses.
  std::set<std::int32_t> parked = {};
  /// The bytes decompressed in this turn of the event loop, and the streams that wait for the next
  /// turn.
  std::size_t inflated_bytes = 0;
  std::set<std::int32_t> yielded = {};
  /// Streams that have sent nearly all of their output.
  std::vector<std::int32_t> writable = {};
  std::shared_ptr<MemoryAccount> account = MemoryAccount::of_connection(methods.request_memory());
};

/// The result refers to both strings. nghttp2 copies them when the field is submitted.
[[nodiscard]] nghttp2_nv header_field(std::string_view name, std::string_view value);

/// Does the flow control of the request and sends the response. A Session drives it. Owner: the
/// connection's thread.
class Exchange {
 public:
  Exchange(ConnectionState& connection, std::int32_t id, const RequestHead& head);
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;
  Exchange(Exchange&&) = delete;
  Exchange& operator=(Exchange&&) = delete;
  virtual ~Exchange() = default;

  /// Stores a piece of the request for advance().
  virtual void receive(std::string_view bytes) = 0;
  void receive_end() { has_request_ended_ = true; }
  void count_received(std::size_t bytes) { moved_bytes_ += bytes; }
  /// Serves what can be served now, and opens the window as far as the budget allows.
  virtual void advance() = 0;
  /// Called when the client has read nearly all output.
  virtual void on_writable() = 0;
  /// Cancels the request if the client's deadline has passed.
  virtual void tick(Clock::time_point /*now*/) {}
  /// Called when the server shuts down. A waiting call finishes with `why`.
  virtual void drain(const Status& /*why*/) {}
  /// Called when the stream has closed. The ConnectionState is not used after that.
  void close();

  /// Whether the stream is reset when the response ends before the request.
  [[nodiscard]] virtual bool cuts_request_short() const { return true; }
  /// Whether this is a waiting call, which is a call that may stay open indefinitely.
  [[nodiscard]] bool is_waiting() const { return is_waiting_; }

 protected:
  /// Null once the stream is closed.
  [[nodiscard]] ConnectionState* connection() const { return connection_; }
  [[nodiscard]] bool has_request_ended() const { return has_request_ended_; }
  [[nodiscard]] bool has_responded() const { return has_responded_; }
  [[nodiscard]] std::size_t unsent_bytes() const { return out_.size(); }

  /// Marks this as a waiting call, before any output. Returns false if the connection has too many
  /// of them.
  [[nodiscard]] bool start_waiting();
  /// Returns true if the client has more than `max_unread_bytes` of unread responses. advance() is
  /// then called when the client has read them.
  [[nodiscard]] bool park(std::size_t max_unread_bytes);
  /// Returns true if the connection has used its share of this turn of the event loop. advance() is
  /// then called in the next turn. A few kilobytes of compressed requests can take seconds to
  /// parse, and the thread also runs the node.
  [[nodiscard]] bool yield();

  /// Opens the flow-control window as far as the request may be stored. `stored_bytes` of the
  /// request are in memory, and begin with a message of `message_bytes` (0 if unknown). Returns
  /// false if the connection uses too much memory, and the request must be refused.
  [[nodiscard]] bool open_window(std::size_t stored_bytes, std::size_t message_bytes);
  /// Returns whether the connection's budget has `bytes` for this stream. If not, advance() is
  /// called when it has.
  [[nodiscard]] bool reserve(std::size_t bytes);
  /// Counts the head, and `body_bytes` unless the member has reserved them. Returns false if the
  /// request must be refused.
  [[nodiscard]] bool hold(std::size_t body_bytes) {
    return held_.resize(head_bytes_ + (memory_ == nullptr ? body_bytes : 0));
  }
  /// See HeldMemory::refuse().
  [[nodiscard]] Status refuse_for_memory() const { return held_.refuse(); }
  /// Gives back what the member has reserved beyond the complete request of `bytes`.
  void shrink_reservation(std::size_t bytes) {
    if (memory_ != nullptr) memory_->resize(bytes);
  }
  /// Whether the budget covers all of the message that was passed to open_window().
  [[nodiscard]] bool has_reservation() const {
    return is_in_budget_ && connection_->budget.has_reservation(id_);
  }
  /// Must be called when the message that was passed to open_window() has been freed.
  void release_reservation();

  enum class Body { none, follows };
  void respond(std::span<const nghttp2_nv> fields, Body body);
  /// Calls `add` with the output queue, and returns how many bytes it added.
  template <class Add>
  std::size_t add_output(Add add) {
    const std::size_t before = out_.size();
    add(out_);
    count_unread(before);
    wake();
    return out_.size() - before;
  }
  /// Ends the response after the queued output, with `trailers` if there are any.
  void end_output(std::vector<Field> trailers);
  /// Resets the stream and frees the response. gRPC clients report this as RESOURCE_EXHAUSTED.
  void reset(std::uint32_t code = NGHTTP2_ENHANCE_YOUR_CALM);

 private:
  virtual void on_close() = 0;

  void drop_if_stalled();
  void wake();
  [[nodiscard]] ssize_t fill(std::span<std::uint8_t> frame, std::uint32_t& flags);
  void submit_trailers();
  void count_unread(std::size_t before);
  [[nodiscard]] bool count_unreserved(std::size_t bytes);

  ConnectionState* connection_;
  std::int32_t id_;
  std::size_t head_bytes_;
  HeldMemory held_;
  platform::Reservation memory_;      // It outlives the stream if the method still has the request.
  std::size_t moved_bytes_ = 0;       // in both directions, since the last drop_if_stalled()
  std::size_t unreserved_bytes_ = 0;  // This stream's part of the connection's total.
  SendQueue out_;
  std::vector<Field> trailers_;
  bool has_request_ended_ = false;
  bool is_in_budget_ = false;  // The stream holds a reservation or waits for one.
  bool is_waiting_ = false;
  bool has_responded_ = false;
  bool is_deferred_ = false;  // nghttp2 waits until there is something to send
  bool has_output_ended_ = false;
};

}  // namespace kvstore::http2
