#include "driver/peers/contacts.hpp"

#include <algorithm>
#include <vector>

namespace raftkit::driver {

void Contacts::connected(const PeerReport& report, const Membership& membership) {
  const NodeId peer = report.peer;
  connected_.insert(peer);
  dismissed_by_.erase(peer);
  moved_.erase(peer);
  const Member* member = membership.find(peer);
  if (report.moved_to.empty() || member == nullptr) return;
  const auto to = report.moved_urls.empty() ? std::vector{report.moved_to} : report.moved_urls;
  if (to != member->peer_urls) moved_.emplace(peer, Move{member->peer_urls, to});
}

std::optional<std::pair<NodeId, std::vector<std::string>>> Contacts::next_move(
    const Membership& membership) {
  // Any change of the member's URLs ends the move: it is the move itself, or an operator's update.
  std::erase_if(moved_, [&](const auto& move) {
    const Member* member = membership.find(move.first);
    return member == nullptr || member->peer_urls != move.second.from;
  });
  for (const auto& [peer, move] : moved_) {
    if (connected_.contains(peer)) return std::pair(peer, move.to);
  }
  return std::nullopt;
}

/// Members refuse a caller that they do not know only if they know at least as much of the
/// membership as the caller does (Driver::admit), which was a member: so it was removed. But until
/// most of the others have applied that, they may need its vote, if the one that refuses dies.
bool Contacts::dismissed(NodeId peer, const Membership& membership) {
  if (!was_member_) return false;
  dismissed_by_.insert(peer);
  const auto& voters = membership.voters;
  const auto others =
      std::count_if(voters.begin(), voters.end(), [&](NodeId voter) { return voter != self_; });
  const auto told = std::count_if(
      voters.begin(), voters.end(), [&](NodeId voter) { return dismissed_by_.contains(voter); });
  return told > others / 2;
}

bool Contacts::is_duplicate(NodeId peer, const Member& self, const Membership& membership) {
  const Member* recorded = membership.find(self_);
  const bool is_elsewhere =
      recorded != nullptr && !self.peer_urls.empty() &&
      std::ranges::find_first_of(self.peer_urls, recorded->peer_urls) == self.peer_urls.end();
  return is_elsewhere || dismissed(peer, membership);
}

}  // namespace raftkit::driver
