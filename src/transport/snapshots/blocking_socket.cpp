#include "transport/snapshots/blocking_socket.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <poll.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>

#include "raftkit/stream.hpp"

namespace raftkit::transport {

namespace {

Error broken(int error) {
  return {Errc::peer_unreachable, std::system_category().message(error)};
}

bool try_again(int error) {
  return error == EAGAIN || error == EINTR;
}

}  // namespace

BlockingSocket::BlockingSocket(int descriptor,
                               std::vector<std::byte> received,
                               std::shared_ptr<tls::Channel> channel)
    : descriptor_(descriptor), channel_(std::move(channel)), received_(std::move(received)) {
  if (channel_ != nullptr) channel_->use_wire(*this);
}

BlockingSocket::~BlockingSocket() {
  ::close(descriptor_);
}

void BlockingSocket::cancel() {
  cancelled_ = true;
  ::shutdown(descriptor_, SHUT_RDWR);  // wakes up whoever waits in poll
}

Result<void> BlockingSocket::wait(short events, std::chrono::milliseconds limit) {
  pollfd entry{descriptor_, events, 0};
  const auto deadline = std::chrono::steady_clock::now() + limit;
  while (true) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    const int ready = ::poll(&entry, 1, static_cast<int>(std::max<std::int64_t>(left.count(), 0)));
    if (cancelled_) return Errc::stopped;
    if (ready > 0) return {};
    if (ready == 0)
      return Error(Errc::timed_out,
                   "no data was transferred for " + std::to_string(limit.count()) + " ms");
    if (errno != EINTR) return broken(errno);
  }
}

Result<std::size_t> BlockingSocket::send(std::span<const std::byte> bytes,
                                         std::chrono::milliseconds idle) {
  while (true) {
    // cancel() may not have shut the socket down yet. This thread would then report its own
    // `stopped` to the peer, which would take it for a refusal instead of a lost connection.
    if (cancelled_) return Errc::stopped;
    const auto count = ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (count > 0) return static_cast<std::size_t>(count);
    if (!try_again(errno)) return cancelled_ ? Error(Errc::stopped) : broken(errno);
    if (auto waited = wait(POLLOUT, idle); !waited) return std::move(waited).error();
  }
}

Result<std::size_t> BlockingSocket::receive(std::span<std::byte> buffer,
                                            std::chrono::milliseconds idle) {
  while (true) {
    const auto count = ::recv(descriptor_, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (count > 0) return static_cast<std::size_t>(count);
    if (cancelled_) return Errc::stopped;
    if (count == 0) return Error(Errc::peer_unreachable, "the other side closed the connection");
    if (!try_again(errno)) return broken(errno);
    if (auto waited = wait(POLLIN, idle); !waited) return std::move(waited).error();
  }
}

std::size_t BlockingSocket::moved(const Result<std::size_t>& count,
                                  boost::system::error_code& failed) {
  if (count) return *count;
  wire_error_ = count.error();
  failed = boost::asio::error::connection_aborted;
  return 0;
}

std::size_t BlockingSocket::read_wire(std::span<std::byte> room,
                                      boost::system::error_code& failed) {
  return moved(receive(room, idle_), failed);
}

std::size_t BlockingSocket::write_wire(std::span<const std::byte> bytes,
                                       boost::system::error_code& failed) {
  return moved(send(bytes, idle_), failed);
}

Error BlockingSocket::explain(const boost::system::error_code& failed) const {
  return wire_error_ ? *wire_error_ : Error(Errc::peer_unreachable, describe(failed));
}

Result<void> BlockingSocket::write(std::span<const std::byte> bytes,
                                   std::chrono::milliseconds idle) {
  idle_ = idle;
  while (!bytes.empty()) {
    boost::system::error_code failed;
    const auto count = channel_ == nullptr ? send(bytes, idle) : channel_->write(bytes, failed);
    if (!count) return count.error();
    if (failed) return explain(failed);
    bytes_written_ += *count;
    bytes = bytes.subspan(*count);
  }
  return {};
}

Result<std::size_t> BlockingSocket::read_some(std::span<std::byte> buffer,
                                              std::chrono::milliseconds idle) {
  auto count = read_plain(buffer, idle);
  if (count) bytes_read_ += *count;
  return count;
}

Result<std::size_t> BlockingSocket::read_plain(std::span<std::byte> buffer,
                                               std::chrono::milliseconds idle) {
  if (received_offset_ != received_.size()) {
    const auto left = std::span(received_).subspan(received_offset_);
    const auto part = left.first(std::min(left.size(), buffer.size()));
    std::copy(part.begin(), part.end(), buffer.begin());
    received_offset_ += part.size();
    return part.size();
  }
  if (channel_ == nullptr) return receive(buffer, idle);
  idle_ = idle;
  boost::system::error_code failed;
  const std::size_t count = channel_->read(buffer, failed);
  if (failed) return explain(failed);
  return count;
}

Result<void> BlockingSocket::read(std::span<std::byte> buffer, std::chrono::milliseconds idle) {
  while (!buffer.empty()) {
    const auto count = read_some(buffer, idle);
    if (!count) return count.error();
    buffer = buffer.subspan(*count);
  }
  return {};
}

bool BlockingSocket::is_readable() {
  return received_offset_ != received_.size() || (channel_ != nullptr && channel_->has_unread()) ||
         wait(POLLIN, std::chrono::milliseconds{0}).has_value();
}

void BlockingSocket::pause(std::chrono::milliseconds duration) {
  (void)wait(0, duration);
}

void BlockingSocket::finish(std::chrono::milliseconds limit) {
  ::shutdown(descriptor_, SHUT_WR);
  const auto deadline = std::chrono::steady_clock::now() + limit;
  std::array<std::byte, 4096> discarded{};
  while (std::chrono::steady_clock::now() < deadline) {
    if (!read_some(discarded, limit)) return;
  }
}

}  // namespace raftkit::transport
