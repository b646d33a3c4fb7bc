#include "http/timed_stream.hpp"

namespace kvstore {

/// A timer that is already set keeps running, and checks the new deadline when it fires.
void TimedStream::expires_after(Clock::duration timeout) {
  deadline_ = Clock::now() + timeout;
  if (waits_until_ > deadline_) wait();
}

void TimedStream::close() {
  timer_.cancel();
  stream_.close();
}

raftkit::Stream TimedStream::release() {
  timer_.cancel();
  return std::move(stream_);
}

void TimedStream::wait() {
  waits_until_ = deadline_;
  timer_.expires_at(deadline_);
  timer_.async_wait([weak = weak_from_this()](boost::system::error_code cancelled) {
    const auto self = weak.lock();
    if (cancelled || self == nullptr) return;
    self->waits_until_ = Clock::time_point::max();
    if (self->deadline_ == Clock::time_point::max()) return;
    if (self->deadline_ > Clock::now()) return self->wait();
    self->has_expired_ = true;
    self->stream_.close();
  });
}

}  // namespace kvstore
