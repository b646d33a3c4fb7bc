#include "grpc/connection.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>

namespace kvstore::http2 {

namespace {

using boost::system::error_code;

constexpr std::chrono::seconds kLinger{5};
constexpr std::size_t kBatchBytes = std::size_t{64} << 10;
// Most connections are idle, or have little to say at a time.
constexpr std::size_t kSmallBuffer = std::size_t{4} << 10;

}  // namespace

Connection::Connection(raftkit::Stream stream,
                       const Methods& methods,
                       Call::Executor executor,
                       std::string client)
    : stream_(std::move(stream)),
      executor_(executor),
      rules_(methods.connection_rules()),
      in_(kSmallBuffer),
      session_(std::in_place, methods, executor, std::move(client), [this] { flush_soon(); }) {}

void Connection::start() {
  flush_soon();
  read();
}

void Connection::drain(const Status& why) {
  if (session_) session_->drain(why);
}

void Connection::close() {
  session_.reset();  // ends the calls
  stream_.close();
}

void Connection::tick(Session::Clock::time_point now) {
  const auto silence = now - last_heard_;
  const bool asks = rules_.ping_interval.count() > 0;
  const bool is_lost = asks && silence - rules_.ping_interval >= rules_.ping_timeout;
  if (is_lost || (is_ending_ && silence >= kLinger)) return close();
  if (!is_writing_ && out_.capacity() > kSmallBuffer) out_ = std::vector<std::uint8_t>();
  if (!session_) return;
  session_->tick(now);
  if (asks && silence >= rules_.ping_interval && !std::exchange(is_pinged_, true)) session_->ping();
}

void Connection::read() {
  stream_.async_read_some(boost::asio::buffer(in_),
                          [self = shared_from_this()](error_code failed, std::size_t count) {
                            self->on_read(failed, count);
                          });
}

void Connection::on_read(error_code failed, std::size_t count) {
  if (failed) return close();
  hear();
  if (is_ending_) return read();  // until the client has seen the end
  if (!session_) return;
  is_flushing_soon_ = true;  // what is answered at once goes out together
  const bool is_http2 = session_->receive({in_.data(), count});
  is_flushing_soon_ = false;
  if (!is_http2) return close();
  if (count == in_.size()) {
    in_.resize(kBatchBytes);
  } else if (in_.size() > kSmallBuffer && count < kSmallBuffer) {
    in_ = std::vector<std::uint8_t>(kSmallBuffer);
  }
  flush();
  if (session_ || is_ending_) read();
}

void Connection::hear() {
  last_heard_ = Session::Clock::now();
  is_pinged_ = false;
}

void Connection::flush_soon() {
  if (std::exchange(is_flushing_soon_, true)) return;
  boost::asio::post(executor_, [self = shared_from_this()] {
    self->is_flushing_soon_ = false;
    self->flush();
  });
}

void Connection::flush() {
  if (is_writing_ || !session_) return;
  out_.clear();
  session_->produce(out_, kBatchBytes);
  if (out_.empty()) {
    if (session_->is_over()) end();
    return;
  }
  is_writing_ = true;
  boost::asio::async_write(
      stream_,
      boost::asio::buffer(out_),
      [self = shared_from_this()](error_code failed, std::size_t) { self->on_written(failed); });
}

void Connection::on_written(error_code failed) {
  is_writing_ = false;
  if (failed) return close();
  hear();
  flush();
}

/// Closing now, with something unread, would take the last words back.
void Connection::end() {
  session_.reset();
  is_ending_ = true;
  stream_.end();
}

}  // namespace kvstore::http2
