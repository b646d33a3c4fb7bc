#include "driver/peers/strangers.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::driver {

void Strangers::note(const Introduction& peer, const Membership& membership) {
  const Member* member = membership.find(peer.node);
  const bool is_news =
      member == nullptr || (!peer.peer_urls.empty() && member->peer_urls != peer.peer_urls);
  if (!is_news) {
    if (strangers_.erase(peer.node) > 0) are_announced_ = false;
    return;
  }
  if (strangers_.size() >= kMost && !strangers_.contains(peer.node)) {
    const auto oldest = std::min_element(
        strangers_.begin(), strangers_.end(), [](const auto& left, const auto& right) {
          return left.second.number < right.second.number;
        });
    strangers_.erase(oldest);
  }
  strangers_[peer.node] = {peer.knows_up_to, peer.peer_urls, next_number_++};
  are_announced_ = false;
}

void Strangers::forget_up_to(Index dispatched) {
  const auto is_overtaken = [&](const auto& each) { return each.second.knows_up_to <= dispatched; };
  if (std::erase_if(strangers_, is_overtaken) > 0) are_announced_ = false;
}

std::optional<std::vector<PeerAddress>> Strangers::announce(const MembershipPtr& membership) {
  if (membership == announced_ && are_announced_) return std::nullopt;
  announced_ = membership;
  are_announced_ = true;
  std::map<NodeId, std::vector<std::string>> urls;
  for (const auto& [node, stranger] : strangers_)
    urls.emplace(node, stranger.peer_urls);
  for (const Member& member : membership->members) {
    if (member.id == self_) continue;
    // A member that says where it is, as one that knows more, may be mistaken.
    auto& its = urls[member.id];
    its.insert(its.begin(), member.peer_urls.begin(), member.peer_urls.end());
  }
  std::vector<PeerAddress> peers;
  peers.reserve(urls.size());
  for (auto& [node, its] : urls)
    peers.push_back({node, std::move(its)});
  return peers;
}

}  // namespace raftkit::driver
