// The response to one HTTP request, over HTTP/1.1, HTTP/2 or a WebSocket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>

#include "http/page.hpp"

namespace kvstore {

using HttpRequest = boost::beast::http::request<boost::beast::http::string_body>;

/// The producer of a streamed response. It is destroyed when the response is complete or the client
/// has disconnected, but never from within a call to the reply.
class HttpSource {
 public:
  HttpSource() = default;
  HttpSource(const HttpSource&) = delete;
  HttpSource& operator=(const HttpSource&) = delete;
  HttpSource(HttpSource&&) = delete;
  HttpSource& operator=(HttpSource&&) = delete;
  virtual ~HttpSource() = default;

  /// Called when the client has read some output.
  virtual void on_writable() = 0;
};

/// A reply keeps itself alive while an operation is pending. Owner: the thread of the connection,
/// unless noted otherwise.
class HttpReply {
 public:
  HttpReply() = default;
  HttpReply(const HttpReply&) = delete;
  HttpReply& operator=(const HttpReply&) = delete;
  HttpReply(HttpReply&&) = delete;
  HttpReply& operator=(HttpReply&&) = delete;
  virtual ~HttpReply() = default;

  /// Sends the whole response at once. Threads: any.
  virtual void answer(HttpAnswer answer) = 0;

  /// Attaches a source that sends the response in pieces. While a source is attached, the reply
  /// detects a disconnect. Returns false if the connection accepts no more sources. The caller must
  /// then answer() with an error.
  [[nodiscard]] virtual bool attach(std::shared_ptr<HttpSource> source) = 0;
  virtual void begin(const std::string& type) = 0;
  /// `held` is kept alive until the piece has been sent.
  virtual void write(std::string piece, std::shared_ptr<const void> held) = 0;
  /// Whether the pieces of one message must be announced by begin_parts().
  [[nodiscard]] virtual bool needs_lengths() const { return false; }
  /// Announces that the next calls of write_part(), and the write() after them, have `bytes`.
  virtual void begin_parts(std::size_t /*bytes*/) {}
  /// Does the same as write() for a piece that the next one continues.
  virtual void write_part(std::string piece, std::shared_ptr<const void> held) {
    write(std::move(piece), std::move(held));
  }
  virtual void end() = 0;
  /// The number of bytes that the client has not read yet.
  [[nodiscard]] virtual std::size_t waiting_bytes() const = 0;
  /// What has become of a request that may not keep its reservation any longer.
  enum class Request : std::uint8_t { freed, kept };
  /// Lets other large requests use the memory that was reserved for this one. One that is kept
  /// counts among the small ones, and is aborted if their memory is used up.
  virtual void release_request(Request /*request*/) {}
  /// Ends the response in a way that shows the client that it is incomplete.
  virtual void abort() = 0;

  /// Calls `then` once, when the client has read some output or is gone. Some output must be
  /// waiting. It replaces an earlier function.
  void when_writable(std::function<void()> then) { on_writable_ = std::move(then); }
  /// Whether further output would be dropped.
  [[nodiscard]] bool is_gone() const { return is_gone_; }

  /// Keeps `token` alive until the reply is complete or aborted.
  void keep(std::shared_ptr<const void> token) { token_ = std::move(token); }

 protected:
  void set_writable() {
    if (const auto then = std::exchange(on_writable_, nullptr)) then();
  }
  void set_gone() {
    is_gone_ = true;
    set_writable();
  }

 private:
  std::shared_ptr<const void> token_;
  std::function<void()> on_writable_;
  bool is_gone_ = false;
};

/// A reply during which the client can send messages. Each write() and each answer ends one
/// message.
class DuplexReply : public HttpReply {
 public:
  /// Calls `then` with the next message, but never from within this call. Does not call it if the
  /// client disconnects.
  virtual void read(std::function<void(std::string)> then) = 0;
  /// Discards all further messages.
  virtual void ignore_rest() = 0;
};

}  // namespace kvstore
