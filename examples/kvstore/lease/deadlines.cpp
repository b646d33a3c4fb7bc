#include "lease/deadlines.hpp"

#include <algorithm>
#include <utility>

namespace kvstore::lease {

namespace {

/// The comparator for a heap with the earliest deadline on top.
bool is_later(const Deadline& left, const Deadline& right) {
  return left.at > right.at;
}

}  // namespace

void Deadlines::assign(std::vector<Deadline> deadlines) {
  heap_ = std::move(deadlines);
  std::make_heap(heap_.begin(), heap_.end(), is_later);
}

void Deadlines::add(const Deadline& deadline) {
  heap_.push_back(deadline);
  std::push_heap(heap_.begin(), heap_.end(), is_later);
}

std::optional<Deadline> Deadlines::first(const Due& due) {
  while (!heap_.empty()) {
    const Deadline first = heap_.front();
    const auto at = due(first.id);
    if (at == first.at) return first;
    pop();
    // A postponed deadline is added again. One that moved earlier has a second entry already.
    if (at > first.at) add({*at, first.id});
  }
  return std::nullopt;
}

void Deadlines::pop() {
  std::pop_heap(heap_.begin(), heap_.end(), is_later);
  heap_.pop_back();
}

}  // namespace kvstore::lease
