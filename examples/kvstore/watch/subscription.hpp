// The key range and the options of a watcher.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "mvcc/types.hpp"
#include "proto/rpc.pb.h"

namespace kvstore::watch {

/// Watchers with equal subscriptions receive the same messages. Immutable.
struct Subscription {
  std::string begin;
  std::optional<std::string> end;  ///< the first key after the range; empty: unbounded
  bool wants_puts = true;
  bool wants_deletions = true;
  bool wants_previous = false;
  bool takes_fragments = false;

  [[nodiscard]] mvcc::KeyRange range() const {
    return {begin, end ? std::optional<std::string_view>(*end) : std::nullopt};
  }
  [[nodiscard]] bool ends_after(std::string_view key) const {
    return !end || end->compare(key) > 0;
  }
  /// Orders subscriptions by the start of their range. Returns a negative number if this one comes
  /// before `other`, and 0 if they are equal.
  [[nodiscard]] int compare(const Subscription& other) const;
};

/// The approximate memory of a watcher with this subscription, as charged against the limits.
[[nodiscard]] std::size_t watcher_bytes(const Subscription& subscription);

/// Returns nothing if the request's key range is empty.
[[nodiscard]] std::optional<Subscription> subscription_of(
    const etcdserverpb::WatchCreateRequest& request);

}  // namespace kvstore::watch
