#include "transport/tcp/outbound_stream.hpp"

namespace raftkit::transport {

namespace {

/// A part of a vector of buffers, cheap to copy, which Asio does.
struct BufferRange {
  using value_type = asio::const_buffer;             // NOLINT(*-identifier-naming)
  using const_iterator = const asio::const_buffer*;  // NOLINT(*-identifier-naming)

  [[nodiscard]] const_iterator begin() const { return first; }
  [[nodiscard]] const_iterator end() const { return last; }

  const_iterator first;
  const_iterator last;
};

}  // namespace

OutboundStream::OutboundStream(
    TcpContextPtr context, Stream stream, NodeId peer, wire::ConnectionSeed seed, Owner& owner)
    : context_(std::move(context)),
      stream_(std::move(stream)),
      peer_(peer),
      writer_(seed, context_->options.max_message_bytes),
      owner_(&owner),
      last_progress_(Clock::now()),
      timer_(context_->executor) {}

void OutboundStream::start(std::chrono::milliseconds peers_idle_timeout) {
  const auto own = context_->options.idle_timeout;
  longest_silence_ = peers_idle_timeout.count() > 0 ? std::min(own, peers_idle_timeout) : own;
  error_code ignored;
  if (!stream_.is_encrypted()) stream_.lowest_layer().non_blocking(true, ignored);
  watch_for_end();
  tick();
}

void OutboundStream::close() {
  owner_ = nullptr;
  timer_.cancel();
  stream_.close();
}

void OutboundStream::flush(Sending sending) {
  if (writing_ || owner_ == nullptr) return;
  batch_.clear();
  gather(batch_, writer_, *owner_);
  if (batch_.empty()) return owner_->on_drained();
  if (is_ping_due_) add_ping();
  begin_write();
  // After a full batch the owner has more, and the strand's other work must get its turn first.
  if (sending == Sending::at_once && batch_.bytes() < kWriteBytes && advance(write_at_once()))
    return owner_->on_drained();
  write();
}

void OutboundStream::ping() {
  if (writing_ || owner_ == nullptr) return;
  batch_.clear();
  add_ping();
  begin_write();
  write();
}

void OutboundStream::add_ping() {
  is_ping_due_ = false;
  PeerMeter* const meter = context_->meter(peer_);
  writer_.write_ping(batch_, meter == nullptr ? wire::PingTimes{} : meter->next_ping(Clock::now()));
}

void OutboundStream::begin_write() {
  buffers_.clear();
  next_buffer_ = 0;
  for (const auto buffer : batch_.buffers())
    buffers_.emplace_back(buffer.data(), buffer.size());
  writing_ = true;
}

/// Returns how many bytes the socket has taken. The write() that follows meets any error again.
std::size_t OutboundStream::write_at_once() {
  tcp::socket& socket = stream_.lowest_layer();
  if (stream_.is_encrypted() || !socket.non_blocking()) return 0;
  error_code ignored;
  return buffers_.size() == 1 ? socket.write_some(buffers_.front(), ignored)
                              : socket.write_some(buffers_, ignored);
}

void OutboundStream::write() {
  last_progress_ = Clock::now();
  stream_.async_write_some(
      BufferRange{buffers_.data() + next_buffer_, buffers_.data() + buffers_.size()},
      [self = shared_from_this()](boost::system::error_code ec, std::size_t count) {
        if (self->owner_ == nullptr) return;
        if (ec) return self->broken(Error(Errc::peer_unreachable, describe(ec)));
        self->advance(count) ? self->flush(Sending::with_handler) : self->write();
      });
}

bool OutboundStream::advance(std::size_t count) {
  if (count == 0) return false;
  last_progress_ = Clock::now();
  context_->count(peer_, PeerCounterMetric::sent_bytes, count);
  while (count != 0) {
    auto& buffer = buffers_[next_buffer_];
    const std::size_t part = std::min(count, buffer.size());
    buffer += part;
    count -= part;
    if (buffer.size() == 0) ++next_buffer_;
  }
  if (next_buffer_ != buffers_.size()) return false;
  writing_ = false;
  batch_.clear();
  return true;
}

void OutboundStream::watch_for_end() {
  stream_.async_read_some(
      asio::buffer(unexpected_),
      [self = shared_from_this()](boost::system::error_code ec, std::size_t) {
        if (self->owner_ == nullptr) return;
        self->broken(ec ? Error(Errc::peer_unreachable, describe(ec))
                        : Error(Errc::malformed, "the peer sent unexpected data"));
      });
}

void OutboundStream::tick() {
  timer_.expires_at(next_beat(longest_silence_ / 4));
  timer_.async_wait([self = shared_from_this()](boost::system::error_code ec) {
    if (ec || self->owner_ == nullptr) return;
    const auto now = Clock::now();
    const auto idle_timeout = self->context_->options.idle_timeout;
    // Whoever was stopped himself for a while has not written: that says nothing about the peer.
    if (self->writing_ && now - self->timer_.expiry() >= idle_timeout / 2)
      self->last_progress_ = now;
    const auto idle = now - self->last_progress_;
    if (self->writing_ && idle >= idle_timeout)
      return self->broken(
          Error(Errc::timed_out, "write timeout: the peer has stopped reading data"));
    self->is_ping_due_ = true;
    if (idle >= self->longest_silence_ / 8) self->ping();
    self->tick();
  });
}

void OutboundStream::broken(Error error) {
  Owner* owner = owner_;
  close();
  owner->on_broken(std::move(error));
}

}  // namespace raftkit::transport
