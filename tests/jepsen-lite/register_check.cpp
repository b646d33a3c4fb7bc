#include "jepsen-lite/register_check.hpp"

#include <algorithm>
#include <map>

namespace raftkit::jepsen {

namespace {

bool is_failed_comparison(const Op& op) {
  return op.input.action == Action::compare_and_set && op.returned && !op.output.is_open &&
         !op.output.succeeded;
}

struct BoundedHistory {
  std::vector<Op> with_end;
  std::vector<Op> unread_puts;  ///< without an answer; the earliest first
};

/// A write whose value was read has succeeded by then. Any other write without an answer matters
/// only as the reason why a comparison failed.
BoundedHistory bound_open_writes(std::vector<Op> history) {
  std::ranges::sort(history, {}, &Op::returned);
  std::map<std::int64_t, std::uint64_t> first_read;    // by value
  std::map<std::int64_t, std::uint64_t> last_failure;  // by expected value
  for (const Op& op : history) {
    if (op.input.action == Action::get) first_read.emplace(op.output.value, *op.returned);
    if (is_failed_comparison(op)) last_failure[op.input.expected] = *op.returned;
  }
  std::ranges::sort(history, {}, &Op::call);
  BoundedHistory bounded;
  for (Op& op : history) {
    if (op.returned) {
      bounded.with_end.push_back(op);
    } else if (const auto read = first_read.find(op.input.value); read != first_read.end()) {
      op.returned = std::max(op.call, read->second);
      op.output.succeeded = true;
      bounded.with_end.push_back(op);
    } else if (op.input.action == Action::put) {
      bounded.unread_puts.push_back(op);
    } else if (const auto failure = last_failure.extract(op.input.expected);
               failure && op.call <= failure.mapped()) {
      // The earliest can stand for all that expect this value, which never comes back.
      op.returned = failure.mapped();
      op.output.is_open = true;
      bounded.with_end.push_back(op);
    }
  }
  return bounded;
}

RegisterVerdict search_order(const std::vector<Op>& history) {
  return {history, testing::check_linearizable<KeyModel>(history)};
}

}  // namespace

std::optional<KeyModel::State> KeyModel::step(const State& state, const Op& op) {
  switch (op.input.action) {
    case Action::get:
      return op.output.value == state ? std::optional(state) : std::nullopt;
    case Action::put:
      return op.input.value;
    case Action::compare_and_set: {
      const bool matches = state == op.input.expected;
      const bool is_known = op.returned && !op.output.is_open;
      if (is_known && matches != op.output.succeeded) return std::nullopt;
      return matches ? op.input.value : state;
    }
  }
  return std::nullopt;
}

RegisterVerdict check_register(const std::vector<Op>& history) {
  auto [operations, unread_puts] = bound_open_writes(history);
  // No unread write can explain what is wrong even without the failed comparisons.
  std::vector<Op> certain = operations;
  std::erase_if(certain,
                [](const Op& op) { return is_failed_comparison(op) || op.output.is_open; });
  RegisterVerdict found = search_order(certain);
  if (found.result.verdict == testing::Verdict::not_linearizable) return found;

  found = search_order(operations);
  for (const Op& put : unread_puts) {  // An earlier one can take the place of any later one.
    if (found.result.verdict != testing::Verdict::not_linearizable) break;
    operations.push_back(put);
    found = search_order(operations);
  }
  return found;
}

}  // namespace raftkit::jepsen
