#include "watch/subscription.hpp"

#include <algorithm>

namespace kvstore::watch {

using etcdserverpb::WatchCreateRequest;

int Subscription::compare(const Subscription& other) const {
  const auto flags = [](const Subscription& each) {
    int sum = 0;
    for (const bool flag :
         {each.wants_puts, each.wants_deletions, each.wants_previous, each.takes_fragments})
      sum = 2 * sum + (flag ? 1 : 0);
    return sum;
  };
  if (const int order = begin.compare(other.begin); order != 0) return order;
  if (end.has_value() != other.end.has_value()) return end ? -1 : 1;
  const int order = end ? end->compare(*other.end) : 0;
  return order != 0 ? order : flags(*this) - flags(other);
}

std::size_t watcher_bytes(const Subscription& subscription) {
  constexpr std::size_t without_keys = 512;
  return without_keys + subscription.begin.size() +
         (subscription.end ? subscription.end->size() : 0);
}

std::optional<Subscription> subscription_of(const WatchCreateRequest& request) {
  const std::string zero(1, '\0');
  const auto filters_out = [&](WatchCreateRequest::FilterType type) {
    return std::count(request.filters().begin(), request.filters().end(), type) > 0;
  };
  Subscription subscription;
  subscription.begin = request.key().empty() ? zero : request.key();
  if (request.range_end().empty()) {
    // The next key that is possible. Appending to a copy would double its capacity.
    subscription.end.emplace(subscription.begin.size() + 1, '\0');
    std::copy(subscription.begin.begin(), subscription.begin.end(), subscription.end->begin());
  } else if (request.range_end() != zero) {
    subscription.end = request.range_end();
  }
  if (subscription.end && *subscription.end <= subscription.begin) return std::nullopt;
  subscription.wants_puts = !filters_out(WatchCreateRequest::NOPUT);
  subscription.wants_deletions = !filters_out(WatchCreateRequest::NODELETE);
  subscription.wants_previous = request.prev_kv();
  subscription.takes_fragments = request.fragment();
  return subscription;
}

}  // namespace kvstore::watch
