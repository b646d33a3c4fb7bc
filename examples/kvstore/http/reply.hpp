// The answer to one HTTP request, whether it travels over HTTP/1.1, HTTP/2 or a WebSocket.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>

#include "http/page.hpp"

namespace kvstore {

using HttpRequest = boost::beast::http::request<boost::beast::http::string_body>;

/// Writes an answer that goes on for long. It is destroyed when that is complete or the client
/// gone, but never inside a call to the reply.
class HttpSource {
 public:
  HttpSource() = default;
  HttpSource(const HttpSource&) = delete;
  HttpSource& operator=(const HttpSource&) = delete;
  HttpSource(HttpSource&&) = delete;
  HttpSource& operator=(HttpSource&&) = delete;
  virtual ~HttpSource() = default;

  /// Something was taken by the client.
  virtual void on_writable() = 0;
};

/// Keeps itself alive while something is under way. Owner: the thread of the connection, unless
/// said otherwise.
class HttpReply {
 public:
  HttpReply() = default;
  HttpReply(const HttpReply&) = delete;
  HttpReply& operator=(const HttpReply&) = delete;
  HttpReply(HttpReply&&) = delete;
  HttpReply& operator=(HttpReply&&) = delete;
  virtual ~HttpReply() = default;

  /// All at once. Threads: any.
  virtual void answer(HttpAnswer answer) = 0;

  /// Or piece by piece. While there is a source, it is noticed that the client goes. False: the
  /// connection takes no further source, and the caller must answer() with a refusal.
  [[nodiscard]] virtual bool attach(std::shared_ptr<HttpSource> source) = 0;
  virtual void begin(const std::string& type) = 0;
  /// `held` is kept until the client has the piece.
  virtual void write(std::string piece, std::shared_ptr<const void> held) = 0;
  virtual void end() = 0;
  /// What the client has not taken.
  [[nodiscard]] virtual std::size_t waiting_bytes() const = 0;
  /// The source has no more use for the request, so the connection may receive other large ones.
  virtual void release_request() {}
  /// A function for any thread that breaks the reply off, unless it is over by then.
  [[nodiscard]] virtual std::function<void()> closer() = 0;

  /// Holds `token` until the reply is over.
  void keep(std::shared_ptr<const void> token) { token_ = std::move(token); }

 private:
  std::shared_ptr<const void> token_;
};

/// A reply during which the client can send messages. Each piece and each answer is one message.
class DuplexReply : public HttpReply {
 public:
  /// Calls `then` with the next message, never inside this call, and not if the client goes.
  virtual void read(std::function<void(std::string)> then) = 0;
  /// Discards all further messages.
  virtual void ignore_rest() = 0;
};

}  // namespace kvstore
