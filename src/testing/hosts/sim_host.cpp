// The process of a simulated host, its groups and its clock.
#include "testing/hosts/sim_host.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "raftkit/storage.hpp"

namespace raftkit::testing {

SimHost::SimHost(HostWorld& world, NodeId id, Kind kind, HostHooks hooks)
    : world_(world),
      id_(id),
      kind_(kind),
      hooks_(std::move(hooks)),
      store_{(is_impostor() ? 2000 : 1000) + id.value},
      disk_([this](GroupId group) -> SimChecks& { return checks(group); }, world.random.next()) {
  if (is_old()) disk_.bootstrap(first_record({GroupId{0}, id}));
}

SimChecks& SimHost::checks(GroupId group) {
  SimGroup& its = world_.group(group);
  if (!is_impostor()) return its.checks;
  return own_checks_.try_emplace(group, SnapshotMeta{driver::kBootstrap, its.founders})
      .first->second;
}

Member SimHost::describe(NodeId member) const {
  const NodeId host = member == id_ ? NodeId{0} : id_;
  return {member,
          "h" + to_string(id_),
          {SimTransport::url_of(id_)},
          store_,
          {},
          host,
          runs_witnesses()};
}

// --- the process

void SimHost::start() {
  world_.note("start", id_);
  const bool is_listening = kind_ != Kind::duplicate;
  if (is_listening) world_.network.set_power(id_, true);
  life_ = std::make_unique<Life>(world_.clock);
  const HostSettings& settings = world_.settings;
  hub::HubOptions options = is_old() ? hub::HubOptions{} : settings.hub;
  options.self = id_;
  options.epoch = world_.random.next();
  life_->hub = std::make_unique<hub::Hub>(std::move(options),
                                          hub::StoredLog{disk_.catalog(), disk_.used_bytes()},
                                          static_cast<hub::HostPorts&>(*this),
                                          metrics_);
  const Member self = describe(id_);
  life_->transport = std::make_unique<SimTransport>(
      SimTransport::Surroundings{world_.network,
                                 world_.directory,
                                 world_.random,
                                 world_.marks,
                                 settings.link,
                                 is_listening,
                                 is_old() ? nullptr : static_cast<GroupHandler*>(this),
                                 settings.socket_bytes},
      life_->process,
      static_cast<TransportHandler&>(*this),
      LocalIdentity{ClusterId{7}, id_, store_, self.name, self.peer_urls});
  life_->process.post(between(world_.random, SimTime(0), kHostTick), [this] { tick_later(); });
}

void SimHost::crash(SimNetwork::Farewell farewell) {
  if (!is_up()) return;
  world_.note("down", id_);
  if (kind_ != Kind::duplicate)
    world_.network.set_power(id_, farewell == SimNetwork::Farewell::close);
  life_->transport->set_farewell(farewell);
  interrupt_disk();
  life_.reset();
  disk_.crash();
  if (is_impostor()) return;
  for (const ReplicaId& replica : disk_.catalog().erased)
    world_.group(replica.group).erased.emplace(replica.member, id_);
  hooks_.on_down(id_);
}

void SimHost::stop() {
  life_->is_stopping = true;
  for (const auto& [group, replica] : life_->replicas) {
    if (!replica->has_ended()) replica->stop();
  }
  end_when_stopped();
}

void SimHost::end_when_stopped() {
  life_->process.post(milliseconds(20), [this] {
    if (!life_->replicas.empty() || life_->is_disk_busy) return end_when_stopped();
    crash(SimNetwork::Farewell::close);
  });
}

void SimHost::pause() {
  life_->is_paused = true;
  life_->process.pause();
}

void SimHost::resume() {
  if (is_up() && std::exchange(life_->is_paused, false)) life_->process.resume();
}

bool SimHost::is_responsive() const {
  return is_up() && !life_->is_paused && !life_->is_stopping && !hub().failure();
}

void SimHost::heal() {
  disk_slow_until_ = disk_hung_until_ = SimTime(0);
  notices_to_lose_ = 0;
  disk_.make_room();
  if (!is_up()) return;
  life_->traps.clear();
  for (const auto& [group, replica] : life_->replicas)
    replica->heal();
  resume();
}

void SimHost::reach(HostMoment moment) {
  auto trap = life_->traps.extract(moment);
  if (trap.empty()) return;
  life_->process.post(between(world_.random, SimTime(0), disk_time()), std::move(trap.mapped()));
}

void SimHost::failed(const Error& error) {
  require(disk_.is_excused(error), "isolation: host ", id_, " stops with: ", error.message());
  world_.mark("host fails", id_);
  life_->process.post(milliseconds(10), [this] { crash(SimNetwork::Farewell::close); });
}

void SimHost::observe(const hub::HostEvent& event) {
  const auto name = [&]() -> std::string_view {
    switch (event.kind) {
      case hub::HostEvent::Kind::log_full:
        return "log is full";
      case hub::HostEvent::Kind::log_has_room:
        return "log has room";
      case hub::HostEvent::Kind::log_held:
        return "log is held";
      case hub::HostEvent::Kind::disk_hung:
        return "disk is hung";
      case hub::HostEvent::Kind::peer_silent:
        return "host is silent";
      case hub::HostEvent::Kind::peer_heard:
        return "host is heard";
      case hub::HostEvent::Kind::founders_differ:
        return "founders differ";
      case hub::HostEvent::Kind::member_differs:
        return "member differs";
    }
    return {};
  }();
  ++world_.counts[name];
  world_.note(name, id_, std::nullopt, event.peer.value);
}

// --- groups

std::optional<NodeId> SimHost::stored(GroupId group) const {
  return hub().catalog().member_of(group);
}

SimReplica* SimHost::find(GroupId group) const {
  if (!is_up()) return nullptr;
  const auto found = life_->replicas.find(group);
  const bool runs = found != life_->replicas.end() && !found->second->has_ended();
  return runs ? found->second.get() : nullptr;
}

NewReplica SimHost::first_record(const ReplicaId& replica) const {
  const MembershipPtr& founders = world_.group(replica.group).founders;
  PersistBatch first;
  first.group = replica.group;
  first.snapshot = founders->contains(replica.member)
                       ? SnapshotMeta{driver::kBootstrap, founders}
                       : SnapshotMeta{{}, std::make_shared<const Membership>()};
  first.hard_state = HardState{first.snapshot->last.term, std::nullopt, first.snapshot->last.index};
  first.sync_hard_state = true;
  return {replica.member, std::move(first)};
}

void SimHost::start_group(GroupId group, NodeId member) {
  if (find(group) != nullptr || !hub().catalog().reserve(group)) return;
  const ReplicaId replica{group, member};
  if (stored(group)) return open_group(replica);
  plan_turn();
  hub().create_log(first_record(replica), [this, replica](const Result<void>& outcome) {
    if (!outcome && !disk_.is_excused(outcome.error()) && !hub().status().log_full)
      fail("groups: a new replica is refused: " + outcome.error().message());
    if (!outcome) return hub().catalog().unreserve(replica.group);
    life_->process.post(SimTime(0), [this, replica] { open_group(replica); });
  });
}

void SimHost::open_group(const ReplicaId& replica) {
  // A log that has just failed may refuse to be read, before the hub hears of the failure.
  if (life_->is_stopping || hub().failure() || !disk_.log().load(replica.group))
    return hub().catalog().unreserve(replica.group);
  ReplicaFiles& files = files_[replica];
  if (files.snapshots == nullptr) files.snapshots = storage::make_memory_snapshot_store();
  auto& opened = life_->replicas[replica.group];
  opened = std::make_unique<SimReplica>(*this, replica, files);
  opened->start();
  deliver_late_message(replica);
  plan_turn();
}

void SimHost::remove(hub::Replica& replica) {
  const GroupId group = replica.group();
  if (!is_impostor()) hooks_.on_ended(id_, group);
  hub().remove(replica, [this, group](const Result<void>& /*outcome*/) {
    life_->process.post(SimTime(0), [this, group] {
      life_->replicas.erase(group);
      hub().catalog().unreserve(group);
    });
  });
  plan_turn();
}

void SimHost::erase_group(GroupId group) {
  if (!hub().catalog().reserve(group)) return;
  plan_turn();
  hub().erase_log(group, [this, group, member = *stored(group)](const Result<void>& outcome) {
    hub().catalog().unreserve(group);
    if (!outcome) return;
    world_.mark("replica erased", id_, group);
    world_.group(group).erased.emplace(member, id_);
    files_.erase({group, member});
  });
}

void SimHost::start_erased(const ReplicaId& replica) {
  if (stored(replica.group) || hub().status().log_full || !hub().catalog().reserve(replica.group))
    return;
  world_.mark("erased replica is started", id_, replica.group);
  plan_turn();
  hub().create_log(first_record(replica), [this, replica](const Result<void>& outcome) {
    require(!outcome && outcome.error() == Errc::removed,
            "tombstones: the erased member ",
            replica.member,
            " is not refused");
    hub().catalog().unreserve(replica.group);
  });
}

// --- time

void SimHost::set_clock_rate(std::uint32_t percent) {
  clock_reading_ = SimTime(static_cast<SimTime::rep>(now()));
  clock_base_ = world_.clock.now();
  clock_percent_ = percent;
}

std::uint64_t SimHost::now() const {
  const SimTime time = clock_reading_ + (world_.clock.now() - clock_base_) / 100 * clock_percent_;
  return static_cast<std::uint64_t>(time.count());
}

void SimHost::tick_later() {
  life_->process.post(kHostTick * 100 / clock_percent_, [this] {
    tick_later();
    for (const auto& [group, replica] : life_->replicas)
      replica->check_sleep();
    life_->last_tick = world_.clock.now();
    hub().tick();
    plan_turn();
  });
}

void SimHost::set_alarm(std::uint32_t delay) {
  life_->process.post(milliseconds(delay), [this, alarm = ++life_->alarm] {
    if (alarm != life_->alarm) return;
    hub().alarm();
    plan_turn();
  });
}

void SimHost::plan_turn() {
  if (std::exchange(life_->is_turn_planned, true)) return;
  life_->process.post(between(world_.random, SimTime(0), world_.settings.turn_delay),
                      [this] { turn(); });
}

void SimHost::turn() {
  life_->is_turn_planned = false;
  const std::size_t awake = hub().status().awake;
  if (hub().turn()) plan_turn();
  // One group may wake on each tick, however many are awake.
  require(hub().status().awake <= std::max(awake + 1, world_.settings.hub.max_waking),
          "waking: host ",
          id_,
          " wakes more groups from its queue than max_waking allows");
}

}  // namespace raftkit::testing
