// The queue of waiters behind the Lock and Election services.
//
// Each waiter puts the key NAME/LEASE, with the lease ID in hexadecimal. The waiter whose key was
// created first holds the lock or leads the election. etcd's clients follow the same protocol, and
// some of them implement it themselves.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "proto/rpc.pb.h"
#include "rpc/locks/local_client.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Returns a request for the oldest key under `name`, which is the key of the current holder.
[[nodiscard]] etcdserverpb::RangeRequest first_waiter_request(const std::string& name);
/// Returns a transaction whose condition is that `key` was created at `revision`. With revision 0,
/// the condition is that `key` does not exist.
[[nodiscard]] etcdserverpb::TxnRequest if_created_at(const std::string& key, std::int64_t revision);

/// The create revisions of the keys with which calls at this member have acquired a lock. Such a
/// call has finished and can no longer delete its key. A forgotten revision costs one extra write.
/// Owner: the calls' thread.
class RecentWinners {
 public:
  void add(std::int64_t revision) {
    revisions_.insert(revision);
    if (revisions_.size() > kMost) revisions_.erase(revisions_.begin());
  }
  [[nodiscard]] bool contains(std::int64_t revision) const { return revisions_.contains(revision); }

 private:
  static constexpr std::size_t kMost = 10'000;

  std::set<std::int64_t> revisions_;
};

/// One Lock or Campaign call that waits for its turn. Owner: the thread of its LocalClient.
class LockWaiter : public std::enable_shared_from_this<LockWaiter> {
 public:
  struct Entry {
    std::string name;
    std::int64_t lease = 0;                 ///< If 0, a new lease of one minute is granted.
    std::optional<std::string> value = {};  ///< Written even if the key already exists.
    std::string key = {};                   ///< This field and those below are results.
    std::int64_t revision = 0;              ///< The key's create revision.
    /// From the response that showed the key to be first.
    etcdserverpb::ResponseHeader header = {};
  };
  using Done = std::function<void(const Status&, const Entry&)>;

  /// `winners` must outlive it.
  LockWaiter(const LocalClient& client, RecentWinners& winners, Entry entry, Done done)
      : client_(client), winners_(winners), entry_(std::move(entry)), done_(std::move(done)) {}

  /// Joins the queue for the client of `call`. Calls `done` once, when this waiter is first or has
  /// failed.
  void start(const ServiceContext& context, const std::shared_ptr<const Call>& call);
  /// Cancels the wait, unless `done` was already called. `done` is then never called. The key is
  /// deleted, unless another call of the same client may have acquired the lock with it.
  void give_up();

 private:
  void grant_lease(std::int64_t id);
  void enter();
  void on_entered(const etcdserverpb::TxnResponse& response);
  void take_key_over();
  void look();
  void on_looked(const etcdserverpb::TxnResponse& response);
  void wait_for(const std::string& key, std::int64_t revision);
  void on_event(const Status& status, const etcdserverpb::WatchResponse& response);
  void leave(int attempts = 3);
  void finish(const Status& status);

  LocalClient client_;
  RecentWinners& winners_;
  Entry entry_;
  Done done_;
  bool has_created_key_ = false;
  bool has_given_up_ = false;
  std::unique_ptr<LocalWatch> watch_;  // Watches the key ahead of this one.
};

}  // namespace kvstore
