#include "http/websocket.hpp"

#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/bind_handler.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/websocket/stream.hpp>

namespace kvstore {

// Beast finds these two by their names and arguments.

void beast_close_socket(TimedStream& stream) {
  stream.close();
}

template <class Handler>
void async_teardown(boost::beast::role_type /*role*/, TimedStream& stream, Handler&& handler) {
  stream.stream().end();
  boost::asio::post(stream.get_executor(),
                    boost::beast::bind_front_handler(std::forward<Handler>(handler),
                                                     boost::system::error_code()));
}

namespace {

namespace websocket = boost::beast::websocket;

/// Reads one message ahead to detect a disconnect. Pending operations keep the object alive.
class WebSocket final : public DuplexReply, public std::enable_shared_from_this<WebSocket> {
 public:
  WebSocket(std::shared_ptr<TimedStream> stream, WebSocketLimits limits)
      : stream_(std::move(stream)),
        socket_(*stream_),
        pause_(stream_->get_executor()),
        hold_(std::move(limits.hold)),
        release_request_(std::move(limits.release_request)) {
    socket_.read_message_max(limits.message_bytes);
    socket_.auto_fragment(false);
  }

  void accept(const HttpRequest& request,
              std::function<void(const std::shared_ptr<DuplexReply>&)> serve) {
    // Browsers cannot set headers, so they pass a token as a subprotocol, which must be confirmed.
    const bool has_token = request["Sec-WebSocket-Protocol"].starts_with("Bearer");
    socket_.set_option(
        websocket::stream_base::decorator([has_token](websocket::response_type& response) {
          response.set("Server", "kvstore");
          if (has_token) response.set("Sec-WebSocket-Protocol", "Bearer");
        }));
    stream_->expires_after(kWritePatience);
    socket_.async_accept(request,
                         [self = shared_from_this(), serve = std::move(serve)](Failure failed) {
                           if (failed) return self->close();
                           self->stream_->expires_never();
                           self->read_ahead();
                           serve(self);
                         });
  }

  void answer(HttpAnswer answer) override {
    boost::asio::post(stream_->get_executor(),
                      [self = shared_from_this(), answer = std::move(answer)]() mutable {
                        self->write(std::move(answer.body), std::move(answer.held));
                        self->end();
                      });
  }
  [[nodiscard]] bool attach(std::shared_ptr<HttpSource> source) override {
    if (is_over_) return false;
    source_ = std::move(source);
    return true;
  }
  void begin(const std::string& /*type*/) override {}
  void write(std::string piece, std::shared_ptr<const void> held) override {
    if (piece.ends_with('\n')) piece.pop_back();  // a message needs no line break to end it
    add({std::move(piece), std::move(held)});
  }
  void write_part(std::string piece, std::shared_ptr<const void> held) override {
    if (!piece.empty()) add({std::move(piece), std::move(held), false});
  }
  void end() override {
    is_complete_ = true;
    flush();
  }
  [[nodiscard]] std::size_t waiting_bytes() const override { return waiting_bytes_; }
  void release_request(Request request) override {
    if (request == Request::freed) given_bytes_ = 0;
    release_request_(request);
  }
  void abort() override {
    boost::asio::post(stream_->get_executor(), [self = shared_from_this()] { self->close(); });
  }

  void read(std::function<void(std::string)> then) override {
    if (is_over_) return;
    reader_ = std::move(then);
    given_bytes_ = 0;
    (void)hold_({in_.size(), socket_.is_message_done()}, nullptr);
    pause_.cancel();
  }
  void ignore_rest() override {
    is_ignoring_ = true;
    pause_.cancel();
  }

 private:
  using Failure = boost::system::error_code;
  struct Piece {
    std::string bytes;
    std::shared_ptr<const void> held;
    bool ends_message = true;
  };

  // As over HTTP/1.1, a client has so long to take each frame of at most this size.
  static constexpr std::chrono::seconds kWritePatience{60};
  static constexpr std::size_t kFrameBytes = std::size_t{256} << 10;
  static constexpr std::size_t kReadBytes = std::size_t{64} << 10;
  static constexpr std::chrono::seconds kClosePatience{5};

