// The history of one register, and whether it is linearizable.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "testing/history/linearizability.hpp"

namespace raftkit::jepsen {

enum class Action : std::uint8_t { get, put, compare_and_set };

struct Input {
  Action action = Action::get;
  std::int64_t expected = 0;  ///< compare_and_set: 0, or what an earlier get of any key returned
  std::int64_t value = 0;     ///< written; unique in the whole run
};

struct Output {
  std::int64_t value = 0;  ///< get; 0: no such key; kDamagedValue: wrong bytes
  bool succeeded = false;  ///< compare_and_set
  bool is_open = false;    ///< `succeeded` says nothing, although the operation has an end
};

using Op = testing::Operation<Input, Output>;

/// One key: its value, 0 while it does not exist.
struct KeyModel {
  using State = std::int64_t;
  static State initial() { return 0; }
  static std::optional<State> step(const State& state, const Op& op);
  static std::size_t hash(const State& state) { return static_cast<std::size_t>(state); }
};

struct RegisterVerdict {
  std::vector<Op> searched;  ///< the positions in `result` refer to it
  testing::LinearizabilityResult result;
};

/// Each write without an answer doubles the work of a plain search, and a fault leaves hundreds.
/// This one first gives them an end or drops them, where that cannot change the verdict.
[[nodiscard]] RegisterVerdict check_register(const std::vector<Op>& history);

}  // namespace raftkit::jepsen
