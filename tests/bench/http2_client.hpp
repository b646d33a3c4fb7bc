// gRPC calls for load programs, on nghttp2: cheap enough that what is measured is the server.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <google/protobuf/message_lite.h>

#include "raftkit/stream.hpp"

struct nghttp2_session;

namespace raftkit::bench {

/// A message as gRPC sends it.
[[nodiscard]] std::string framed(const google::protobuf::MessageLite& message);

template <class Message>
[[nodiscard]] Message parsed(std::string_view bytes) {
  Message message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    throw std::runtime_error("an answer that is no " + message.GetTypeName());
  return message;
}

/// A call on a Connection, and what becomes of it. Owner: the thread that runs the connection.
class Call {
 public:
  Call() = default;
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  Call(Call&&) = delete;
  Call& operator=(Call&&) = delete;
  virtual ~Call() = default;

  virtual void received(std::string_view message) = 0;
  /// `failure` is empty if the server says that all went well. The call may be begun again.
  virtual void ended(const std::string& failure) = 0;

 private:
  friend class Connection;

  std::int32_t id_ = 0;
  std::string outgoing_;
  std::size_t sent_ = 0;
  bool is_last_ = false;
  std::string incoming_;
  std::string status_;
  std::string text_;
};

/// One connection to a server. Nothing is sent before flush(), or the end of what it received.
class Connection {
 public:
  /// Throws if there is no connection to `endpoint`, HOST:PORT or https://HOST:PORT, where any
  /// certificate is taken. If `source` is not empty, the connection comes from that IP address.
  Connection(boost::asio::io_context& io,
             const std::string& endpoint,
             const std::string& source = "");
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  Connection(Connection&&) = delete;
  Connection& operator=(Connection&&) = delete;
  ~Connection();

  /// `message` is framed. `call` outlives its end, or the connection. Without `is_last` more may be
  /// sent.
  void begin(Call& call, std::string_view path, std::string message, bool is_last = true);
  void send(Call& call, std::string message);
  void cancel(Call& call);
  void flush();
  /// The calls that begin from now on carry this auth token, or none if it is empty.
  void use_token(std::string token) { token_ = std::move(token); }

 private:
  struct Callbacks;

  void encrypt(boost::asio::io_context& io);
  void read();
  void write();

  const std::string authority_;
  std::string token_;
  raftkit::Stream stream_;
  nghttp2_session* session_ = nullptr;
  std::array<char, 1 << 16> received_;
  std::string waiting_;  // to be written
  bool is_writing_ = false;
};

}  // namespace raftkit::bench
