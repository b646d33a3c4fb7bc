// The hub's turns and ticks, and its side of the transport.
#include "hub/hub.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::hub {

Hub::Hub(HubOptions options, const StoredLog& stored, HostPorts& ports, MetricsSink& metrics)
    : context_{std::move(options), ports, {metrics}},
      catalog_(context_.options.self, context_.options.max_groups, stored.catalog) {
  keeper_.set_state(stored.bytes, false);
  context_.links.set_origin(catalog_.origin());
}

// --- groups

Result<std::unique_ptr<Replica>> Hub::add(GroupId group,
                                          driver::DriverOptions options,
                                          const driver::Recovered& recovered,
                                          ReplicaPorts& ports) {
  if (failure_) return *failure_;
  options.is_hosted = context_.options.is_hosted;
  auto replica = options.is_hosted ? std::make_unique<HostedReplica>(context_, group, ports)
                                   : std::make_unique<Replica>(context_, group, ports);
  auto driver = driver::Driver::create(options, recovered, *replica, replica->metrics_);
  if (!driver) return std::move(driver).error();
  replica->driver_ = *std::move(driver);
  if (const auto callers = early_callers_.extract(group)) {
    for (const auto& [host, member] : callers.mapped())
      static_cast<void>(replica->peers_.note_sender(member, host));
  }
  replicas_.emplace(group, replica.get());
  return replica;
}

void Hub::remove(Replica& replica, LogHandler done) {
  ++removing_;
  context_.log.release(replica.group(),
                       [this, &replica, done = std::move(done)](const Result<void>&) mutable {
                         context_.log.on_written(std::exchange(replica.pending_writes_, 0));
                         replicas_.erase(replica.group());
                         --removing_;
                         done({});
                       });
}

Replica* Hub::find(GroupId group) const {
  const auto at = replicas_.find(group);
  const bool runs = at != replicas_.end() && at->second->state() != Replica::State::ended;
  return runs ? at->second : nullptr;
}

std::vector<Replica*> Hub::sorted_replicas() const {
  std::vector<Replica*> sorted;
  sorted.reserve(replicas_.size());
  for (const auto& [group, replica] : replicas_)
    sorted.push_back(replica);
  std::ranges::sort(sorted, {}, &Replica::group);
  return sorted;
}

HubStatus Hub::status() const {
  const std::size_t groups = replicas_.size() - removing_;
  const std::size_t with_leader = context_.metrics.sum(GaugeMetric::has_leader);
  return {.groups = groups,
          .leaders = context_.metrics.sum(GaugeMetric::is_leader),
          .leaderless = groups - std::min(groups, with_leader),
          .awake = context_.wake_queue.awake().size(),
          .waiting = context_.wake_queue.waiting(),
          .held_bytes = context_.memory.total(),
          .log_bytes = keeper_.log_bytes(),
          .log_full = context_.log.full().has_value(),
          .holding_log = keeper_.holders()};
}

// --- time

void Hub::tick() {
  if (++context_.now % context_.options.election_timeout_ticks == 0) denied_.clear();
  if (!context_.links.tick().empty())
    for_each_hosted([](HostedReplica& each) { each.sleep().review(); });
  tick_log();
  const std::vector<GroupId> awake(context_.wake_queue.awake().begin(),
                                   context_.wake_queue.awake().end());
  for (const GroupId group : awake)
    replicas_.at(group)->tick();
  context_.wake_queue.tick();
  for (const SnapshotSlots::Wish& wish : context_.snapshots.tick())
    replicas_.at(wish.group)->input().snapshot_sent(wish.member, Errc::timed_out);
  context_.leaders.tick();
  while (const auto group = context_.leaders.take_due()) {
    if (Replica* replica = find(*group)) replica->hosted()->balancer().consider_claim();
  }
}

void Hub::alarm() {
  const std::uint64_t time = context_.alarms.expired();
  // An alarm may set the next one, which must wait for the timer.
  std::vector<GroupId> due;
  while (const auto group = context_.alarms.take_due(time))
    due.push_back(*group);
  for (const GroupId group : due) {
    Replica& replica = *replicas_.at(group);
    replica.alarm_.reset();
    replica.input().alarm();
  }
}

bool Hub::turn() {
  while (const auto group = context_.wake_queue.take_turn())
    replicas_.at(*group)->hosted()->take_turn();
  std::swap(flushing_, context_.due);
  for (const GroupId group : flushing_) {
    if (Replica* replica = find(group)) replica->flush();
  }
  flushing_.clear();
  if (context_.options.is_hosted) {
    context_.links.keep_tickets(
        [this](NodeId host) { return context_.snapshots.needs_place_at(host); });
    if (keeper_.take_survey()) context_.log.survey();
  }
  // A member that is removed learns of it from these messages, before its connection ends.
  for (const auto& [group, host] : context_.outbox.send(context_.links.send())) {
    if (Replica* replica = find(group)) replica->on_report({host, PeerState::dropping});
  }
  context_.links.announce();
  context_.log.submit();
  serve_queues();
  context_.alarms.arm();
  return !context_.due.empty();
}

