#include "maintenance/snapshot_transfer.hpp"

#include <string>
#include <utility>

namespace kvstore {

namespace {

constexpr std::size_t kMaxUnreadSnapshotBytes = std::size_t{512} << 10;
constexpr const char* kSnapshotClientGone = "the client has gone, or the server is stopping";

}  // namespace

SnapshotTransfer::~SnapshotTransfer() {
  pipe_->close(kSnapshotClientGone);
}

void SnapshotTransfer::send_more() {
  if (call_.is_over()) return pipe_->close(kSnapshotClientGone);
  while (call_.waiting_bytes() < kMaxUnreadSnapshotBytes) {
    auto message = pipe_->pop();
    if (!message) return is_exported_ ? end({}) : void();
    const auto owner = std::make_shared<const std::string>(*std::move(message));
    call_.send(*owner, owner);
    stalled_since_.reset();
  }
}

void SnapshotTransfer::on_exported(const Status& outcome) {
  if (!outcome.is_ok()) return end(outcome);
  is_exported_ = true;
  send_more();
}

void SnapshotTransfer::end(const Status& status) {
  if (pipe_->is_closed()) return;
  pipe_->close(status.text);
  call_.finish(status);
}

void SnapshotTransfer::tick(Clock::time_point now) {
  send_more();
  if (pipe_->is_closed()) return;
  const std::size_t unread = call_.waiting_bytes();
  const bool has_read = std::exchange(unread_at_tick_, unread) != unread;
  if (unread == 0 || has_read || !stalled_since_) stalled_since_ = now;
  if (now - *stalled_since_ < kLongestStall) return;
  end({StatusCode::deadline_exceeded,
       "kvstore: the client has read nothing of the snapshot for " +
           std::to_string(kLongestStall.count()) + " seconds"});
  call_.abort();
}

}  // namespace kvstore
