#include "rpc/locks/lock_waiter.hpp"

#include <utility>

#include <boost/asio/dispatch.hpp>

#include "raftkit/detail/text.hpp"

#include "lease/request.hpp"
#include "rpc/access.hpp"

namespace kvstore {

using etcdserverpb::Compare;
using etcdserverpb::LeaseGrantResponse;
using etcdserverpb::RangeRequest;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchResponse;

namespace {

constexpr std::int64_t kLeaseSeconds = 60;
constexpr const char* kTransact = "/etcdserverpb.KV/Txn";

std::string key_of(const std::string& name, std::int64_t lease) {
  return raftkit::format_text("{}/{:x}", name, lease);
}

/// Returns a request for the oldest or the newest key under `name`, by create revision.
RangeRequest one_of(const std::string& name, RangeRequest::SortOrder order) {
  RangeRequest request;
  request.set_key(name + "/");
  request.set_range_end(name + "0");  // which comes right after "/"
  request.set_limit(1);
  request.set_sort_target(RangeRequest::CREATE);
  request.set_sort_order(order);
  return request;
}

RangeRequest key_alone(const std::string& key) {
  RangeRequest request;
  request.set_key(key);
  return request;
}

/// Returns a transaction that does `put` unless the key already has that value.
TxnRequest replacement(const etcdserverpb::PutRequest& put) {
  TxnRequest request;
  Compare& compare = *request.add_compare();
  compare.set_key(put.key());
  compare.set_target(Compare::VALUE);
  compare.set_result(Compare::NOT_EQUAL);
  compare.set_value(put.value());
  *request.add_success()->mutable_request_put() = put;
  return request;
}

/// Deletes `key` if its revision of the kind `target` is still `revision`.
TxnRequest deletion_if(const std::string& key,
                       Compare::CompareTarget target,
                       std::int64_t revision) {
  TxnRequest request = if_created_at(key, revision);
  if (target == Compare::MOD) {
    request.mutable_compare(0)->set_target(target);
    request.mutable_compare(0)->set_mod_revision(revision);
  }
  request.add_success()->mutable_request_delete_range()->set_key(key);
  return request;
}

}  // namespace

RangeRequest first_waiter_request(const std::string& name) {
  return one_of(name, RangeRequest::ASCEND);
}

TxnRequest if_created_at(const std::string& key, std::int64_t revision) {
  TxnRequest request;
  Compare& compare = *request.add_compare();
  compare.set_key(key);
  compare.set_target(Compare::CREATE);
  compare.set_create_revision(revision);
  return request;
}

void LockWaiter::start(const ServiceContext& context, const std::shared_ptr<const Call>& call) {
  if (entry_.lease != 0) return enter();
  // A caller that may not use the lock must not leave a lease behind.
  const std::int64_t id = lease::new_lease_id();
  const auto check = [all = first_waiter_request(entry_.name),
                      key = key_of(entry_.name, id)](const auth::Rights& rights) {
    return rights.require(rights.may(auth::Access::read, all.key(), all.range_end()) &&
                          rights.may(auth::Access::write, key, ""));
  };
  if (judge_locally(context, *call, check) == auth::Verdict::allowed) return grant_lease(id);
  async_judge_confirmed(
      context, call, check, [self = shared_from_this(), call, id](const Status& status) {
        boost::asio::dispatch(call->executor(), [self, id, status] {
          // The code is that of every failed LocalCall.
          status.is_ok() ? self->grant_lease(id) : self->finish({StatusCode::unknown, status.text});
        });
      });
}

void LockWaiter::grant_lease(std::int64_t id) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_id(id);
  request.set_ttl(kLeaseSeconds);
  client_.call<LeaseGrantResponse>(
      "/etcdserverpb.Lease/LeaseGrant",
      request,
      [self = shared_from_this()](const Status& status, const LeaseGrantResponse& response) {
        if (!status.is_ok()) return self->finish(status);
        self->entry_.lease = response.id();
        self->enter();
      });
}

void LockWaiter::give_up() {
  if (done_ == nullptr) return;
  done_ = nullptr;
  has_given_up_ = true;
  // Otherwise an answer is on its way, after which it goes.
  if (std::exchange(watch_, nullptr) != nullptr) leave();
}

void LockWaiter::enter() {
  if (has_given_up_) return;
  entry_.key = key_of(entry_.name, entry_.lease);
  etcdserverpb::PutRequest put;
  put.set_key(entry_.key);
  put.set_value(entry_.value.value_or(""));
  put.set_lease(entry_.lease);
  // A client that asks again, perhaps after it has lost the connection, keeps its place.
  TxnRequest request = if_created_at(entry_.key, 0);
  *request.add_success()->mutable_request_put() = put;
  *request.add_success()->mutable_request_range() = first_waiter_request(entry_.name);
  *request.add_failure()->mutable_request_range() = key_alone(entry_.key);
  *request.add_failure()->mutable_request_range() = first_waiter_request(entry_.name);
  if (entry_.value) *request.add_failure()->mutable_request_txn() = replacement(put);
  client_.call<TxnResponse>(
      kTransact,
      request,
      [self = shared_from_this()](const Status& status, const TxnResponse& response) {
        status.is_ok() ? self->on_entered(response) : self->finish(status);
      });
}

