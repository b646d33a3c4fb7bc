// How a replica notices that its results differ from those of another member.
#pragma once

#include <cstdint>
#include <vector>

#include "driver/driver_state.hpp"
#include "driver/ports.hpp"
#include "driver/repair/comparisons.hpp"
#include "driver/repair/result_checksums.hpp"

namespace raftkit::driver {

/// Carries out the rule R11 of docs/protocol.md. A peer's report only starts a comparison through
/// the log, which decides who differs. Owner: driver.
class ResultChecks {
 public:
  ResultChecks(const DriverState& state, Comparisons& comparisons, const Repairs& repairs)
      : state_(state), comparisons_(comparisons), repairs_(repairs) {}

  void on_applied(const ApplyBatch& batch);
  /// The state machine has reached `index` without giving results.
  void skip_to(Index index);
  /// The state machine has been given all entries up to the question at `index`.
  void on_question(const DigestNote& question, Index index);
  /// No later comparison includes the entries up to `index`.
  void on_judged(Index index) { since_ = std::max(since_, index); }

  [[nodiscard]] ResultReport describe() const;
  /// Returns false if the peer needs this member's report before their ranges can be compared.
  bool compare(const ResultReport& peer);
  /// Starts a comparison, unless one is running.
  void ask();

 private:
  struct Question {
    std::uint64_t round = 0;
    Index since;
    Index index;
  };

  [[nodiscard]] bool takes_part() const;
  void add(std::uint64_t term);
  void answer_due();

  const DriverState& state_;
  Comparisons& comparisons_;
  const Repairs& repairs_;
  ResultChecksums checksums_{state_.applied_index()};
  Index since_ =
      checksums_.start();            // All members have their results after it, as far as is known.
  std::vector<Question> questions_;  // which the state machine has not reached
  std::uint64_t asked_at_ = 0;       // in ticks
};

}  // namespace raftkit::driver
