// An incoming connection whose HTTP request has not been read yet.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "transport/http/handshake.hpp"
#include "transport/http/http.hpp"
#include "transport/tcp/tcp_context.hpp"

namespace raftkit::transport {

/// Reads one HTTP request, asks what to do with it, and writes the answer. Owner: the executor.
class InboundRequest : public std::enable_shared_from_this<InboundRequest> {
 public:
  /// A peer has one connection of each kind at a time.
  using Caller = std::pair<NodeId, StreamKind>;
  /// What becomes of the connection.
  struct Reply {
    HttpResponse response;
    /// Takes the connection over once the response is written, with the bytes that came behind the
    /// request; empty: the connection is closed.
    std::function<void(Stream, std::vector<std::byte>)> take_over;
    std::optional<Caller> welcomed = {};
  };
  struct Callbacks {
    std::function<Reply(const HttpRequest&, const Stream&)> decide;
    /// No request came; what came instead.
    std::function<void(const std::string& remote, const Error&)> no_request;
    /// Over: closed or taken over.
    std::function<void()> done;
  };

  InboundRequest(TcpContextPtr context, Stream stream);

  void start(Callbacks callbacks);
  void close();
  /// The peer that the response welcomes. It may have read the response already.
  [[nodiscard]] const std::optional<Caller>& welcomed() const { return welcomed_; }

 private:
  void encrypt();
  void read();
  void on_bytes(std::size_t count);
  void write_response();
  void hand_over();
  void say_goodbye();
  void wait_for_end();
  void arm(std::chrono::milliseconds timeout);
  void finish();

  TcpContextPtr context_;
  Stream stream_;
  asio::steady_timer timer_;
  std::optional<Callbacks> callbacks_;  ///< empty: over
  HttpRequestReader reader_;
  std::array<std::byte, 4096> buffer_{};
  std::string response_;
  std::function<void(Stream, std::vector<std::byte>)> take_over_;
  std::optional<Caller> welcomed_;
};

}  // namespace raftkit::transport
