// What the driver of a replica asks for, on its way to the parts that the groups share.
#include <utility>

#include "hub/replica.hpp"

namespace raftkit::hub {

void Replica::send(std::span<Envelope> envelopes) {
  for (Envelope& envelope : envelopes)
    context_.outbox.add(between_hosts(std::move(envelope)));
}

void Replica::membership_changed(const MembershipPtr& membership, std::vector<PeerAddress> peers) {
  peers_.set(*membership, std::move(peers), context_.links);
  // The transport reads this node's own addresses from the membership of group 0.
  if (group_ == GroupId{0}) context_.links.touch();
  has_new_peers_ = true;
  status_changed();
}

Result<std::string> Replica::normalize_peer_url(const std::string& url) const {
  return context_.ports.normalize_peer_url(url);
}

void Replica::write(PersistBatch batch) {
  ++pending_writes_;
  batch.group = group_;
  // Founding a group takes several writes in a row, and no caller waits for them.
  is_founding_ = is_founding_ && !driver_->is_published();
  const bool is_in_bulk =
      is_founding_ && context_.wake_queue.waiting() > context_.options.max_waking;
  context_.log.write(std::move(batch),
                     is_in_bulk ? LogJobs::Urgency::in_bulk : LogJobs::Urgency::this_turn);
}

void Replica::write_later(PersistBatch batch) {
  ++pending_writes_;
  batch.group = group_;
  context_.log.write(std::move(batch), LogJobs::Urgency::next_tick);
}

void Replica::fetch(const FetchRequest& request) {
  context_.fetches.add(peers_.host_of(request.peer), {group_, request});
}

void Replica::compact(const SnapshotMeta& snapshot, Index keep_from) {
  context_.log.compact({group_, snapshot, keep_from});
}

void Replica::restore(const SnapshotMeta& snapshot) {
  has_new_status_ = true;  // the driver has the snapshot's membership only from now on
  ports_.restore(snapshot);
}

void Replica::send_snapshot(Envelope request, const SnapshotMeta& /*current*/) {
  context_.snapshots.add({group_,
                          peers_.host_of(request.to),
                          request.to,
                          request.term,
                          driver_->membership()->is_voter(request.to)});
}

void Replica::set_alarm(std::uint32_t milliseconds) {
  context_.alarms.set(group_, alarm_, milliseconds);
}

void Replica::status_changed() {
  has_new_status_ = true;
  ports_.status_changed();
}

}  // namespace raftkit::hub
