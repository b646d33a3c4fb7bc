// The server's protocol state of one HTTP/2 connection. It consumes and produces bytes, without
// I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <nghttp2/nghttp2.h>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "grpc/http2_call.hpp"
#include "grpc/plain_request.hpp"

namespace kvstore::http2 {

struct SessionOptions {
  /// If false, gRPC requests also go to `plain`.
  bool offers_grpc = true;
  PlainService plain = {};
  /// If true, gRPC calls wait for Session::release_calls(), while plain requests are served.
  bool holds_calls = false;
  /// The only source of time for the session and its connection.
  std::function<Clock::time_point()> now = [] { return Clock::now(); };
  /// See ClientInfo.
  std::string address = {};
  std::string certificate_name = {};
  std::shared_ptr<const void> place = nullptr;  ///< Is kept for as long as the connection.
};

/// Owner: the thread of `executor`.
class Session {
 public:
  /// `methods` must outlive the session. `client` identifies the connection. `on_output` is called
  /// when there is something to produce().
  Session(const Methods& methods,
          Call::Executor executor,
          std::string client,
          std::function<void()> on_output,
          SessionOptions served = {});
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  Session(Session&&) = delete;
  Session& operator=(Session&&) = delete;
  ~Session();  // Finishes all calls.

  /// Returns false if the client does not speak HTTP/2 or violates the protocol.
  [[nodiscard]] bool receive(std::span<const std::uint8_t> bytes);
  /// Appends the bytes that can be sent now to `out`, and stops soon after `out` exceeds `limit`.
  void produce(std::vector<std::uint8_t>& out, std::size_t limit);
  /// Whether the connection can be closed once all output has been produced.
  [[nodiscard]] bool is_over() const;

  /// Starts the calls that SessionOptions::holds_calls has kept waiting, and all later ones.
  void release_calls();
  /// While it holds calls, a session sends nothing unless a plain request needs an answer. A gRPC
  /// client uses a connection only after the server's SETTINGS, so it prefers its other endpoints.
  [[nodiscard]] bool is_silent() const {
    return options_.holds_calls && options_.offers_grpc && !has_plain_request_ && !draining_;
  }

  /// Tells the client to send new calls elsewhere, and finishes waiting calls with `why`. Other
  /// calls are answered, including those that the client sent before it got the notice.
  void drain(const Status& why);
  /// After drain(), stops waiting for the client to acknowledge the notice.
  void refuse_new_calls();
  /// Sends an HTTP/2 PING.
  void ping();
  /// Must be called about once a second. Finishes the calls whose deadline has passed.
  void tick();

  [[nodiscard]] bool has_plain_request() const { return has_plain_request_; }
  [[nodiscard]] std::size_t call_count() const { return exchanges_.size(); }
  /// Whether any request other than a waiting call still lacks a part of its response.
  [[nodiscard]] bool owes_answers() const { return exchanges_.size() > connection_.waiting_calls; }

 private:
  struct Callbacks;

  void open(std::int32_t id);
  [[nodiscard]] std::shared_ptr<Exchange> open_call(std::int32_t id);
  [[nodiscard]] bool is_for_another_member() const;
  void turn_away(std::int32_t id);
  void close(std::int32_t id);
  void admit_requests();
  void raise_stream_limit();
  void announce_streams();
  void on_ping(bool is_answer);

  SessionOptions options_;
  ConnectionState connection_;
  RequestHead head_;  // HTTP/2 sends one header block at a time
  HeldMemory held_head_{connection_.account};
  std::unordered_map<std::int32_t, std::shared_ptr<Exchange>> exchanges_;
  std::map<std::int32_t, Http2Call*> held_;  // those of exchanges_ that wait for release_calls()
  std::size_t extra_streams_ = 0;            // announced for waiting calls
  std::optional<Clock::time_point> last_ping_;
  int ping_strikes_ = 0;
  std::optional<Status> draining_;
  bool has_plain_request_ = false;
  bool refuses_new_calls_ = false;
  bool is_refused_ = false;
};

}  // namespace kvstore::http2
