// The comparisons of digests that this member asks for, and its answers to those of others.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/unique_function.hpp"
#include "driver/driver_state.hpp"
#include "driver/proposals.hpp"
#include "driver/repair/digest_notes.hpp"

namespace raftkit::driver {

class Publication;
class Repairs;

/// The member that asks appends a question. Each data member computes its digest at that entry, and
/// appends an answer. The member that asked then appends the verdict. Owner: driver.
class Comparisons {
 public:
  using Handler = base::UniqueFunction<void(error_code, DigestComparison)>;

  Comparisons(const DriverState& state,
              Proposals& proposals,
              const Publication& publication,
              const Repairs& repairs)
      : state_(state), proposals_(proposals), publication_(publication), repairs_(repairs) {}

  /// As Node::async_compare().
  void ask(Handler handler);
  /// Asks for a comparison on behalf of a repair, while other callers are refused.
  void ask_for_repair(Handler handler) { waiting_.push_back(std::move(handler)); }
  /// Compares the results after `since`, unless this member is doing so already. It does not wait
  /// for a comparison of the states, which may take long.
  void ask_for_results(Index since);
  /// Gives this member's digest of its state.
  void answer(std::uint64_t round, std::optional<std::uint64_t> digest);
  /// Completes `note` with what describes this member.
  void answer(DigestNote note);
  void on_other_entry() { has_changed_ = true; }
  /// The note at `index` is committed.
  void on_note(const DigestNote& note, Index index);
  void tick();
  void fail_all(error_code code);

  [[nodiscard]] bool is_idle() const { return running_.empty() && waiting_.empty(); }
  /// Returns whether a periodic comparison could show something new.
  [[nodiscard]] bool is_due() const { return is_idle() && has_changed_; }
  /// A dispute lasts until a comparison has a majority: one of the states, if they have digests.
  [[nodiscard]] bool is_disputed() const { return is_disputed_; }
  [[nodiscard]] const std::shared_ptr<const DigestComparison>& latest() const { return latest_; }

 private:
  struct Round {
    std::uint64_t number = 0;
    std::uint64_t began = 0;
    std::vector<Handler> callers;
    bool is_of_results = false;
    std::uint32_t version = 0;                   // of the answers that count
    Index index = {};                            // of the question, once it is committed
    std::optional<std::uint64_t> deadline = {};  // set when this member has answered
    std::map<NodeId, DigestNote> answers = {};
    bool is_judged = false;
  };

  /// Returns null unless this member has asked for that round.
  [[nodiscard]] Round* find(std::uint64_t round);
  [[nodiscard]] bool is_running(bool is_of_results) const;
  void begin(DigestNote question, std::vector<Handler> callers);
  void propose(const DigestNote& note);
  void on_verdict(const DigestNote& note);
  void judge_if_complete(Round& round);
  void finish(std::uint64_t round, error_code code, const DigestComparison& result = {});

  const DriverState& state_;
  Proposals& proposals_;
  const Publication& publication_;
  const Repairs& repairs_;
  std::vector<Round> running_;  // at most one of states, and one of results
  std::vector<Handler>
      waiting_;  // for the next round, which sees what was committed before their calls
  std::uint64_t rounds_ = 0;
  std::shared_ptr<const DigestComparison> latest_;
  bool has_changed_ = true;
  bool is_disputed_ = false;
};

}  // namespace raftkit::driver
