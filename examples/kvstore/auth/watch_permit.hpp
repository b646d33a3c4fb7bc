// The read permission of one watch stream, which can end while the stream is open.
#pragma once

#include <cstddef>
#include <string_view>
#include <utility>

#include "auth/caller.hpp"
#include "auth/key_set.hpp"
#include "auth/rights.hpp"

namespace kvstore::auth {

/// Remembers the keys of all watchers that a stream has had. It keeps those of cancelled watchers
/// too, because their events may still be queued. Owner: one thread at a time.
class WatchPermit {
 public:
  explicit WatchPermit(PolicyPtr policy) : policy_(std::move(policy)) {}

  /// Moves on to `policy`. Returns false if the stream must end, because the caller's identity has
  /// ended or the caller may no longer read all of the keys. A watcher from a time without
  /// authentication counts as watching every key.
  [[nodiscard]] bool renew(PolicyPtr policy, const Caller& caller);
  /// Judges a new watcher under the last policy, and remembers its keys if it is allowed.
  [[nodiscard]] Verdict admit(const Caller& caller,
                              std::string_view key,
                              std::string_view range_end);

 private:
  PolicyPtr policy_;
  KeySet watched_;
  std::size_t added_bytes_ = 0;
};

}  // namespace kvstore::auth
