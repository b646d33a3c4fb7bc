// How a founder makes sure that the others found the same group, and that it is not founded twice.
#include <algorithm>
#include <utility>

#include "base/founders.hpp"
#include "hub/replica.hpp"

namespace raftkit::hub {

bool Replica::is_founder() const {
  return context_.options.is_shared && base::is_founder(*driver_->membership(), member());
}

bool Replica::is_unchecked(NodeId sender) {
  // A leader that has removed itself is no member, and has yet to name its successor.
  if (driver_->soft_state().leader == sender) return false;
  return base::may_be_rival(*driver_->membership(), sender) && is_founder() &&
         !context_.links.is_older(peers_.host_of(sender)) && !introductions_.of(sender).is_accepted;
}

/// Hosts 2 and 3 have lost their disks, and found the group again. Host 1 refuses them, but an
/// early campaign could elect a leader of the empty group first. So a new founder campaigns early
/// only after each host that may be running has welcomed it. The election timeout still applies.
bool Replica::awaits_welcome(const Peer& peer) {
  const NodeId host = peer.host.node;
  return driver_->term() <= first_term_ && is_founder() &&
         base::may_be_rival(*driver_->membership(), member()) &&
         !context_.links.is_single_node(host) &&
         context_.links.silent_ticks(host) < context_.options.election_timeout_ticks &&
         !introductions_.of(peer.member).has_welcomed;
}

void Replica::ask_for_welcome(NodeId peer) {
  Introductions::State& state = introductions_.of(peer);
  if (context_.now < state.next_attempt) return;
  const bool is_futile = state.is_rival || context_.links.is_older(peers_.host_of(peer));
  state.next_attempt = context_.now + (is_futile ? context_.options.election_timeout_ticks : 1);
  notify(peer, NoticeKind::introduce, driver_->knows_up_to());
}

void Replica::tick_founding() {
  if (driver_->soft_state().leader) {
    is_campaign_postponed_ = false;
    return;
  }
  for (const Peer& peer : peers_.all()) {
    if (peer.is_connected && awaits_welcome(peer)) ask_for_welcome(peer.member);
  }
  if (is_campaign_postponed_) seek_leader();
}

void Replica::on_welcome(NodeId sender) {
  Introductions::State& state = introductions_.of(sender);
  state.is_accepted = state.has_welcomed = true;
  if (is_campaign_postponed_ && sleep_.state() == State::awake) seek_leader();
}

void Replica::report_rival(NodeId rival) {
  if (std::exchange(introductions_.of(rival).is_rival, true)) return;
  context_.ports.observe({HostEvent::Kind::founders_differ, peers_.host_of(rival), {}, group_});
}

void Replica::on_called_as(NodeId other, NodeId host) {
  // After a move, late messages for the erased replica are normal.
  if (driver_->term() != first_term_ || !driver_->is_new() || !is_founder()) return;
  if (std::exchange(introductions_.of(other).is_rival, true)) return;
  context_.ports.observe({HostEvent::Kind::member_differs, host, to_string(other), group_});
}

}  // namespace raftkit::hub
