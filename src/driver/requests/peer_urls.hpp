// Checks of the peer URLs that a membership change would record.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "raftkit/membership.hpp"
#include "raftkit/membership_change.hpp"
#include "raftkit/message.hpp"
#include "raftkit/result.hpp"

namespace raftkit::driver {

/// Transport::normalize_peer_url.
using NormalizeUrl = std::function<Result<std::string>(const std::string&)>;

/// Returns whether `change` adds a member to `membership` or updates the URLs of one.
[[nodiscard]] bool sets_peer_urls(const Membership& membership, const MembershipChange& change);

/// Checks the peer URLs that `change` sets. Errors:
/// - invalid_argument: `normalize` refuses a new URL, or a member has no URL and needs one.
/// - already_exists: another member has the URL, and `change` neither removes nor moves that
///   member. That is no error with DriverOptions::may_share_urls.
[[nodiscard]] Result<void> check_peer_urls(const Membership& membership,
                                           const MembershipChange& change,
                                           const NormalizeUrl& normalize,
                                           bool may_share_urls);

/// The context of a change that is void unless its first step is about a learner.
inline constexpr std::string_view kSwapContext = "raftkit/swap";

/// Returns whether another change has come before one of `proposals`: it would give a member
/// exactly the URL or the host of another one, or its context is kSwapContext and its learner
/// is one no longer.
[[nodiscard]] bool is_overtaken_change(const Membership& membership,
                                       const SmallVector<Proposal, 1>& proposals,
                                       bool may_share_urls);

}  // namespace raftkit::driver
