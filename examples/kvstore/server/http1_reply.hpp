// The response to one HTTP/1.1 request.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "http/reply.hpp"
#include "http/timed_stream.hpp"

namespace kvstore {

/// The timeout for writing each piece equals the timeout of an idle connection. Owner: as
/// HttpReply.
class Http1Reply final : public HttpReply, public std::enable_shared_from_this<Http1Reply> {
 public:
  /// The properties of the request that shape the response.
  struct Form {
    bool is_http10 = false;
    bool is_head = false;             ///< The client wants only the headers.
    std::string allowed_origin = {};  ///< HttpAccess::allowed_origin()
    bool keeps_alive = true;          ///< another request may follow
    std::function<void(Request)> release_request = nullptr;
  };

  /// `done` is called when the whole response has been sent, with whether another request may
  /// follow. It is not called if the client has disconnected.
  Http1Reply(std::shared_ptr<TimedStream> stream, Form form, std::function<void(bool)> done);

  void answer(HttpAnswer answer) override;
  [[nodiscard]] bool attach(std::shared_ptr<HttpSource> source) override;
  void begin(const std::string& type) override;
  void write(std::string piece, std::shared_ptr<const void> held) override;
  /// Some clients take each chunk for a message.
  [[nodiscard]] bool needs_lengths() const override { return !form_.is_http10; }
  void begin_parts(std::size_t bytes) override;
  void end() override;
  [[nodiscard]] std::size_t waiting_bytes() const override { return waiting_bytes_; }
  void release_request(Request request) override {
    if (form_.release_request) form_.release_request(request);
  }
  void abort() override;

 private:
  struct Piece {
    std::string bytes;
    std::shared_ptr<const void> held;
  };

  [[nodiscard]] std::string head(const HttpAnswer& answer, std::optional<std::size_t> length) const;
  void put(std::string bytes, std::shared_ptr<const void> held = nullptr);
  void flush_soon();
  void flush();
  void on_written(boost::system::error_code failed, std::size_t count);
  void watch();
  void finish();
  void close();

  std::shared_ptr<TimedStream> stream_;
  Form form_;
  std::function<void(bool)> done_;
  std::shared_ptr<HttpSource> source_;
  std::deque<Piece> pieces_;
  std::size_t taken_ = 0;  // The bytes of the first piece that were sent.
  std::size_t waiting_bytes_ = 0;
  std::size_t rest_of_chunk_ = 0;
  bool is_flushing_soon_ = false;
  bool is_writing_ = false;
  bool is_complete_ = false;  // there will be no more pieces
  bool is_over_ = false;
};

}  // namespace kvstore
