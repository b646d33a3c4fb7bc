#include "raftkit/stream.hpp"

#include <sys/socket.h>

#include <boost/asio/post.hpp>
#include <boost/asio/ssl/error.hpp>
#include <openssl/ssl.h>
#include <openssl/sslerr.h>

#include "tls/channel.hpp"
#include "tls/names.hpp"

namespace raftkit {

using boost::system::error_code;

Stream::Stream(std::shared_ptr<tls::Channel> channel)
    : channel_(std::move(channel)), socket_(channel_->socket().get_executor()) {}

Stream::Socket& Stream::lowest_layer() {
  return channel_ == nullptr ? socket_ : channel_->socket();
}

const Stream::Socket& Stream::lowest_layer() const {
  return channel_ == nullptr ? socket_ : channel_->socket();
}

void Stream::prefer_http2() {
  if (channel_ != nullptr) channel_->prefer_http2();
}

void Stream::async_handshake(std::function<void(Result<void>)> done) {
  channel_->async_handshake(std::move(done));
}

std::string_view Stream::protocol() const {
  return channel_ == nullptr ? std::string_view() : channel_->protocol();
}

bool Stream::has_certificate() const {
  return channel_ != nullptr && channel_->certificate() != nullptr;
}

bool Stream::is_certified_for(const std::string& host) const {
  const auto certificate = channel_ == nullptr ? nullptr : channel_->certificate();
  if (certificate == nullptr) return false;
  return tls::hosts_of(*certificate).empty() || tls::is_for(*certificate, host);
}

std::string Stream::certificate_name() const {
  const auto certificate = channel_ == nullptr ? nullptr : channel_->certificate();
  return certificate == nullptr ? std::string() : tls::common_name_of(*certificate);
}

void Stream::read_put_back(boost::asio::mutable_buffer room, Handler handler) {
  const std::size_t count = boost::asio::buffer_copy(room, boost::asio::buffer(put_back_));
  put_back_.erase(0, count);
  boost::asio::post(get_executor(), [handler = std::move(handler), count] { handler({}, count); });
}

void Stream::read_encrypted(boost::asio::mutable_buffer room, Handler handler) {
  channel_->async_read(room, std::move(handler));
}

void Stream::write_encrypted(const std::vector<boost::asio::const_buffer>& bytes, Handler handler) {
  channel_->async_write(bytes, std::move(handler));
}

void Stream::watch(std::function<void()> done) {
  if (channel_ != nullptr) return channel_->watch(std::move(done));
  socket_.async_wait(Socket::wait_read, [done = std::move(done)](error_code failed) {
    if (!failed) done();
  });
}

void Stream::unwatch() {
  if (channel_ != nullptr) return channel_->unwatch();
  error_code ignored;
  socket_.cancel(ignored);
}

bool Stream::has_ended() const {
  if (channel_ != nullptr) return channel_->has_ended();
  char next = 0;
  auto& socket = const_cast<Socket&>(socket_);  // Asio's accessor is not const
  return ::recv(socket.native_handle(), &next, 1, MSG_PEEK | MSG_DONTWAIT) <= 0;
}

void Stream::end() {
  if (channel_ != nullptr) return channel_->end();
  error_code ignored;
  socket_.shutdown(Socket::shutdown_send, ignored);
}

void Stream::close() {
  error_code ignored;
  lowest_layer().close(ignored);
}

std::string describe(const error_code& failed) {
  if (failed.category() != boost::asio::error::get_ssl_category()) return failed.message();
  const int reason = ERR_GET_REASON(static_cast<unsigned long>(failed.value()));
  // From there on they are what the other side has said.
  if (reason > SSL_AD_REASON_OFFSET)
    return std::string("the other side sent a TLS alert: ") +
           SSL_alert_desc_string_long(reason - SSL_AD_REASON_OFFSET);
  if (reason == SSL_R_HTTP_REQUEST) return "the other side sent plain HTTP to a TLS port";
  if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_UNKNOWN_PROTOCOL ||
      reason == SSL_R_BAD_RECORD_TYPE)
    return "the other side does not speak TLS";
  return failed.message();
}

}  // namespace raftkit
