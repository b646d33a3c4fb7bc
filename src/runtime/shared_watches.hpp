// The callers of watches, of which those with equal watches share their queries.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <tuple>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/detail/completion.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

#include "base/interface.hpp"

namespace raftkit::runtime {

class WatchBudget;

struct WatchCall {
  GroupId group;
  Bytes question;
  Bytes known;
  detail::Completion<Result<Bytes>> done;
  /// It says whether this host can vouch that nothing has changed. Any thread may read it.
  std::shared_ptr<std::atomic<bool>> is_unchanged = std::make_shared<std::atomic<bool>>(false);
};

/// A watch alternates between a linearizable query, and a request that is parked at a replica until
/// the answer there differs. Only a query's answer reaches a caller, and only if the query began
/// after the call. Owner: the engine's strand.
class SharedWatches {
 public:
  /// As a Call, it ends with its last caller.
  class Watch final : public detail::Call {
   public:
    [[nodiscard]] bool begin() override { return true; }
    void take_back() override {}
    [[nodiscard]] bool has_ended() const override { return callers_.empty(); }

    GroupId group;
    Bytes question;
    Bytes known;
    std::shared_ptr<void> place;
    std::uint64_t request = 0;  ///< These two belong to the Port.
    NodeId parked_on;

   private:
    friend class SharedWatches;
    struct Caller {
      detail::Completion<Result<Bytes>> done;
      std::shared_ptr<std::atomic<bool>> is_unchanged;
      std::shared_ptr<void> place;
      std::uint64_t first_query = 0;  // that begins after the call
    };

    std::vector<Caller> callers_;  // the oldest first
    std::uint64_t queries_ = 0;
    std::uint64_t unchanged_at_ = 0;  // the last query that has given `known`
    bool is_asking_ = false;
    bool is_parked_ = false;
    bool is_in_doubt_ = false;  // It was out of touch at the last review.
  };
  using WatchPtr = std::shared_ptr<Watch>;

  class Port : public base::Interface {
   public:
    /// It must lead to on_answer(), but not inside the call. `call` ends with the last of the
    /// query's callers, and may be null.
    virtual void query(const WatchPtr& watch, const detail::CallPtr& call) = 0;
    /// It must lead to on_hint() or end(), unless the watch ends first.
    virtual void park(const WatchPtr& watch) = 0;
    /// The watch has ended while it was parked.
    virtual void withdraw(const Watch& watch) = 0;
    /// Returns whether the parked request would notice a change.
    [[nodiscard]] virtual bool is_in_touch(const Watch& watch) const = 0;
  };

  explicit SharedWatches(Port& port) : port_(port) {}

  void add(WatchCall call, WatchBudget& budget);
  void on_answer(const WatchPtr& watch, const Result<Bytes>& answer);
  /// The answer may have changed.
  void on_hint(const WatchPtr& watch);
  /// The parked request has failed for good.
  void end(const WatchPtr& watch, const Error& why);
  void end_all(const Error& why);
  /// Forgets the callers that have left. Call it once in each election timeout.
  void review();
  [[nodiscard]] bool is_empty() const { return watches_.empty(); }

 private:
  /// It refers to the bytes of its watch.
  using Key = std::tuple<GroupId, std::string_view, std::string_view>;

  void maybe_query(const WatchPtr& watch);
  /// Answers the callers whose first query is after `after`, and not after `up_to`.
  void answer_callers(const WatchPtr& watch,
                      std::uint64_t after,
                      std::uint64_t up_to,
                      const Result<Bytes>& answer);
  void forget(const Watch& watch);
  [[nodiscard]] std::vector<WatchPtr> all() const;

  Port& port_;
  std::map<Key, WatchPtr> watches_;
};

}  // namespace raftkit::runtime
