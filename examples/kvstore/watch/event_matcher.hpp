// A matcher that assigns events to the subscriptions that select them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "watch/interval_index.hpp"

namespace kvstore::watch {

/// The serialized forms of an event that its subscribers need.
struct Forms {
  bool without_previous = false;
  bool with_previous = false;
};

/// Owner: one thread at a time.
template <class Member>
class EventMatcher {
 public:
  using Node = typename IntervalIndex<Member>::Node;

  /// `index` must outlive the matcher and must not change meanwhile.
  explicit EventMatcher(const IntervalIndex<Member>& index) : index_(index) {}

  /// Matches one event and returns the forms in which it is needed. The caller adds events in order
  /// and identifies each by `number`.
  Forms add(std::string_view key, bool is_deletion, std::size_t number) {
    Forms forms;
    index_.find(key, [&](const Node& node) {
      const Subscription& wanted = *node.subscription;
      if (!(is_deletion ? wanted.wants_deletions : wanted.wants_puts)) return;
      (wanted.wants_previous ? forms.with_previous : forms.without_previous) = true;
      chosen_.emplace_back(&node, static_cast<std::uint32_t>(number));
    });
    return forms;
  }

  [[nodiscard]] bool is_empty() const { return chosen_.empty(); }

  /// Calls `visit(const Node&, std::span<const std::uint32_t> numbers)` for each subscription that
  /// matched at least one event, in the order of the subscriptions.
  template <class Visit>
  void for_each(const Visit& visit) {
    const bool is_sorted = chosen_.empty() || chosen_.front().second == chosen_.back().second;
    if (!is_sorted) std::sort(chosen_.begin(), chosen_.end(), &comes_before);
    std::vector<std::uint32_t> numbers;
    for (auto at = chosen_.begin(); at != chosen_.end();) {
      const Node* node = at->first;
      numbers.clear();
      for (; at != chosen_.end() && at->first == node; ++at)
        numbers.push_back(at->second);
      visit(*node, std::span<const std::uint32_t>(numbers));
    }
  }

 private:
  using Choice = std::pair<const Node*, std::uint32_t>;
  static bool comes_before(const Choice& left, const Choice& right) {
    if (left.first == right.first) return left.second < right.second;
    return left.first->subscription->compare(*right.first->subscription) < 0;
  }

  const IntervalIndex<Member>& index_;
  std::vector<Choice> chosen_;
};

}  // namespace kvstore::watch