void Hub::serve_queues() {
  while (const auto wish = context_.fetches.take_next(context_.outbox))
    replicas_.at(wish->group)->start_fetch(wish->request);
  const auto admits = [this](NodeId host) { return context_.links.admits_snapshot(host); };
  while (const auto wish = context_.snapshots.take_next(admits))
    replicas_.at(wish->group)->start_transfer(*wish);
}

// --- the transport's reports. A single Node gets no notices.

/// A message never creates a group: such a replica would have a commit index and no log.
Replica* Hub::find_or_deny(NodeId host, const Notice& notice) {
  constexpr std::size_t most_denied = 1'000'000;
  Replica* replica = find(notice.group);
  if (replica != nullptr && replica->member() == notice.to) return replica;
  const bool is_answer = notice.kind == NoticeKind::absent || notice.kind == NoticeKind::refused ||
                         notice.kind == NoticeKind::welcome;
  const auto stored = catalog_.member_of(notice.group);
  const bool may_be_created = !stored && notice.kind == NoticeKind::introduce &&
                              !catalog_.is_erased({notice.group, notice.to}) &&
                              early_callers_.size() < context_.options.max_groups;
  if (!is_answer && (stored == notice.to || may_be_created))
    early_callers_[notice.group][host] = notice.from;
  if (!is_answer && denied_.size() < most_denied &&
      denied_.emplace(notice.group, notice.from).second) {
    context_.links.notify(host,
                          {NoticeKind::absent,
                           notice.group,
                           notice.to,
                           notice.from,
                           {},
                           {},
                           context_.ports.failure_of({notice.group, notice.to})});
    if (replica != nullptr && replica->hosted() != nullptr)
      replica->hosted()->founding().on_called_as(notice.to, host);
  }
  return nullptr;
}

void Hub::receive(Envelope&& envelope, StoreId store) {
  if (context_.links.is_foreign(envelope.from)) return;
  context_.links.on_message(envelope.from);
  const Notice address{
      NoticeKind::wake, envelope.group, sender_of(envelope), receiver_of(envelope)};
  if (Replica* replica = find_or_deny(envelope.from, address))
    replica->receive(std::move(envelope), store);
}

void Hub::on_notices(NodeId host, StoreId store, const Bytes& bytes) {
  // What cannot be read counts as lost, which the next number shows.
  const auto notices = decode_notices(bytes);
  if (!notices) return;
  const Links::Arrival arrival = context_.links.on_notices(host, *notices);
  if (arrival == Links::Arrival::unknown_host) return;
  if (arrival == Links::Arrival::after_gap)
    for_each_hosted([host](HostedReplica& replica) { replica.on_gap(host); });
  for (const Notice& notice : notices->notices)
    on_notice(host, store, notice);
}

void Hub::on_notice(NodeId host, StoreId store, const Notice& notice) {
  if (notice.kind == NoticeKind::invite || notice.kind == NoticeKind::dismiss) {
    context_.ports.on_placement(host, notice);
  } else if (notice.kind == NoticeKind::inquire) {
    if (Replica* replica = find(notice.group)) replica->hosted()->on_inquiry(host, notice);
  } else if (Replica* replica = find_or_deny(host, notice)) {
    replica->hosted()->on_notice(host, store, notice);
  }
}

void Hub::on_peer(const PeerReport& report) {
  context_.links.on_report(report);
  if (context_.links.connection(report.peer) == nullptr) context_.outbox.drop(report.peer);
  for_each_replica([&report](Replica& replica) {
    if (replica.peers().has_member_on(report.peer)) replica.on_report(report);
  });
  if (report.state == PeerState::refused) context_.wake_queue.let_callers_pass();
}

Result<void> Hub::admit(const Introduction& peer) {
  if (peer.is_host) return context_.links.note_caller(peer);
  if (Replica* replica = find(GroupId{0})) return replica->input().admit(peer);
  // Not peer_not_found, which the caller would take for its removal.
  return Error(Errc::stopped,
               "host " + to_string(context_.options.self) +
                   " does not run group 0, the only group " + "that a single node can belong to");
}

Index Hub::knows_up_to() const {
  const auto at = replicas_.find(GroupId{0});
  return at == replicas_.end() ? Index{} : at->second->driver().knows_up_to();
}

bool Hub::begin_transfer(GroupId group, NodeId host) {
  if (Replica* replica = find(group)) replica->driver_->set_capturing(false);
  return context_.snapshots.begin(group, host);
}

void Hub::end_transfer(NodeId host, const Result<void>& outcome) {
  context_.links.give_ticket_back(host);
  if (const auto wish = context_.snapshots.end(host))
    replicas_.at(wish->group)->input().snapshot_sent(wish->member, outcome);
}

}  // namespace raftkit::hub
