#include "rpc/locks/leader_observer.hpp"

#include <cstddef>
#include <utility>

#include "rpc/locks/lock_waiter.hpp"

namespace kvstore {

using etcdserverpb::RangeResponse;
using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchResponse;

namespace {

constexpr std::size_t kMostWaitingBytes = std::size_t{1} << 20;

}  // namespace

void LeaderObserver::on_writable() {
  if (std::exchange(is_behind_, false)) look();
}

void LeaderObserver::stop() {
  has_stopped_ = true;
  watch_.reset();
}

void LeaderObserver::look() {
  client_.call<RangeResponse>(
      "/etcdserverpb.KV/Range",
      first_waiter_request(name_),
      [self = shared_from_this()](const Status& status, const RangeResponse& response) {
        if (self->has_stopped_) return;
        status.is_ok() ? self->on_looked(response) : self->call_.finish(status);
      });
}

void LeaderObserver::on_looked(const RangeResponse& response) {
  const std::int64_t next = response.header().revision() + 1;
  WatchCreateRequest request;
  request.set_start_revision(next);
  if (response.kvs().empty()) {
    const auto first = first_waiter_request(name_);
    request.set_key(first.key());
    request.set_range_end(first.range_end());
    request.add_filters(WatchCreateRequest::NODELETE);
  } else {
    if (!show(response.header(), response.kvs(0))) return;
    request.set_key(response.kvs(0).key());
  }
  watch_ = client_.watch(
      request, [self = shared_from_this()](const Status& status, const WatchResponse& news) {
        self->on_event(status, news);
      });
}

bool LeaderObserver::show(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& key) {
  if (key.mod_revision() <= shown_revision_) return true;
  if (call_.waiting_bytes() > kMostWaitingBytes) {
    is_behind_ = true;
    return false;
  }
  shown_revision_ = key.mod_revision();
  v3electionpb::LeaderResponse response;
  *response.mutable_header() = header;
  *response.mutable_kv() = key;
  call_.send(response);
  return true;
}

void LeaderObserver::on_event(const Status& status, const WatchResponse& response) {
  if (!status.is_ok()) {
    watch_.reset();
    return call_.finish(status);
  }
  bool may_go_on = !response.canceled();
  for (const mvccpb::Event& event : response.events()) {
    // The first key of an election need not be the oldest by now.
    const bool is_of_leader = event.type() == mvccpb::Event::PUT && event.kv().version() > 1;
    may_go_on = may_go_on && is_of_leader && show(response.header(), event.kv());
  }
  if (may_go_on) return;
  watch_.reset();
  if (!is_behind_) look();
}

}  // namespace kvstore
