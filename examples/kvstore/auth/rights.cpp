#include "auth/rights.hpp"

#include <algorithm>
#include <queue>
#include <span>
#include <vector>

namespace kvstore::auth {

namespace {

Verdict judge_identity(const Policy& policy, const Caller& caller, const StoredUser* user) {
  switch (caller.kind) {
    case Caller::Kind::anonymous:
      return Verdict::no_identity;
    case Caller::Kind::bad_token:
      return Verdict::bad_token;
    case Caller::Kind::token:
      if (user == nullptr || caller.token_revision < std::max(user->credentials_revision(),
                                                              policy.settings.disabled_at()))
        return Verdict::ended_token;
      return Verdict::allowed;
    case Caller::Kind::certificate:
      return user == nullptr ? Verdict::denied : Verdict::allowed;
    case Caller::Kind::server:
      return Verdict::allowed;
  }
  return Verdict::denied;
}

}  // namespace

Rights::Rights(const Policy& policy, const Caller& caller)
    : policy_(policy),
      is_unrestricted_(!policy.is_enabled() || caller.kind == Caller::Kind::server) {
  if (is_unrestricted_) return;
  const StoredUser* user = policy.find_user(caller.user);
  identity_ = judge_identity(policy, caller, user);
  if (identity_ != Verdict::allowed) return;
  user_ = user;
  is_unrestricted_ = holds_role(kRoot);
}

bool Rights::holds_role(std::string_view role) const {
  return user_ != nullptr && holds(*user_, role);
}

bool Rights::may(Access access, const Interval& keys) const {
  const auto end = covered_until(access, keys);
  return end && !ends_before(*end, keys.end);
}

bool Rights::may(Access access, std::string_view key, std::string_view range_end) const {
  if (is_unrestricted_) return true;
  if (range_end.empty() && !key.empty()) return furthest_end(access, key).has_value();
  return may(access, Interval::of(key, range_end));
}

std::optional<std::string_view> Rights::covered_until(Access access, const Interval& keys) const {
  if (is_unrestricted_) return std::string_view();
  auto end = furthest_end(access, keys.begin);
  if (!end || !ends_before(*end, keys.end)) return end;

  // An interval of another role may continue where this one ends, so the roles are merged in order.
  using Rest = std::span<const Interval>;
  const auto begins_later = [](Rest one, Rest other) { return one[0].begin > other[0].begin; };
  std::priority_queue<Rest, std::vector<Rest>, decltype(begins_later)> roles(begins_later);
  const auto add = [&](Rest rest) {
    const auto beyond = std::ranges::partition_point(
        rest, [&](const Interval& each) { return !ends_before(*end, each.end); });
    if (beyond != rest.end()) roles.emplace(beyond, rest.end());
  };
  for (const std::string& name : user_->roles()) {
    if (const Role* role = policy_.find_role(name))
      add((access == Access::read ? role->readable : role->writable).intervals());
  }
  while (!roles.empty() && ends_before(*end, keys.end) && roles.top()[0].begin <= *end) {
    const Rest next = roles.top();
    roles.pop();
    if (ends_before(*end, next[0].end)) end = next[0].end;
    add(next);
  }
  return end;
}

std::optional<std::string_view> Rights::furthest_end(Access access, std::string_view key) const {
  std::optional<std::string_view> furthest;
  if (user_ == nullptr) return furthest;
  for (const std::string& name : user_->roles()) {
    const Role* role = policy_.find_role(name);
    if (role == nullptr) continue;
    const auto end = (access == Access::read ? role->readable : role->writable).end_of(key);
    if (end && (!furthest || ends_before(*furthest, *end))) furthest = end;
  }
  return furthest;
}

}  // namespace kvstore::auth
