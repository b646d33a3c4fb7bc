#include "rpc/reconfiguration.hpp"

#include <algorithm>
#include <utility>

#include "raftkit/config_url.hpp"

namespace kvstore {

using raftkit::Member;
using raftkit::MemberOperation;
using raftkit::Membership;
using raftkit::NodeId;

namespace {

Reconfiguration refused(StatusCode code, const char* text) {
  return {{code, std::string("etcdserver: ") + text}};
}

Reconfiguration not_found() {
  return refused(StatusCode::not_found, "member not found");
}

Reconfiguration not_enough_started() {
  return refused(StatusCode::failed_precondition,
                 "re-configuration failed due to not enough started members");
}

Reconfiguration unhealthy() {
  return refused(StatusCode::unavailable, "unhealthy cluster");
}

Reconfiguration step(MemberOperation operation, Member member, bool must_be_member) {
  Reconfiguration made;
  made.change.steps.push_back({operation, std::move(member), must_be_member});
  return made;
}

std::size_t majority(std::size_t voters) {
  return voters / 2 + 1;
}

/// Counts the voters, except `other`, that have started at least once and so may answer again.
std::size_t started(const Membership& membership, NodeId other = {}) {
  const auto counts = [&](NodeId voter) {
    const Member* member = membership.find(voter);
    return voter != other && member != nullptr && !member->name.empty();
  };
  return static_cast<std::size_t>(
      std::count_if(membership.voters.begin(), membership.voters.end(), counts));
}

std::size_t answering(const ClusterView& cluster_view) {
  const auto& voters = cluster_view.membership.voters;
  return static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), [&](NodeId voter) {
    return cluster_view.present.contains(voter);
  }));
}

/// Whether a member other than `id` is reached at one of `peer_urls`.
bool are_taken(const Membership& membership, NodeId id, const std::vector<std::string>& peer_urls) {
  return std::any_of(
      membership.members.begin(), membership.members.end(), [&](const Member& member) {
        const auto is_its = [&](const std::string& url) {
          return std::ranges::contains(member.peer_urls, url);
        };
        return member.id != id && std::any_of(peer_urls.begin(), peer_urls.end(), is_its);
      });
}

/// Refuses one more voter if that is unsafe now. A voter that never starts still raises the quorum.
Reconfiguration check_growth(const ClusterView& cluster_view, std::size_t newly_started) {
  const std::size_t voters = cluster_view.membership.voters.size();
  const std::size_t able = started(cluster_view.membership) + newly_started;
  const bool is_first_addition =
      voters == 1 && able == 1;  // else one member could never become two
  if (able < majority(voters + 1) && !is_first_addition) return not_enough_started();
  const std::size_t needed = is_first_addition ? 1 : majority(voters + 1);
  return answering(cluster_view) + newly_started < needed ? unhealthy() : Reconfiguration{};
}

/// Refuses to remove the data voter `id` if a quorum could then be without a copy of the data.
Reconfiguration check_copies_without(const ClusterView& cluster_view, NodeId id) {
  const Membership& membership = cluster_view.membership;
  if (!membership.has_witness() || !membership.is_voter(id) || membership.is_witness(id)) return {};
  const auto refusal = [id](const std::string& why) -> Reconfiguration {
    return {{StatusCode::failed_precondition,
             "kvstore: member " + to_string(id) + " cannot be removed, because " + why}};
  };
  const auto witnesses = std::ranges::count(membership.members, true, &Member::is_witness);
  if (static_cast<std::size_t>(witnesses) >= majority(membership.voters.size() - 1))
    return refusal(
        "the witnesses would be a majority of the voters; add a data member or remove a witness "
        "first");
  const bool has_other_copy = std::ranges::any_of(membership.voters, [&](NodeId voter) {
    return voter != id && !membership.is_witness(voter) && cluster_view.present.contains(voter);
  });
  if (cluster_view.is_strict && !has_other_copy)
    return refusal(
        "it is the only data member that answers; bring back or replace the others first");
  return {};
}

}  // namespace

Reconfiguration add_member(const ClusterView& cluster_view,
                           NodeId id,
                           std::vector<std::string> peer_urls,
                           bool learns) {
  const Membership& membership = cluster_view.membership;
  if (peer_urls.empty())
    return refused(StatusCode::invalid_argument, "given member URLs are invalid");
  if (cluster_view.is_strict && !learns) {
    if (auto checked = check_growth(cluster_view, 0); !checked.refusal.is_ok()) return checked;
  }
  if (membership.contains(id))
    return refused(StatusCode::failed_precondition, "member ID already exist");
  if (are_taken(membership, id, peer_urls))
    return refused(StatusCode::failed_precondition, "Peer URLs already exists");
  if (learns && membership.learners.size() >= cluster_view.max_learners)
    return refused(StatusCode::failed_precondition, "too many learner members in cluster");
  const auto operation = learns ? MemberOperation::make_learner : MemberOperation::make_voter;
  return step(operation, {id, {}, std::move(peer_urls), {}, {}}, false);
}

Reconfiguration remove_member(const ClusterView& cluster_view, NodeId id) {
  const Membership& membership = cluster_view.membership;
  if (!membership.contains(id)) return not_found();
  if (auto checked = check_copies_without(cluster_view, id); !checked.refusal.is_ok())
    return checked;
  if (cluster_view.is_strict && membership.is_voter(id)) {
    const std::size_t voters = membership.voters.size();
    if (started(membership, id) < majority(voters - 1)) return not_enough_started();
    // One that is gone leaves nothing behind that could be missed.
    if (cluster_view.present.contains(id) && answering(cluster_view) - 1 < majority(voters - 1))
      return unhealthy();
  }
  return step(MemberOperation::remove, {id, {}, {}, {}, {}}, true);
}

Reconfiguration update_member(const ClusterView& cluster_view,
                              NodeId id,
                              std::vector<std::string> peer_urls) {
  if (!cluster_view.membership.contains(id)) return not_found();
  if (peer_urls.empty())
    return refused(StatusCode::invalid_argument, "given member URLs are invalid");
  if (are_taken(cluster_view.membership, id, peer_urls))
    return refused(StatusCode::failed_precondition, "Peer URLs already exists");
  return step(MemberOperation::update, {id, {}, std::move(peer_urls), {}, {}}, true);
}

Reconfiguration promote_member(const ClusterView& cluster_view, NodeId id, raftkit::Index newest) {
  if (!cluster_view.membership.contains(id)) return not_found();
  if (!cluster_view.membership.is_learner(id))
    return refused(StatusCode::failed_precondition, "can only promote a learner member");
  const auto found = cluster_view.present.find(id);
  const std::uint64_t applied = found == cluster_view.present.end() ? 0 : found->second.value;
  if (applied < newest.value - newest.value / 10) {
    return refused(StatusCode::failed_precondition,
                   "can only promote a learner member which is in sync with leader");
  }
  if (cluster_view.is_strict) {
    if (auto checked = check_growth(cluster_view, 1); !checked.refusal.is_ok()) return checked;
  }
  return step(MemberOperation::make_voter, {id, {}, {}, {}, {}}, true);
}

std::vector<std::string> normalised(const std::vector<std::string>& peer_urls) {
  std::vector<std::string> all;
  for (const std::string& text : peer_urls) {
    const auto url = raftkit::config::Url::parse(text);
    const bool is_reachable = url && (url->scheme() == "http" || url->scheme() == "https");
    if (!is_reachable || !url->port_number()) return {};
    all.push_back(url->text());
  }
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

}  // namespace kvstore
