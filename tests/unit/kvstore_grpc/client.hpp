// An nghttp2 client that is connected to a Session.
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
  /// What has come back on one stream.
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
  /// With fields in place of those of the same name, or besides them.
  std::int32_t call(std::string_view path,
                    const std::string& bytes,
                    const Fields& fields,
                    bool is_last = true);
  void send(std::int32_t id, const std::string& bytes, bool is_last);
  void cancel(std::int32_t id);
  void ping();
  /// How many bytes of an answer may come without being taken.
  void set_window(std::uint32_t bytes);
  /// Takes what has come on a stream, so that as much again may come.
  void take(std::int32_t id, std::size_t bytes);

  /// Gives the server all that can be sent, as in one read, and takes nothing from it.
  void send_all();
  /// Carries everything to and fro, and runs what was posted, until nothing moves any more.
  void run();

  [[nodiscard]] const Answer& answer(std::int32_t id) { return answers_[id]; }
  [[nodiscard]] const std::string& goaway() const { return goaway_; }
  /// What flow control has not let the client send on a stream yet.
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
