#include "grpc/connection.hpp"

#include <algorithm>

#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>

#include "platform/tcp_socket.hpp"

namespace kvstore::http2 {

namespace {

using boost::system::error_code;

constexpr std::chrono::seconds kLinger{5};
// How long a stopping server waits for a client to confirm its GOAWAY. Calls that arrive later are
// not served, and gRPC clients repeat them elsewhere.
constexpr std::chrono::milliseconds kDrainGrace{100};
// A client such as curl sees a ping only when its application has read everything before it.
constexpr std::chrono::nanoseconds kPlainPingTimeout = std::chrono::minutes(1);
// A write that took so long has waited for the client to empty the socket's buffer.
constexpr std::chrono::milliseconds kBlockedWrite{100};
constexpr std::size_t kLargeBufferBytes = std::size_t{64} << 10;
// A batch of output can exceed this by one frame of 16 KiB, and must still be smaller than 64 KiB.
// Asio, TLS and the kernel each split a write at about that size, and the few bytes that are left
// over would cost a system call and a packet of their own.
constexpr std::size_t kBatchBytes = std::size_t{47} << 10;
// Most connections are idle, or have little to say at a time.
constexpr std::size_t kSmallBuffer = std::size_t{4} << 10;

}  // namespace

Connection::Connection(raftkit::Stream stream,
                       const Methods& methods,
                       Call::Executor executor,
                       std::string client,
                       SessionOptions options)
    : stream_(std::move(stream)),
      executor_(std::move(executor)),
      rules_(methods.connection_rules()),
      now_(options.now),
      buffers_(methods.request_memory()->buffers),
      in_(kSmallBuffer),
      last_read_(now_()) {
  session_.emplace(
      methods, executor_, std::move(client), [this] { flush_soon(); }, std::move(options));
}

void Connection::start() {
  flush_soon();
  read();
}

void Connection::release_calls() {
  if (session_) session_->release_calls();
}

void Connection::drain(const Status& why) {
  draining_since_ = now_();
  if (session_) session_->drain(why);
}

void Connection::close() {
  session_.reset();  // ends the calls
  stream_.close();
}

void Connection::tick() {
  const auto now = now_();
  if (ending_since_ && now - std::max(*ending_since_, last_read_) >= kLinger) return close();
  if (session_) session_->tick();
  if (session_) keep_alive(now);
  if (draining_since_) go_on_draining(now);
}

/// The timeout starts at the ping, so a server that was stalled itself drops no client without
/// pinging it. Only differences are compared, because a configured duration may overflow a time.
void Connection::keep_alive(Clock::time_point now) {
  if (rules_.ping_interval.count() <= 0 || rules_.ping_timeout.count() <= 0) return;
  if (session_->is_silent()) return;
  if (pinged_at_) {
    const auto waited = now - *pinged_at_;
    if (session_->has_plain_request() && waited < kPlainPingTimeout) return;
    if (waited >= rules_.ping_timeout) close();
  } else if (now - last_read_ >= rules_.ping_interval) {
    pinged_at_ = now;
    session_->ping();
  }
}

void Connection::go_on_draining(Clock::time_point now) {
  if (now - *draining_since_ < kDrainGrace) return;
  if (session_) {
    session_->refuse_new_calls();
    flush();
  }
  if (!is_delivering_answers()) close();
}

/// A shutdown waits for unread responses, but not for the end of a stream that the client does not
/// read.
bool Connection::is_delivering_answers() {
  if (session_ && session_->owes_answers()) return true;
  if (!has_answered_while_draining_) return false;
  // What the client sends to a closed socket resets it, which drops the unacknowledged bytes.
  return is_writing_ || platform::has_unacknowledged_bytes(stream_.lowest_layer().native_handle());
}

void Connection::read() {
  stream_.async_read_some(boost::asio::buffer(in_),
                          [self = shared_from_this()](error_code failed, std::size_t count) {
                            self->on_read(failed, count);
                          });
}

void Connection::on_read(error_code failed, std::size_t count) {
  if (failed) return close();
  last_read_ = now_();
  pinged_at_.reset();
  if (ending_since_) return read();  // until the client has seen the end
  if (!session_) return;
  is_flushing_soon_ = true;  // what is answered at once goes out together
  const bool is_http2 = session_->receive({in_.data(), count});
  is_flushing_soon_ = false;
  if (!is_http2) return close();
  if (count == kSmallBuffer && large_in_ == nullptr) {
    // An idle connection may keep this buffer for long, so it leaves half of the pool to writes.
    large_in_ = buffers_->try_take(kLargeBufferBytes, buffers_->limit_bytes() / 2);
    if (large_in_ != nullptr) in_.resize(kLargeBufferBytes);
  } else if (large_in_ != nullptr && count < kSmallBuffer) {
    in_ = std::vector<std::uint8_t>(kSmallBuffer);
    large_in_.reset();
  }
  flush();
  if (session_ || ending_since_) read();
}

void Connection::flush_soon() {
  if (std::exchange(is_flushing_soon_, true)) return;
  boost::asio::post(executor_, [weak = weak_from_this()] {
    const auto self = weak.lock();  // the calls of a connection that is destroyed ask, too
    if (self == nullptr) return;
    self->is_flushing_soon_ = false;
    self->flush();
  });
}

void Connection::flush() {
  if (is_writing_ || !session_) return;
  if (draining_since_ && session_->owes_answers()) has_answered_while_draining_ = true;
  out_.clear();
  session_->produce(out_, large_out_ == nullptr ? kSmallBuffer : kBatchBytes);
  if (large_out_ == nullptr && out_.size() >= kSmallBuffer) {
    large_out_ = buffers_->try_take(kLargeBufferBytes);
    if (large_out_ != nullptr) {
      out_.reserve(kLargeBufferBytes);
      session_->produce(out_, kBatchBytes);
    }
  }
  if (out_.empty()) {
    if (out_.capacity() > kSmallBuffer) out_ = std::vector<std::uint8_t>();
    large_out_.reset();
    if (session_->is_over()) end();
    return;
  }
  is_writing_ = true;
  writing_since_ = now_();
  boost::asio::async_write(
      stream_,
      boost::asio::buffer(out_),
      [self = shared_from_this()](error_code failed, std::size_t) { self->on_written(failed); });
}

void Connection::on_written(error_code failed) {
  is_writing_ = false;
  if (failed) return close();
  // The client is reading, and has not come to the ping yet.
  if (pinged_at_ && now_() - writing_since_ >= kBlockedWrite) pinged_at_ = now_();
  flush();
}

/// Closing a socket with unread input would reset it and discard the last output.
void Connection::end() {
  session_.reset();
  ending_since_ = now_();
  stream_.end();
}

}  // namespace kvstore::http2