  void read_ahead() {
    socket_.async_read_some(
        in_, kReadBytes, [self = shared_from_this()](Failure failed, std::size_t) {
          failed ? self->close() : self->on_read();
        });
  }

  void on_read() {
    if (is_over_) return;
    const bool is_complete = socket_.is_message_done();
    const Hold answer = hold_({given_bytes_ + in_.size(), is_complete},
                              [self = shared_from_this()] { self->on_read(); });
    if (answer == Hold::refused) return close();
    if (answer == Hold::granted) is_complete ? hand_over() : read_ahead();
  }

  /// Until the message is asked for, nothing more is read, and TCP makes the client wait.
  void hand_over() {
    if (is_over_) return;
    if (!reader_ && !is_ignoring_) {
      pause_.expires_at(boost::asio::steady_timer::time_point::max());
      return pause_.async_wait([self = shared_from_this()](Failure) { self->hand_over(); });
    }
    std::string message(static_cast<const char*>(in_.data().data()), in_.size());
    if (reader_) given_bytes_ = message.size();
    in_.clear();
    in_.shrink_to_fit();
    read_ahead();
    if (const auto reader = std::exchange(reader_, nullptr)) reader(std::move(message));
  }

  void add(Piece piece) {
    if (is_over_ || is_complete_) return;
    waiting_bytes_ += piece.bytes.size();
    pieces_.push_back(std::move(piece));
    flush();
  }

  void flush() {
    if (is_writing_ || is_over_ || (pieces_.empty() && !is_complete_)) return;
    is_writing_ = true;
    if (pieces_.empty()) return say_goodbye();
    const std::string_view rest = std::string_view(pieces_.front().bytes).substr(taken_);
    const std::string_view frame = rest.substr(0, kFrameBytes);
    stream_->expires_after(kWritePatience);
    socket_.async_write_some(
        frame.size() == rest.size() && pieces_.front().ends_message,
        boost::asio::buffer(frame),
        [self = shared_from_this(), size = frame.size()](Failure failed, std::size_t) {
          failed ? self->close() : self->on_written(size);
        });
  }

  void on_written(std::size_t count) {
    is_writing_ = false;
    stream_->expires_never();
    waiting_bytes_ -= count;
    taken_ += count;
    if (taken_ == pieces_.front().bytes.size()) {
      pieces_.pop_front();
      taken_ = 0;
    }
    set_writable();
    if (source_ != nullptr && !is_complete_) source_->on_writable();
    flush();
  }

  void say_goodbye() {
    keep(nullptr);
    stream_->expires_after(kClosePatience);
    socket_.async_close(websocket::close_code::normal,
                        [self = shared_from_this()](Failure) { self->close(); });
  }

  void close() {
    if (std::exchange(is_over_, true)) return;
    stream_->close();
    pause_.cancel();
    reader_ = nullptr;
    source_.reset();
    set_gone();
  }

  const std::shared_ptr<TimedStream> stream_;
  websocket::stream<TimedStream&, false> socket_;
  boost::asio::steady_timer pause_;  // is waited for while a message is not asked for
  const HoldRequest hold_;
  const std::function<void(Request)> release_request_;
  std::size_t given_bytes_ = 0;  // of the message that is being served
  boost::beast::flat_buffer in_;
  std::function<void(std::string)> reader_;
  std::shared_ptr<HttpSource> source_;
  std::deque<Piece> pieces_;
  std::size_t taken_ = 0;  // of the first piece
  std::size_t waiting_bytes_ = 0;
  bool is_ignoring_ = false;
  bool is_writing_ = false;
  bool is_complete_ = false;  // there will be no more pieces
  bool is_over_ = false;
};

}  // namespace

bool is_websocket_upgrade(const HttpRequest& request) {
  return websocket::is_upgrade(request);
}

void accept_websocket(std::shared_ptr<TimedStream> stream,
                      const HttpRequest& request,
                      WebSocketLimits limits,
                      std::function<void(const std::shared_ptr<DuplexReply>&)> serve) {
  std::make_shared<WebSocket>(std::move(stream), std::move(limits))
      ->accept(request, std::move(serve));
}

}  // namespace kvstore
