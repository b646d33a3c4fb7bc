#include "driver/requests/peer_urls.hpp"

#include <algorithm>
#include <map>
#include <vector>

namespace raftkit::driver {

namespace {

using UrlsByMember = std::map<NodeId, std::vector<std::string>>;

bool records_urls(const MemberStep& step, bool is_member) {
  if (step.operation == MemberOperation::remove || step.member.id == NodeId{0}) return false;
  if (step.operation == MemberOperation::update) return is_member;
  return !is_member && !step.must_be_member;
}

UrlsByMember urls_after(const Membership& membership, const MembershipChange& change) {
  UrlsByMember urls;
  for (const NodeId node : membership.all()) {
    const Member* member = membership.find(node);
    urls.emplace(node, member == nullptr ? std::vector<std::string>() : member->peer_urls);
  }
  for (const MemberStep& step : change.steps) {
    if (step.operation == MemberOperation::remove) urls.erase(step.member.id);
    if (records_urls(step, urls.contains(step.member.id)))
      urls[step.member.id] = step.member.peer_urls;
  }
  return urls;
}

Result<void> check_new_url(NodeId node,
                           const std::string& url,
                           const UrlsByMember& all,
                           const NormalizeUrl& normalize) {
  const auto wanted = normalize(url);
  if (!wanted) return Error(Errc::invalid_argument, wanted.error().message());
  for (const auto& [other, urls] : all) {
    const auto is_same = [&](const std::string& used) {
      const auto normal = normalize(used);
      return normal && *normal == *wanted;
    };
    if (other != node && std::any_of(urls.begin(), urls.end(), is_same))
      return Error(Errc::already_exists,
                   "member " + to_string(other) + " already has the peer URL " + url);
  }
  return {};
}

bool takes_used_host(const Membership& membership, const MembershipChange& change) {
  const UrlsByMember after = urls_after(membership, change);
  return std::ranges::any_of(change.steps, [&](const MemberStep& step) {
    const auto shares_host = [&](const Member& other) {
      return other.host_id() == step.member.host_id() && after.contains(other.id);
    };
    return !membership.contains(step.member.id) && after.contains(step.member.id) &&
           std::ranges::any_of(membership.members, shares_host);
  });
}

}  // namespace

bool sets_peer_urls(const Membership& membership, const MembershipChange& change) {
  return std::any_of(change.steps.begin(), change.steps.end(), [&](const MemberStep& step) {
    return step.operation == MemberOperation::update ||
           records_urls(step, membership.contains(step.member.id));
  });
}

Result<void> check_peer_urls(const Membership& membership,
                             const MembershipChange& change,
                             const NormalizeUrl& normalize,
                             bool may_share_urls) {
  const UrlsByMember before = urls_after(membership, {});
  const UrlsByMember after = urls_after(membership, change);
  for (const auto& [node, urls] : after) {
    // What is recorded already is not checked, or one bad URL would block all later changes.
    const auto known = before.find(node);
    if (known != before.end() && known->second == urls) continue;
    if (urls.empty() && !normalize({}))
      return Error(Errc::invalid_argument, "member " + to_string(node) + " needs a peer URL");
    for (const std::string& url : urls) {
      if (auto checked =
              check_new_url(node, url, may_share_urls ? UrlsByMember() : after, normalize);
          !checked)
        return checked;
    }
  }
  return {};
}

bool is_overtaken_change(const Membership& membership,
                         const SmallVector<Proposal, 1>& proposals,
                         bool may_share_urls) {
  return std::any_of(proposals.begin(), proposals.end(), [&](const Proposal& proposal) {
    if (proposal.type != EntryType::membership) return false;
    const auto change = decode_membership_change(proposal.payload);
    const auto as_it_is = [](const std::string& url) { return Result<std::string>(url); };
    if (!change || change->steps.empty()) return false;
    if (change->context.view() == kSwapContext)
      return !membership.is_learner(change->steps.front().member.id);
    return !check_peer_urls(membership, *change, as_it_is, may_share_urls) ||
           takes_used_host(membership, *change);
  });
}

}  // namespace raftkit::driver
