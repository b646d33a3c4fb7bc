// An nghttp2 client that exchanges bytes with a Session in memory.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <nghttp2/nghttp2.h>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "grpc/session.hpp"

namespace kvstore::test {

/// A message with gRPC's prefix.
[[nodiscard]] std::string framed(std::string_view message, bool is_compressed = false);

class Client {
 public:
  using Fields = std::vector<std::pair<std::string, std::string>>;
  /// The response received on one stream.
  struct Answer {
    std::map<std::string, std::string> fields;  // headers and trailers
    std::string bytes;
    bool is_closed = false;
    std::uint32_t error = 0;  // of its end

    [[nodiscard]] std::string status() const;
    [[nodiscard]] std::string text() const;
  };

  /// The session takes its time from `now`.
  explicit Client(const Methods& methods, http2::SessionOptions options = {});
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  Client(Client&&) = delete;
  Client& operator=(Client&&) = delete;
  ~Client();

  /// Begins a call and sends `bytes`. More may follow if `is_last` is false. Returns its number.
  std::int32_t call(std::string_view path, const std::string& bytes, bool is_last = true);
  /// Like the call above, with extra header fields that replace the defaults of the same name.
  std::int32_t call(std::string_view path,
                    const std::string& bytes,
                    const Fields& fields,
                    bool is_last = true);
  void send(std::int32_t id, const std::string& bytes, bool is_last);
  void cancel(std::int32_t id);
  void ping();
  /// Sets the flow-control window: how many bytes of a response may arrive before take() is called.
  void set_window(std::uint32_t bytes);
  /// Consumes `bytes` of a stream's response, so that the server may send as many again.
  void take(std::int32_t id, std::size_t bytes);

  /// Passes all pending output to the server as one read, and receives nothing from it.
  void send_all();
  /// Exchanges bytes in both directions and runs posted handlers until there is nothing left to do.
  void run();

  [[nodiscard]] const Answer& answer(std::int32_t id) { return answers_[id]; }
  [[nodiscard]] const std::string& goaway() const { return goaway_; }
  /// The number of bytes that flow control has kept the client from sending on a stream.
  [[nodiscard]] std::size_t unsent(std::int32_t id) const { return bodies_.at(id)->bytes.size(); }

  boost::asio::io_context io;
  http2::Clock::time_point now;
  std::size_t received_bytes = 0;  // of all frames
  bool has_output = false;         // the server has asked to produce
  http2::Session server;
  bool is_refused = false;  // the server takes nothing more

 private:
  struct Callbacks;
  struct Body {
    std::string bytes;
    bool is_last = false;
  };

  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, Answer> answers_;
  std::map<std::int32_t, std::unique_ptr<Body>> bodies_;
  std::string goaway_;
};

}  // namespace kvstore::test
