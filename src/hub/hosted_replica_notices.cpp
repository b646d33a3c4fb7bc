// The notices that a replica sends and receives.
#include <string>
#include <variant>

#include "base/founders.hpp"
#include "core/lineage.hpp"
#include "driver/peers/era.hpp"
#include "hub/hosted_replica.hpp"

namespace raftkit::hub {

namespace {

/// A founder that starts without its volume, or from an old image, has the same founders and terms
/// as the real group. Only the marks of its leaders differ.
bool is_same_history(const Notice& inquiry, const driver::Driver& own) {
  const Membership& members = *own.membership();
  const std::uint64_t era = driver::era_of(own.term());
  // Groups of 0.3.0 have no digest.
  if (members.founding_digest == 0 || inquiry.founding_digest != members.founding_digest ||
      driver::era_of(inquiry.term) != era)
    return false;
  // Two survivors that were both forced have the same era, and share the marks before it.
  const auto mark = core::mark_at(members.lineage, inquiry.marked_index);
  return mark ? mark->number == inquiry.mark && driver::era_of(mark->entry.term) == era : era == 0;
}

}  // namespace

void HostedReplica::notify(NodeId member, NoticeKind kind, Index index, Errc error) {
  Notice notice{kind, group_, this->member(), member, driver_->term(), index, error};
  if (kind == NoticeKind::introduce || kind == NoticeKind::welcome)
    notice.founding_digest = base::founding_digest_for(driver_->membership(), member);
  if (kind == NoticeKind::introduce) {
    const Peer* peer = peers_.find(member);
    notice.wants_welcome =
        founding_.is_unchecked(member) || (peer != nullptr && founding_.awaits_welcome(*peer));
  }
  if (const driver::Timekeeper* clock = driver_->options().clock;
      clock != nullptr && kind == NoticeKind::sleep)
    notice.time = clock->read().time;
  if (kind == NoticeKind::sleep) notice.results = driver_->results().describe();
  context_.links.notify(peers_.host_of(member), notice);
}

void HostedReplica::notify_all(NoticeKind kind, Index index, Errc error) {
  for (const Peer& peer : peers_.all())
    notify(peer.member, kind, index, error);
}

void HostedReplica::send(std::span<Envelope> envelopes) {
  for (Envelope& envelope : envelopes) {
    if (only_commits(envelope)) {
      notify(envelope.to, NoticeKind::commit, std::get<AppendRequest>(envelope.message).commit);
    } else {
      Replica::send({&envelope, 1});
    }
  }
}

bool HostedReplica::only_commits(const Envelope& envelope) const {
  const auto* append = std::get_if<AppendRequest>(&envelope.message);
  return append != nullptr && append->entries.empty() && envelope.report.empty() && !may_probe_ &&
         append->previous == EntryId{driver_->term(), append->commit} &&
         context_.links.takes_commit_notices(peers_.host_of(envelope.to));
}

/// Wakes a leader that this replica has missed. The answers also tell a replica that it was
/// removed, as a refused connection tells a single Node.
void HostedReplica::introduce() {
  next_introduction_ = context_.now + context_.options.election_timeout_ticks;
  // Before it is added, the others would refuse it, and it could later take that for its removal.
  // But a member that has called it may need its vote to elect a leader.
  const NoticeKind kind = driver_->has_been_member() ? NoticeKind::introduce : NoticeKind::wake;
  if (kind == NoticeKind::introduce) notify_all(kind, driver_->knows_up_to());
  for (const NodeId stranger : peers_.strangers())
    notify(stranger, kind, driver_->knows_up_to());
}

void HostedReplica::on_notice(NodeId host, StoreId store, const Notice& notice) {
  // A host says `absent` without a term.
  if (notice.kind != NoticeKind::absent && driver_->is_fenced(notice.from, notice.term)) return;
  if (!peers_.note_sender(notice.from, host)) return;
  if (notice.kind == NoticeKind::introduce) return on_introduce(store, notice);
  Peer* peer = peers_.find(notice.from);
  if (peer != nullptr && notice.kind != NoticeKind::absent) set_absent(*peer, false);
  switch (notice.kind) {
    case NoticeKind::sleep:
      return on_sleep(notice);
    case NoticeKind::wake:
      return on_wake(notice);
    case NoticeKind::absent:
      if (peer == nullptr) return;
      if (notice.error != Errc{}) input().reports().on_failed(notice.from, notice.error);
      on_absent(*peer);
      return;
    case NoticeKind::commit:
      return input().on_committed(notice.from, store, {notice.term, notice.index});
    case NoticeKind::claim:
      return balancer_.on_claim(notice);
    case NoticeKind::welcome:
      if (admits(store, notice)) founding_.on_welcome(notice.from);
      return;
    case NoticeKind::refused: {
      // A member that has lost its directory knows nothing of the members that joined later.
      const Member* sender = driver_->membership()->find(notice.from);
      if (notice.error == Errc::peer_not_found && sender != nullptr &&
          sender->store != StoreId{0} && store != StoreId{0} && sender->store != store)
        return;
      if (notice.error == Errc::cluster_mismatch) founding_.report_rival(notice.from);
      if (peer != nullptr) peer->has_refused = true;
      const std::string why = "member " + to_string(notice.from) +
                              " refuses this replica: " + make_error_code(notice.error).message();
      return input().on_peer(
          {notice.from, PeerState::rejected, Error(notice.error, why), PeerReport::By::peer});
    }
    case NoticeKind::introduce:
    case NoticeKind::invite:
    case NoticeKind::inquire:
    case NoticeKind::dismiss:
      return;
  }
}

/// A follower that stayed awake without heartbeats would campaign, so it says if it cannot sleep.
void HostedReplica::on_sleep(const Notice& notice) {
  // The group may fall asleep before a follower that has caught up has reported its time. (T2)
  if (driver::Timekeeper* clock = driver_->options().clock;
      clock != nullptr && driver_->soft_state().leader == notice.from)
    clock->take({{notice.term, notice.index}, notice.time});
  // A group that has woken for a few commands exchanges no reports. (R11)
  const bool is_compared = driver_->soft_state().leader != notice.from ||
                           driver_->reports().is_ignored(notice.from) ||
                           input().results().compare(notice.results);
  if (!is_compared) driver_->reports().ask(notice.from);
  if (is_compared && deferred_.empty() && sleep_.accept(notice)) return set_state(State::asleep);
  on_wake(notice);
  notify(notice.from, NoticeKind::wake);
}

void HostedReplica::on_wake(const Notice& notice) {
  wake(driver_->soft_state().leader == notice.from ? WakeCause::leader : WakeCause::peer);
}

bool HostedReplica::admits(StoreId store, const Notice& notice) {
  const auto admitted = input().admit({.node = notice.from,
                                       .store = store,
                                       .knows_up_to = notice.index,
                                       .is_host = true,
                                       .founding_digest = notice.founding_digest});
  if (admitted) return true;
  Errc reason = Errc::peer_not_found;
  if (admitted.error() == Errc::store_mismatch) reason = Errc::store_mismatch;
  if (admitted.error() == Errc::cluster_mismatch) {
    reason = Errc::cluster_mismatch;
    founding_.report_rival(notice.from);
  }
  notify(notice.from, NoticeKind::refused, {}, reason);
  return false;
}

void HostedReplica::on_introduce(StoreId store, const Notice& notice) {
  if (!admits(store, notice)) return;
  if (founding_.is_unchecked(notice.from)) founding_.accept(notice.from);
  if (notice.wants_welcome) notify(notice.from, NoticeKind::welcome, driver_->knows_up_to());
  Peer* peer = peers_.find(notice.from);
  if (peer != nullptr && state() == State::awake && founding_.awaits_welcome(*peer))
    founding_.ask_for_welcome(notice.from);
  const bool is_news = state() != State::awake || (peer != nullptr && peer->is_absent);
  if (peer != nullptr) set_absent(*peer, false);
  if (state() == State::asleep && !driver_->leads() && sleep_.may_stay_asleep()) {
    // The sender tells the leader as well, unless it is too far behind to know it.
    const auto leader = driver_->soft_state().leader;
    if (leader && notice.index < driver_->knows_up_to()) notify(*leader, NoticeKind::wake);
    return;
  }
  wake(WakeCause::peer);
  if (is_news) seek_leader();
}

void HostedReplica::on_absent(Peer& peer) {
  const bool is_leader = driver_->soft_state().leader == peer.member;
  set_absent(peer, true);
  if (driver_->leads()) invite(peer);
  if (state() != State::awake) return sleep_.review();
  if (!is_leader) return;
  input().failover().abandon_leader();
  seek_leader();
}

/// A founder is never invited, because it needs the founders' list and their seed.
void HostedReplica::invite(const Peer& peer) {
  const RaftStatus status = driver_->status();
  const Member* invited = status.membership->find(peer.member);
  const auto progress = std::ranges::find(status.progress, peer.member, &ProgressStatus::node);
  if (invited == nullptr || progress == status.progress.end()) return;
  if (invited->host == NodeId{0} || base::is_founder(*status.membership, peer.member)) return;
  Notice notice{NoticeKind::invite, group_, member(), peer.member, status.term};
  notice.is_witness = invited->is_witness;
  notice.is_newcomer = invited->store == StoreId{0} && progress->match == Index{0} &&
                       driver_->has_dispatched_this_term();
  context_.links.notify(peer.host.node, notice);
}

/// The sender's addition was committed before it asked, and IDs are not reused. A linearizable read
/// that does not list it therefore proves its removal. That holds only within one history.
/// A witness answers too, because it may be the only member whose host the sender still reaches.
void HostedReplica::on_inquiry(NodeId host, const Notice& notice) {
  // Member 4 publishes itself before it has any data, and restarts. It knows no member to wake, and
  // its leader may sleep, because it takes member 4 for one that would.
  Peer* peer = peers_.find(notice.from);
  if (peer != nullptr && notice.index == Index{0} && driver_->leads()) {
    set_absent(*peer, false);
    wake(WakeCause::peer);
  }
  const auto is_removed = [this, notice] {
    return !driver_->membership()->contains(notice.from) &&
           (notice.index == Index{0} || is_same_history(notice, *driver_));
  };
  if (!driver_->soft_state().leader || !is_removed()) return;
  wake(WakeCause::caller);
  input().read_membership([this, host, notice, is_removed](error_code failed, Index commit) {
    if (failed || commit < notice.index || !is_removed()) return;
    context_.links.notify(host,
                          {NoticeKind::dismiss, group_, member(), notice.from, {}, notice.index});
  });
}

}  // namespace raftkit::hub
