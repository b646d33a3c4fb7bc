#include "auth/watch_permit.hpp"

#include <algorithm>

namespace kvstore::auth {

namespace {

/// Beyond this, the permit remembers more keys than were watched, in fewer intervals. The stream
/// may then end without need, which costs its client a reconnection.
constexpr std::size_t kMaxExactBytes = std::size_t{64} << 10;

}  // namespace

bool WatchPermit::renew(PolicyPtr policy, const Caller& caller) {
  if (policy == policy_) return true;
  const bool had_identity = Rights(*policy_, caller).identity() == Verdict::allowed;
  policy_ = std::move(policy);
  const Rights rights(*policy_, caller);
  if (had_identity && rights.identity() != Verdict::allowed) return false;
  return std::all_of(watched_.intervals().begin(),
                     watched_.intervals().end(),
                     [&](const Interval& keys) { return rights.may(Access::read, keys); });
}

Verdict WatchPermit::admit(const Caller& caller, std::string_view key, std::string_view range_end) {
  // A cluster without authentication spends no memory on each watcher.
  if (!policy_->is_enabled()) {
    watched_.add(Interval::everything());
    return Verdict::allowed;
  }
  const Rights rights(*policy_, caller);
  Interval keys = Interval::of(key, range_end);
  const Verdict verdict = rights.require(rights.may(Access::read, keys));
  if (verdict != Verdict::allowed) return verdict;
  added_bytes_ += sizeof(Interval) + keys.begin.size() + keys.end.size();
  if (added_bytes_ > kMaxExactBytes)
    keys.end = rights.covered_until(Access::read, {keys.begin, ""}).value_or(keys.end);
  watched_.add(std::move(keys));
  return verdict;
}

}  // namespace kvstore::auth
