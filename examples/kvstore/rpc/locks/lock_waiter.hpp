// Clients that want the same thing, which one of them has at a time.
//
// Each of them puts a key, NAME/LEASE with the lease in hexadecimal, and the one whose key was
// created first has what the name stands for. These are the rules of etcd's clients, some of which
// do all this by themselves.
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

namespace kvstore {

/// The oldest key of a contest.
[[nodiscard]] etcdserverpb::RangeRequest first_waiter_request(const std::string& name);
/// A transaction that does something only while `key` is the one that was created at `revision`; 0:
/// while it is not there.
[[nodiscard]] etcdserverpb::TxnRequest if_created_at(const std::string& key, std::int64_t revision);

/// The keys that calls at this member have created and won with, by their revisions. Such a call
/// has ended, and cannot delete its key any more. Forgetting one costs a write. Owner: the calls'
/// thread.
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

/// One client that takes part. Owner: the thread of its LocalClient.
class LockWaiter : public std::enable_shared_from_this<LockWaiter> {
 public:
  struct Entry {
    std::string name;
    std::int64_t lease = 0;                    ///< 0: a new one, for a minute
    std::optional<std::string> value = {};     ///< of the key, also if that is there already
    std::string key = {};                      ///< from here on: what becomes of it
    std::int64_t revision = 0;                 ///< in which the key was created
    etcdserverpb::ResponseHeader header = {};  ///< of the answer that said that it is first
  };
  using Done = std::function<void(const Status&, const Entry&)>;

  /// `winners` must outlive it.
  LockWaiter(const LocalClient& client, RecentWinners& winners, Entry entry, Done done)
      : client_(client), winners_(winners), entry_(std::move(entry)), done_(std::move(done)) {}

  /// `done` is called once, when it is first, or cannot be.
  void start();
  /// Unless `done` was called: it will not be, and the key goes, unless another call of the same
  /// client may have won with it.
  void give_up();

 private:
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
  std::unique_ptr<LocalWatch> watch_;  // of the key before this one
};

}  // namespace kvstore
