#include "transport/tcp/inbound_request.hpp"

#include <boost/asio/write.hpp>

namespace raftkit::transport {

namespace {

/// How long the other side may take to close after our answer. Closing first, with unread bytes,
/// would make the kernel withdraw the answer.
constexpr std::chrono::milliseconds kGoodbye{1000};

}  // namespace

InboundRequest::InboundRequest(TcpContextPtr context, Stream stream)
    : context_(std::move(context)), stream_(std::move(stream)), timer_(context_->executor) {}

void InboundRequest::start(Callbacks callbacks) {
  callbacks_ = std::move(callbacks);
  tune(stream_.lowest_layer(), context_->options.idle_timeout);
  arm(context_->options.request_timeout);
  stream_.is_encrypted() ? encrypt() : read();
}

void InboundRequest::encrypt() {
  stream_.async_handshake([self = shared_from_this()](const Result<void>& done) {
    if (!self->callbacks_) return;
    if (done) return self->read();
    self->callbacks_->no_request(remote_name(self->stream_.lowest_layer()), done.error());
    self->finish();
  });
}

void InboundRequest::close() {
  callbacks_.reset();
  take_over_ = nullptr;
  timer_.cancel();
  stream_.close();
}

void InboundRequest::read() {
  stream_.async_read_some(
      asio::buffer(buffer_),
      [self = shared_from_this()](boost::system::error_code ec, std::size_t count) {
        if (!self->callbacks_) return;
        if (ec) return self->finish();
        self->on_bytes(count);
      });
}

void InboundRequest::on_bytes(std::size_t count) {
  const auto request = reader_.feed(std::span(buffer_).first(count));
  if (!request) {
    callbacks_->no_request(remote_name(stream_.lowest_layer()), request.error());
    response_ = to_text(refusal(request.error()));
    return write_response();
  }
  if (!*request) {
    arm(context_->options.request_timeout);
    return read();
  }
  Reply reply = callbacks_->decide(**request, stream_);
  if (!callbacks_) return;  // deciding may have stopped everything
  response_ = to_text(reply.response);
  // The answer to HEAD is that to GET without its body.
  if ((*request)->method == "HEAD") response_.resize(response_.size() - reply.response.body.size());
  take_over_ = std::move(reply.take_over);
  welcomed_ = reply.welcomed;
  write_response();
}

void InboundRequest::write_response() {
  asio::async_write(stream_,
                    asio::buffer(response_),
                    [self = shared_from_this()](boost::system::error_code ec, std::size_t) {
                      if (!self->callbacks_) return;
                      if (ec) return self->finish();
                      if (self->take_over_) return self->hand_over();
                      self->say_goodbye();
                    });
}

void InboundRequest::hand_over() {
  const auto take_over = std::exchange(take_over_, nullptr);
  const auto rest = reader_.rest();
  take_over(std::move(stream_), std::vector(rest.begin(), rest.end()));
  finish();
}

void InboundRequest::say_goodbye() {
  stream_.end();
  arm(kGoodbye);
  wait_for_end();
}

void InboundRequest::wait_for_end() {
  stream_.async_read_some(asio::buffer(buffer_),
                          [self = shared_from_this()](boost::system::error_code ec, std::size_t) {
                            if (!self->callbacks_) return;
                            if (ec) return self->finish();
                            self->wait_for_end();
                          });
}

void InboundRequest::arm(std::chrono::milliseconds timeout) {
  timer_.expires_after(timeout);
  timer_.async_wait([self = shared_from_this()](boost::system::error_code ec) {
    if (!ec && Clock::now() >= self->timer_.expiry()) self->finish();
  });
}

void InboundRequest::finish() {
  const auto callbacks = std::exchange(callbacks_, std::nullopt);
  close();
  if (callbacks) callbacks->done();
}

}  // namespace raftkit::transport
