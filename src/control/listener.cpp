#include "control/listener.hpp"

#include <algorithm>

#include <boost/asio/write.hpp>

namespace raftkit::control {

void Connection::start(Reader reader) {
  reader_ = std::move(reader);
  limit_time();
  read();
}

void Connection::limit_time() {
  timer_.expires_after(std::chrono::seconds(30));
  timer_.async_wait([self = shared_from_this()](error_code cancelled) {
    if (!cancelled) self->close();
  });
}

void Connection::read() {
  stream_.async_read_some(
      boost::asio::buffer(buffer_),
      [self = shared_from_this()](error_code failed, std::size_t count) {
        if (failed) return self->close();
        if (self->is_finished_ || self->reader_(*self, {self->buffer_.data(), count})) self->read();
      });
}

void Connection::await(std::stop_source work) {
  work_ = std::move(work);
  timer_.cancel();
}

void Connection::send(std::string bytes) {
  if (is_finished_) return;
  unsent_.push_back(std::move(bytes));
  if (unsent_.size() == 1) write();
}

void Connection::offer(std::string bytes) {
  if (unsent_.empty()) send(std::move(bytes));
}

void Connection::finish(std::string bytes) {
  send(std::move(bytes));
  if (std::exchange(is_finished_, true)) return;
  work_ = std::stop_source(std::nostopstate);
  limit_time();
}

void Connection::write() {
  const std::function<void(error_code, std::size_t)> then = [self = shared_from_this()](
                                                                error_code failed, std::size_t) {
    self->unsent_.pop_front();
    if (!failed && !self->unsent_.empty()) return self->write();
    if (failed || self->is_finished_) self->close();
  };
  boost::asio::async_write(stream_, boost::asio::buffer(unsent_.front()), then);
}

void Connection::close() {
  is_finished_ = true;
  work_.request_stop();
  timer_.cancel();
  stream_.close();
}

Acceptor::Acceptor(transport::tcp::acceptor acceptor, std::function<void(Stream::Socket)> admit)
    : acceptor_(std::move(acceptor)), admit_(std::move(admit)) {
  acceptor_.non_blocking(true);
  await_client();
}

void Acceptor::await_client() {
  acceptor_.async_wait(transport::tcp::acceptor::wait_read, [this](error_code cancelled) {
    if (cancelled) return;
    const int descriptor = transport::accept_descriptor(acceptor_);
    if (descriptor >= 0) {
      Stream::Socket socket(acceptor_.get_executor());
      error_code failed;
      socket.assign(transport::tcp::v4(), descriptor, failed);
      failed ? (void)::close(descriptor) : admit_(std::move(socket));
    }
    // Without a free descriptor, the socket stays readable.
    pause_.expires_after(std::chrono::milliseconds(descriptor >= 0 ? 0 : 100));
    pause_.async_wait([this](error_code ended) {
      if (!ended) await_client();
    });
  });
}

Listener::Listener(transport::tcp::acceptor acceptor, Open open)
    : open_(std::move(open)),
      acceptor_(std::move(acceptor), [this](Stream::Socket socket) { admit(std::move(socket)); }) {}

void Listener::admit(Stream::Socket socket) {
  constexpr std::size_t max_connections = 64;
  const auto opened = open_(std::move(socket));
  if (opened == nullptr) return;
  std::erase_if(connections_, [](const auto& each) { return each.expired(); });
  connections_.push_back(opened);
  for (auto each = connections_.begin(); connections_.size() > max_connections; ++each) {
    const auto oldest = each->lock();
    if (oldest == nullptr || oldest->has_work()) continue;
    oldest->close();
    connections_.erase(each);
    return;
  }
}

}  // namespace raftkit::control
