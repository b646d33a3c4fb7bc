#include "unit/hub/hubs.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "driver/recovery.hpp"
#include "support/core_group.hpp"

namespace raftkit::test {

namespace {

template <class Value>
Value value_or_throw(Result<Value> result) {
  if (!result) throw std::runtime_error(result.error().message());
  return std::move(result).value();
}

auto answer_into(const Hubs::Reply& reply) {
  return [reply](error_code code, const driver::Proposed& proposed) {
    *reply = {code, {}, proposed.index, reply->count + 1};
  };
}

}  // namespace

// --- one replica

void FakeReplica::read_entries(const FetchRequest& request) {
  jobs.emplace_back([this, request] {
    replica->fetched(request.id,
                     log_.read({replica->group(), request.first, request.last, request.max_bytes}));
  });
}

void FakeReplica::apply(driver::ApplyBatch batch) {
  jobs.emplace_back([this, batch = std::move(batch)]() mutable {
    for (const Command& command : batch.commands)
      applied.emplace_back(command.payload.view());
    batch.results.resize(batch.commands.size());
    replica->input().applied(std::move(batch), {});
  });
}

void FakeReplica::restore(const SnapshotMeta& snapshot) {
  jobs.emplace_back([this, snapshot] { replica->input().restored(snapshot, {}); });
}

void FakeReplica::save_snapshot(const SnapshotMeta& snapshot) {
  ++saves;
  jobs.emplace_back([this, snapshot] { replica->input().snapshot_saved(snapshot, {}); });
}

void FakeReplica::open_snapshot(Envelope request, const SnapshotMeta& current) {
  ++captures;
  std::get<SnapshotRequest>(request.message).snapshot = current;
  jobs.emplace_back([this, request = std::move(request)] { captured.push_back(request); });
}

// --- one host

void FakeHost::boot(const hub::HubOptions& options) {
  groups.clear();
  connected.clear();
  packets.clear();
  peers.clear();
  writes.clear();
  retries = 0;
  maintenances.clear();
  alarm.reset();
  taken_.clear();
  is_full_ = false;
  process = Process::running;
  hub = std::make_unique<hub::Hub>(options, hub::StoredLog{shared_log().catalog()}, *this, metrics);
}

bool FakeHost::work() {
  bool is_busy = !is_disk_hung && work_on_disk();
  for (const auto& [group, each] : groups) {
    if (each->failure) end(group);
    if (each->is_blocked) continue;
    for (const auto& job : std::exchange(each->jobs, {})) {
      is_busy = true;
      job();
    }
  }
  return is_busy;
}

void FakeHost::end(GroupId group) {
  hub::Replica& replica = *groups.at(group)->replica;
  if (replica.state() == hub::Replica::State::ended) return;
  replica.end_stop();
  hub->remove(replica, [this, group](const Result<void>&) { hub->catalog().unreserve(group); });
  static_cast<void>(hub->turn());
}

bool FakeHost::work_on_disk() {
  const bool is_busy = !writes.empty() || retries > 0 || !maintenances.empty();
  for (PersistBatch& batch : std::exchange(writes, {}))
    taken_.push_back(std::move(batch));
  if (std::exchange(retries, 0) > 0 || !is_full_) write_all();
  for (const hub::LogMaintenance& maintenance : std::exchange(maintenances, {})) {
    for (const GroupId group : maintenance.release)
      std::erase_if(taken_, [group](const PersistBatch& held) { return held.group == group; });
    for (const GroupId group : maintenance.move) {
      moved.push_back(group);
      std::erase_if(oldest, [group](const LogHolder& holder) { return holder.group == group; });
    }
    Result<void> health;
    hub::MaintenanceReport report = hub::carry_out(maintenance, *log, &shared_log(), health);
    report.log_bytes = log_bytes;
    if (report.oldest) report.oldest = oldest;
    hub->maintained(report);
  }
  return is_busy;
}

void FakeHost::write_all() {
  if (!taken_.empty()) {
    if (!write_outcome && write_outcome.error() == Errc::out_of_space) {
      is_full_ = true;
      return hub->log_is_full(write_outcome.error());
    }
    hub::WriteReport report{{}, write_outcome, {}, log_bytes};
    for (PersistBatch& batch : taken_) {
      report.batches.push_back({batch.group, batch.id});
      if (batch.group == garbled && !batch.append.empty()) batch.append.back().id.index.value += 7;
    }
    if (write_outcome) {
      ++log_writes;
      report.skipped = value_or_throw(shared_log().write_groups(taken_));
    }
    taken_.clear();
    hub->written(report);
  }
  if (std::exchange(is_full_, false)) hub->log_has_room();
}

// --- life

Hubs::Hubs(Options options) : options_(std::move(options)) {
  if (options_.founders == nullptr) options_.founders = voters(3);
  for (std::uint64_t id = 1; id <= options_.hosts; ++id) {
    hosts_.emplace(NodeId{id}, std::make_unique<FakeHost>());
    host(id).store = StoreId{100 + id};
  }
  for (const auto& [id, each] : hosts_)
    boot(id);
  for (std::uint64_t group = 1; group <= options_.groups; ++group)
    found(group);
  if (options_.groups > 0 && !rest()) throw std::runtime_error("the new groups do not fall asleep");
  notices.clear();
  messages.clear();
}

void Hubs::boot(NodeId id) {
  hub::HubOptions options{.self = id, .is_hosted = true, .epoch = ++starts_};
  options.max_groups = 1'000;
  options.max_waking = 512;
  options.max_snapshots = 2;
  options.rank = [](GroupId, NodeId host) { return 100 - host.value; };
  options_.tune_hub(options);
  host(id.value).boot(options);
  if (options.is_hosted) return;
  for (const auto& [other, each] : hosts_) {
    each->without_groups.insert(id);
    host(id.value).without_groups.insert(other);
  }
}

void Hubs::create(FakeHost& host, GroupId group, NodeId member, const SnapshotMeta& beginning) {
  host.hub->create_log({member, driver::first_batch(group, beginning)},
                       [](const Result<void>& outcome) { value_or_throw(outcome); });
  while (!host.hub->catalog().member_of(group)) {
    static_cast<void>(host.hub->turn());
    if (!host.work()) throw std::runtime_error("the log does not create the group");
  }
}

void Hubs::run(FakeHost& host, GroupId group) {
  value_or_throw(host.hub->catalog().reserve(group));
  driver::DriverOptions options;
  options.raft.id = host.hub->catalog().member_of(group).value();
  options.raft.seed = options.incarnation = ++starts_;
  options.raft.pre_vote = options.raft.check_quorum = true;
  options.self = {.id = options.raft.id, .store = host.store};
  options.self.is_witness = options_.founders->is_witness(options.raft.id);
  options.promote_learners = false;
  options.snapshots = {.snapshot_count = 1'000'000,
                       .snapshot_bytes = 1'000'000'000,
                       .retained_entries = 1'000,
                       .retained_bytes = 0};
  options_.tune_group(options);
  const auto snapshots = storage::make_memory_snapshot_store();
  const core::WitnessRole role{options.raft.id, options.self.is_witness};
  driver::RecoverOptions recovery{group, StateMachineKind::in_memory, {}, role};
  recovery.may_repair = options.max_repairs > 0;
  auto recovered = value_or_throw(driver::recover(*host.log, *snapshots, recovery));
  auto ports = std::make_unique<FakeReplica>(*host.log);
  ports->replica = value_or_throw(host.hub->add(group, options, recovered, *ports));
  ports->replica->start();
  host.groups[group] = std::move(ports);
}

void Hubs::start(std::uint64_t host, std::uint64_t group) {
  FakeHost& place = this->host(host);
  if (!place.hub->catalog().member_of(GroupId{group}))
    create(place, GroupId{group}, NodeId{host}, {driver::kBootstrap, options_.founders});
  run(place, GroupId{group});
}

void Hubs::join(std::uint64_t host, std::uint64_t group, std::uint64_t member) {
  const SnapshotMeta nothing{{}, std::make_shared<const Membership>()};
  create(this->host(host), GroupId{group}, NodeId{member}, nothing);
  run(this->host(host), GroupId{group});
}

void Hubs::found(std::uint64_t group) {
  for (const NodeId id : options_.founders->voters)
    start(id.value, group);
}

void Hubs::end(std::uint64_t host, std::uint64_t group) {
  this->host(host).end(GroupId{group});
  settle();
}

void Hubs::kill(std::uint64_t id) {
  host(id).process = FakeHost::Process::dead;
  for (const auto& [other, each] : hosts_) {
    if (each->process == FakeHost::Process::dead || each->connected.erase(NodeId{id}) == 0)
      continue;
    each->hub->on_peer({NodeId{id}, PeerState::disconnected});
    each->hub->on_peer({NodeId{id}, PeerState::refused});
  }
}

void Hubs::restart(std::uint64_t id) {
  kill(id);
  boot(NodeId{id});
  for (const GroupId group : host(id).hub->catalog().groups())
    run(host(id), group);
}

// --- the network

FakeHost* Hubs::running(NodeId id) const {
  const auto at = hosts_.find(id);
  return at != hosts_.end() && at->second->process == FakeHost::Process::running ? at->second.get()
                                                                                 : nullptr;
}

bool Hubs::connect(NodeId id, FakeHost& from) {
  std::erase_if(from.connected, [&from](NodeId peer) {
    return std::ranges::find(from.peers, peer, &PeerAddress::node) == from.peers.end();
  });
  bool is_busy = false;
  for (const PeerAddress& peer : from.peers) {
    FakeHost* to = running(peer.node);
    if (to == nullptr || from.connected.contains(peer.node)) continue;
    if (!to->hub->admit({id, from.store, {}, {}, from.carries_groups(peer.node)})) continue;
    from.connected.insert(peer.node);
    from.hub->on_peer({peer.node, PeerState::connected});
    is_busy = true;
  }
  return is_busy;
}

bool Hubs::deliver(NodeId id, FakeHost& from) {
  const bool is_busy = !from.packets.empty();
  for (const Packet& packet : std::exchange(from.packets, {})) {
    FakeHost* to = from.connected.contains(packet.to) ? running(packet.to) : nullptr;
    if (const auto* envelope = std::get_if<Envelope>(&packet.content)) {
      messages.push_back(*envelope);
      Envelope copy = *envelope;
      if (to != nullptr && !loses_message(copy)) to->hub->receive(std::move(copy), from.store);
      continue;
    }
    const auto& bytes = std::get<Bytes>(packet.content);
    const auto decoded = value_or_throw(hub::decode_notices(bytes)).notices;
    notices.insert(notices.end(), decoded.begin(), decoded.end());
    if (to != nullptr && std::ranges::none_of(decoded, std::ref(loses)))
      to->hub->on_notices(id, from.store, bytes);
  }
  return is_busy;
}

void Hubs::transfer_snapshots(FakeHost& from) {
  for (const auto& [group, each] : from.groups) {
    for (const Envelope& request : std::exchange(each->captured, {})) {
      if (!from.hub->begin_transfer(group, request.to)) continue;
      FakeHost* to = running(request.to);
      const bool is_taken = to != nullptr && to->hub->find(group) != nullptr;
      if (is_taken) from.packets.push_back({request.to, request});
      from.hub->end_transfer(request.to, is_taken ? Result<void>() : Errc::unavailable);
    }
  }
}

// --- time

void Hubs::settle() {
  for (int round = 0; round < 10'000; ++round) {
    bool is_busy = false;
    for (const auto& [id, each] : hosts_) {
      if (each->process != FakeHost::Process::running) continue;
      is_busy = each->hub->turn() || is_busy;
      is_busy = connect(id, *each) || is_busy;
      is_busy = each->work() || is_busy;
      transfer_snapshots(*each);
      is_busy = deliver(id, *each) || is_busy;
    }
    if (!is_busy) return;
  }
  throw std::runtime_error("the hubs stay busy although no time passes");
}

void Hubs::tick(int count) {
  constexpr int steps_per_tick = 4;
  for (int step = 1; step <= count * steps_per_tick; ++step) {
    settle();
    for (const auto& [id, each] : hosts_) {
      each->clock += 100'000'000 / steps_per_tick;
      if (each->process != FakeHost::Process::running) continue;
      if (step % steps_per_tick == 0) each->hub->tick();
      if (!each->alarm || *each->alarm > each->clock) continue;
      each->alarm.reset();
      each->hub->alarm();
    }
  }
  settle();
}

bool Hubs::within(int most, const std::function<bool()>& condition) {
  settle();
  for (; most > 0 && !condition(); --most)
    tick();
  return condition();
}

bool Hubs::rest() {
  tick();
  return within(20 * kTimeoutTicks, [this] {
    return std::ranges::all_of(hosts_, [](const auto& each) {
      const hub::HubStatus status = each.second->hub->status();
      return each.second->process != FakeHost::Process::running ||
             status.awake + status.waiting == 0;
    });
  });
}

// --- requests

// NOLINTNEXTLINE(readability-make-member-function-const): it changes a host
Hubs::Reply Hubs::propose(std::uint64_t host, std::uint64_t group, const std::string& command) {
  auto reply = std::make_shared<Answer>();
  hub::Replica& replica = *at(host, group).replica;
  replica.request([&replica, reply, bytes = Bytes::copy_of(command)] {
    replica.input().propose(bytes, answer_into(reply));
  });
  return reply;
}

// NOLINTNEXTLINE(readability-make-member-function-const): it changes a host
Hubs::Reply Hubs::read(std::uint64_t host, std::uint64_t group) {
  auto reply = std::make_shared<Answer>();
  hub::Replica& replica = *at(host, group).replica;
  replica.request([&replica, reply] {
    replica.input().read_index(
        [reply](error_code code, Index index) { *reply = {code, {}, index, reply->count + 1}; });
  });
  return reply;
}

// NOLINTNEXTLINE(readability-make-member-function-const): it changes a host
Hubs::Reply Hubs::change(std::uint64_t group, MemberOperation operation, const Member& member) {
  auto reply = std::make_shared<Answer>();
  hub::Replica& replica = *at(1, group).replica;
  MembershipChange change;
  change.steps.push_back({operation, member});
  replica.request([&replica, reply, change] {
    replica.input().membership_requests().propose(change, answer_into(reply));
  });
  return reply;
}

bool Hubs::succeeds(const Reply& reply) {
  return within(10 * kTimeoutTicks, [&reply] { return reply->count > 0; }) && !reply->code;
}

std::size_t Hubs::sent(hub::NoticeKind kind) const {
  return static_cast<std::size_t>(std::ranges::count(notices, kind, &hub::Notice::kind));
}

}  // namespace raftkit::test
