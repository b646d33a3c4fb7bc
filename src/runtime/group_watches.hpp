// The callers that wait until a query of one replica has another answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/detail/completion.hpp"
#include "raftkit/result.hpp"

#include "base/unique_function.hpp"
#include "runtime/memory_shares.hpp"
#include "runtime/shared_watches.hpp"

namespace raftkit::runtime {

class Group;

/// The memory and the time that the watches of all groups of an engine may take. Owner: the
/// engine's strand.
class WatchBudget {
 public:
  /// Returns the memory for a watch with so many bytes, which is taken until it is destroyed, or
  /// else null.
  [[nodiscard]] std::shared_ptr<void> take_place(GroupId group, std::size_t bytes);
  /// After a refusal, it refuses all groups until the next tick, at which all have the same chance.
  /// This and charge() take the time of Engine::now().
  [[nodiscard]] bool allows_queries(std::uint64_t now);
  void tick() { has_refused_ = false; }
  void charge(std::uint64_t now, std::uint64_t nanoseconds);

 private:
  std::shared_ptr<MemoryShares> memory_ = std::make_shared<MemoryShares>(std::size_t{256} << 20);
  std::uint64_t paid_until_ = 0;
  bool has_refused_ = false;
};

/// After commands, it asks the state machine each distinct question again, within the budget. A
/// different answer is only a hint, because this replica may be behind. The caller gets its answer
/// from a linearizable query. Owner: the engine's strand, unless a method says otherwise.
class GroupWatches final : private SharedWatches::Port {
 public:
  using Hint = base::UniqueFunction<void(error_code)>;

  explicit GroupWatches(Group& group) : group_(group) {}

  /// Carries out Replica::watch() on this replica alone. Any thread.
  void watch(WatchCall call);
  struct Watcher {
    Bytes known;
    detail::CallPtr call;
    Hint hint;
    std::shared_ptr<void> place;  ///< from the WatchBudget
  };
  /// Calls the hint when the answer here is not the known one. Errors: timed_out, if the call has
  /// ended · overloaded, if there is no place · no_leader · damaged · stopped.
  void park(const Bytes& question, Watcher watcher);
  void on_applied() {
    if (questions_.empty()) return;
    has_changed_ = true;
    silent_ticks_ = 0;
    maybe_ask();
  }
  /// Returns whether any caller still waits.
  [[nodiscard]] bool tick();
  void end_all(Errc why);
  [[nodiscard]] bool is_empty() const { return questions_.empty(); }

 private:
  struct Question {
    Bytes text;
    std::vector<Watcher> watchers = {};
    bool is_due = false;
  };
  using QuestionPtr = std::shared_ptr<Question>;
  /// The questions of one job, and as many answers as it has had time for.
  struct Slice {
    std::vector<Bytes> questions;
    std::vector<Result<Bytes>> answers = {};
    std::uint64_t nanoseconds = 0;
  };

  void query(const SharedWatches::WatchPtr& watch, const detail::CallPtr& call) override;
  void park(const SharedWatches::WatchPtr& watch) override;
  void withdraw(const SharedWatches::Watch& /*watch*/) override {}  // tick() finds it.
  [[nodiscard]] bool is_in_touch(const SharedWatches::Watch& watch) const override;

  void make_due(const QuestionPtr& question);
  void maybe_ask();
  /// Runs on a thread that may read the state.
  void answer(Slice& slice) const;
  void on_answered(const std::vector<QuestionPtr>& asked, const Slice& slice);
  template <class IsOver>
  void end_if(Question& question, error_code why, const IsOver& is_over);
  void check_touch();

  Group& group_;
  SharedWatches callers_{*this};                       // of watch()
  std::map<std::string_view, QuestionPtr> questions_;  // by their own text
  std::list<QuestionPtr> due_;
  std::size_t left_in_pass_ = 0;  // So many at the front of `due_` belong to the present pass.
  bool has_changed_ = false;      // since that pass began
  bool is_asking_ = false;
  std::uint64_t ticks_ = 0;
  std::uint64_t ticks_out_of_touch_ = 0;
  std::uint64_t silent_ticks_ = 0;  // in which it was awake, since it last applied anything
};

}  // namespace raftkit::runtime