void LockWaiter::on_entered(const TxnResponse& response) {
  has_created_key_ = response.succeeded();
  entry_.revision = response.succeeded()
                        ? response.header().revision()
                        : response.responses(0).response_range().kvs(0).create_revision();
  entry_.header = response.header();
  if (has_given_up_) return leave();
  const bool may_be_deleted_by_creator =
      !has_created_key_ && response.responses(0).response_range().kvs(0).version() == 1 &&
      !winners_.contains(entry_.revision);
  if (may_be_deleted_by_creator) return take_key_over();
  const auto& first = response.responses(1).response_range().kvs(0);
  first.create_revision() == entry_.revision ? finish({}) : look();
}

/// Writes the key again, so that the call that created it does not delete it. See leave().
void LockWaiter::take_key_over() {
  TxnRequest request = if_created_at(entry_.key, entry_.revision);
  etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
  put.set_key(entry_.key);
  put.set_ignore_value(true);
  put.set_ignore_lease(true);
  client_.call<TxnResponse>(
      kTransact, request, [self = shared_from_this()](const Status& status, const TxnResponse&) {
        status.is_ok() ? self->look() : self->finish(status);
      });
}

void LockWaiter::look() {
  TxnRequest request;
  RangeRequest& before = *request.add_success()->mutable_request_range();
  before = one_of(entry_.name, RangeRequest::DESCEND);
  before.set_max_create_revision(entry_.revision - 1);
  before.set_keys_only(true);
  *request.add_success()->mutable_request_range() = key_alone(entry_.key);
  client_.call<TxnResponse>(
      kTransact,
      request,
      [self = shared_from_this()](const Status& status, const TxnResponse& response) {
        if (status.is_ok()) return self->on_looked(response);
        self->leave();
        self->finish(status);
      });
}

void LockWaiter::on_looked(const TxnResponse& response) {
  if (has_given_up_) return leave();
  const auto& own = response.responses(1).response_range().kvs();
  // Its lease has ended, which the next attempt will say; or another call of the same client took
  // the key along when it gave up.
  if (own.empty() || own[0].create_revision() != entry_.revision) return enter();
  entry_.header = response.header();
  const auto& before = response.responses(0).response_range().kvs();
  before.empty() ? finish({}) : wait_for(before[0].key(), response.header().revision() + 1);
}

/// Watches only the key ahead, so that a deletion wakes only the next waiter.
void LockWaiter::wait_for(const std::string& key, std::int64_t revision) {
  WatchCreateRequest request;
  request.set_key(key);
  request.set_start_revision(revision);
  request.add_filters(WatchCreateRequest::NOPUT);
  watch_ = client_.watch(
      request, [self = shared_from_this()](const Status& status, const WatchResponse& response) {
        self->on_event(status, response);
      });
}

void LockWaiter::on_event(const Status& status, const WatchResponse& response) {
  // Also without an event if the revision is compacted by now.
  const bool has_news = !response.events().empty() || response.canceled();
  if (status.is_ok() && !has_news) return;
  watch_.reset();
  if (status.is_ok()) return look();
  leave();
  finish(status);
}

// A client waits at node 1, which freezes. It asks node 2 with the same lease, and so with the same
// key, and gets the lock. Node 1 wakes up and finds the first call cancelled: it must not delete
// the key now. So a key that is first goes only if this call has created it and no other has
// written it since. Any other key holds no lock, and a call that still waits with it enters again.
void LockWaiter::leave(int attempts) {
  const RangeRequest all = first_waiter_request(entry_.name);
  TxnRequest request = if_created_at(all.key(), entry_.revision - 1);
  Compare& none_is_older = *request.mutable_compare(0);
  none_is_older.set_range_end(all.range_end());
  none_is_older.set_result(Compare::GREATER);
  if (has_created_key_) {
    *request.add_success()->mutable_request_txn() =
        deletion_if(entry_.key, Compare::MOD, entry_.revision);
  }
  *request.add_failure()->mutable_request_txn() =
      deletion_if(entry_.key, Compare::CREATE, entry_.revision);
  // The caller was allowed to write this key, but may have lost its rights while it waited. The key
  // must go all the same, or it would block the lock for as long as its lease is renewed.
  client_.as_server().call<TxnResponse>(
      kTransact,
      request,
      [self = shared_from_this(), attempts](const Status& status, const TxnResponse&) {
        // Else it goes with its lease.
        if (!status.is_ok() && attempts > 1) self->leave(attempts - 1);
      });
}

void LockWaiter::finish(const Status& status) {
  if (status.is_ok() && has_created_key_) winners_.add(entry_.revision);
  if (const Done done = std::exchange(done_, nullptr)) done(status, entry_);
}

}  // namespace kvstore
