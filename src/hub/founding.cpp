#include "hub/founding.hpp"

#include <algorithm>
#include <utility>

#include "base/founders.hpp"
#include "hub/hosted_replica.hpp"

namespace raftkit::hub {

void Founding::start() {
  first_term_ = replica_.driver().term();
}

Founding::Introduction& Founding::of(NodeId member) {
  constexpr std::size_t most = 256;
  const auto at = std::ranges::find(introductions_, member, &Introduction::member);
  if (at != introductions_.end()) return *at;
  if (introductions_.size() == most) introductions_.erase(introductions_.begin());
  return introductions_.emplace_back(Introduction{member});
}

bool Founding::is_founder() const {
  return base::is_founder(*replica_.driver().membership(), replica_.member());
}

bool Founding::is_unchecked(NodeId sender) {
  // A leader that has removed itself is no member, and has yet to name its successor.
  if (replica_.driver().soft_state().leader == sender) return false;
  return base::may_be_rival(*replica_.driver().membership(), sender) && is_founder() &&
         !context_.links.is_single_node(replica_.peers().host_of(sender)) &&
         !of(sender).is_accepted;
}

/// Hosts 2 and 3 have lost their disks, and found the group again. Host 1 refuses them, but an
/// early campaign could elect a leader of the empty group first. So a new founder campaigns early
/// only after each host that may be running has welcomed it. The election timeout still applies.
bool Founding::awaits_welcome(const Peer& peer) {
  const NodeId host = peer.host.node;
  return replica_.driver().term() <= first_term_ && is_founder() &&
         base::may_be_rival(*replica_.driver().membership(), replica_.member()) &&
         !context_.links.is_single_node(host) &&
         context_.links.silent_ticks(host) < context_.options.election_timeout_ticks &&
         !of(peer.member).has_welcomed;
}

bool Founding::maybe_postpone_campaign() {
  return is_campaign_postponed_ = std::ranges::any_of(
             replica_.peers().all(), [this](const Peer& peer) { return awaits_welcome(peer); });
}

void Founding::ask_for_welcome(NodeId peer) {
  Introduction& state = of(peer);
  if (context_.now < state.next_attempt) return;
  const bool is_futile =
      state.is_rival || context_.links.is_single_node(replica_.peers().host_of(peer));
  state.next_attempt = context_.now + (is_futile ? context_.options.election_timeout_ticks : 1);
  replica_.notify(peer, NoticeKind::introduce, replica_.driver().knows_up_to());
}

void Founding::tick() {
  if (replica_.driver().soft_state().leader) {
    is_campaign_postponed_ = false;
    return;
  }
  for (const Peer& peer : replica_.peers().all()) {
    if (peer.is_connected && awaits_welcome(peer)) ask_for_welcome(peer.member);
  }
  if (is_campaign_postponed_) replica_.seek_leader();
}

void Founding::on_welcome(NodeId sender) {
  Introduction& state = of(sender);
  state.is_accepted = state.has_welcomed = true;
  if (is_campaign_postponed_ && replica_.state() == Replica::State::awake) replica_.seek_leader();
}

void Founding::report_rival(NodeId rival) {
  if (std::exchange(of(rival).is_rival, true)) return;
  context_.ports.observe(
      {HostEvent::Kind::founders_differ, replica_.peers().host_of(rival), {}, replica_.group()});
}

void Founding::on_called_as(NodeId other, NodeId host) {
  // After a move, late messages for the erased replica are normal.
  if (replica_.driver().term() != first_term_ || !replica_.driver().is_new() || !is_founder())
    return;
  if (std::exchange(of(other).is_rival, true)) return;
  context_.ports.observe(
      {HostEvent::Kind::member_differs, host, to_string(other), replica_.group()});
}

}  // namespace raftkit::hub
