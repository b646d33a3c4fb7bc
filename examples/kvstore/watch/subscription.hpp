// What a watcher wants to see.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "mvcc/types.hpp"
#include "proto/rpc.pb.h"

namespace kvstore::watch {

/// Those who have equal ones get the same messages. Immutable.
struct Subscription {
  std::string begin;
  std::optional<std::string> end;  ///< the first key after the range; empty: no such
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
  /// Negative: it comes before `other`, in the order of where their ranges begin; 0: they are
  /// equal.
  [[nodiscard]] int compare(const Subscription& other) const;
};

/// What a watcher with this subscription counts towards the limits: about the memory it takes.
[[nodiscard]] std::size_t watcher_bytes(const Subscription& subscription);

/// Empty if its range is.
[[nodiscard]] std::optional<Subscription> subscription_of(
    const etcdserverpb::WatchCreateRequest& request);

}  // namespace kvstore::watch
