#include "testing/simulation/endings/sim_returns.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "control/stakes.hpp"
#include "core/quorum.hpp"
#include "driver/peers/era.hpp"
#include "testing/simulation/placement/sim_disks.hpp"
#include "testing/simulation/placement/sim_placement.hpp"

namespace raftkit::testing {

namespace {

/// After this time, every host has seen the result of a round of the coordinator.
constexpr SimTime kRound = seconds(4);

bool stores_groups(SimHost& host) {
  return std::ranges::any_of(host.engine().hub().catalog().groups(),
                             [](GroupId group) { return group != kHostListGroup; });
}

/// Returns the present state of a replica as a seed, or nothing while it is applying.
SeedFactory backup_of(const runtime::Group& replica) {
  const driver::Driver& own = replica.replica().driver();
  const SnapshotMeta& meta = own.dispatched();
  if (own.applied_index() != meta.last.index) return {};
  const auto source = replica.state_machine().capture(meta).value();
  std::vector<std::byte> content;
  std::array<std::byte, 4'096> piece{};
  while (const std::size_t count = source->read(piece).value())
    content.insert(
        content.end(), piece.begin(), piece.begin() + static_cast<std::ptrdiff_t>(count));
  const auto install = [content](StateMachine& machine,
                                 const SnapshotMeta& at) -> Result<std::string> {
    const auto sink = machine.restore(at);
    auto done = sink ? (*sink)->write(content) : sink.error();
    if (done) done = (*sink)->commit();
    return done ? Result<std::string>("backup") : done.error();
  };
  return [seed = Seed{.install = install, .last = meta.last, .level = meta.membership->level}] {
    return seed;
  };
}

}  // namespace

// --- what happens

void SimReturns::run() {
  if (world_.is_cut_short()) return;
  world_.returns = this;
  images_.switch_checks_off();
  ++world_.path_faults;
  for (auto& [id, group] : world_.groups) {
    ++group.faults;
    group.disturb();
    if (id != kHostListGroup) known_[id] = std::make_shared<Known>();
  }
  for (const auto& [id, host] : world_.hosts) {
    if (host->faults.is_lost) continue;
    host->log().files().set_size(host->disk_share = SimDisks::kLargeShare);
    hosts_.push_back(host.get());
  }
  require_service();

  constexpr std::array episodes = {&SimReturns::return_empty,
                                   &SimReturns::return_as_empty_quorum,
                                   &SimReturns::return_at_swapped_addresses,
                                   &SimReturns::join_as_other_service,
                                   &SimReturns::return_to_image,
                                   &SimReturns::return_after_recovery,
                                   &SimReturns::cut_one_direction,
                                   &SimReturns::restore_twice,
                                   &SimReturns::return_from_earlier_cluster};
  for (int each = 0; each < 2 && !world_.is_cut_short(); ++each) {
    (this->*episodes.at(world_.random.below(episodes.size())))();
    settle();
  }
  if (known_.size() > 1 && chance(world_.random, 30)) remove_group();
}

/// After a power failure, it may be the first host to start.
void SimReturns::return_empty() {
  SimHost* const victim = choose_victim();
  // Nobody calls a lone founder that was retired, so it would rightly found a cluster of its own.
  if (victim == nullptr || (world_.settings.founders == 1 && victim->id() == NodeId{1} &&
                            world_.placement->is_retired(victim->id())))
    return;
  world_.trace.note("return empty", victim->id());
  world_.marks.hit("returns: empty");
  if (chance(world_.random, 50)) {
    switch_off(*victim);
    wipe(*victim);
    pass(milliseconds(world_.random.below(25'000)));
    return switch_on(*victim);
  }
  for (SimHost* host : hosts_)
    switch_off(*host);
  wipe(*victim);
  strangers_.insert(victim);
  switch_on(*victim);
  pass(seconds(20));
  if (!victim->is_up() || !stores_groups(*victim)) strangers_.clear();
  // The first of the others has no quorum, and so asks whether it is still a member.
  SimTime pause = seconds(25);
  for (SimHost* host : hosts_) {
    if (host == victim) continue;
    switch_on(*host);
    pass(std::exchange(pause, {}));
  }
  if (strangers_.empty()) return;
  world_.marks.hit("returns: a twin is founded");
  require(world_.settings.founders == 1, "returns: a founder has not waited for the others");
  require_service();
  pass(kRound);
  require(victim->placement().status().waiting.size() == 1 || world_.is_cut_short(),
          "returns: a twin keeps serving beside its cluster");
  replace_stranger(*victim);
}

/// All founders but one lose their volumes for a while, and hear nothing of the other hosts.
void SimReturns::return_as_empty_quorum() {
  std::map<SimHost*, SimHost::Image, std::less<>> images;
  std::vector<SimHost*> founders;
  for (SimHost* host : hosts_) {
    switch_off(*host);
    if (host->id().value >= world_.settings.founders) continue;
    founders.push_back(host);
    images.emplace(host, host->take_image());
  }
  for (SimHost* host : founders) {
    wipe(*host);
    strangers_.insert(host);
    switch_on(*host);
  }
  world_.marks.hit_if(founders.size() > 1, "returns: a quorum of founders is empty");
  pass(seconds(25));
  for (SimHost* host : founders) {
    require(!host->is_up() || !stores_groups(*host),
            "returns: empty founders found a second cluster");
    switch_off(*host);
    host->restore(images.at(host));
  }
  strangers_.clear();
  for (SimHost* host : hosts_)
    switch_on(*host);
}

/// The hosts' options follow the new addresses. A third host keeps its own, so that they find it.
void SimReturns::return_at_swapped_addresses() {
  std::vector<SimHost*> movable = hosts_;
  if (movable.size() < 3) return;
  SimHost& first = *any_of(world_.random, movable);
  std::erase(movable, &first);
  SimHost& second = *any_of(world_.random, movable);
  world_.marks.hit("returns: at swapped addresses");
  for (int each = 0; each < 2; ++each) {
    world_.trace.note("swap addresses", first.id(), second.id().value);
    switch_off(first);
    switch_off(second);
    const std::string url = world_.network.url_of(first.id());
    world_.network.set_url(first.id(), world_.network.url_of(second.id()));
    world_.network.set_url(second.id(), url);
    switch_on(first);
    switch_on(second);
    settle();
  }
}

/// A new host of another program is given this cluster's addresses. Then its options are corrected.
void SimReturns::join_as_other_service() {
  SimHost& host = world_.add_host(Site::first);
  world_.trace.note("join as another service", host.id());
  world_.marks.hit("returns: a host of another service");
  host.log().files().set_size(host.disk_share = SimDisks::kLargeShare);
  const std::string program = std::exchange(host.program, "another");
  hosts_.push_back(&host);
  strangers_.insert(&host);
  pass(seconds(25));
  const auto is_it = [&](const ClusterStatus::Host& each) { return each.member.id == host.id(); };
  const auto lists_it = [&](SimHost* each) {
    return each != &host && each->is_up() &&
           std::ranges::any_of(each->placement().status().hosts, is_it);
  };
  require(std::ranges::none_of(hosts_, lists_it) && (!host.is_up() || !stores_groups(host)),
          "returns: a host of another service has joined");
  host.program = program;
  replace_stranger(host);
}

/// A retirement moves replicas, so that the image has some that are removed, and lacks others.
void SimReturns::return_to_image() {
  SimHost* const victim = choose_victim();
  if (victim == nullptr) return;
  switch_off(*victim);
  const SimHost::Image image = victim->take_image();
  switch_on(*victim);
  for (const bool is_retired : {chance(world_.random, 50), false}) {
    change({.retired = {{victim->id(), is_retired}}});
    pass(seconds(8));
  }
  settle();
  const auto can_spare = [&](const auto& each) {
    const SimReplica* leader = leader_of(each.first);
    return leader != nullptr && leader->driver().membership()->voters.size() > 2;
  };
  if (!std::ranges::all_of(world_.groups, can_spare)) return;
  world_.trace.note("return to image", victim->id());
  world_.marks.hit("returns: to an old image");
  switch_off(*victim);
  victim->restore(image);
  // Until it has met the others, it knows no more than the image.
  informed_at_[victim] = world_.now() + kRound;
  switch_on(*victim);
}

void SimReturns::return_after_recovery() {
  std::vector<SimHost*> lost = hosts_;
  std::vector<SimHost*> survivors;
  for (std::uint32_t count = 1 + world_.random.below(2); count > 0 && lost.size() > 1; --count) {
    survivors.push_back(any_of(world_.random, lost));
    std::erase(lost, survivors.back());
  }
  if (survivors.empty()) return;
  world_.trace.note("return after recovery", survivors.front()->id(), survivors.size());
  for (SimHost* host : lost)
    switch_off(*host);
  world_.run_for(kRound);
  recover(survivors, kHostListGroup);
  for (const auto& [group, known] : known_)
    recover(survivors, group);
  require_service();
  pass(kRound + milliseconds(world_.random.below(20'000)));
  for (SimHost* host : lost) {
    informed_at_[host] = world_.now() + kRound;
    switch_on(*host);
  }
  pass(2 * kRound);
}

/// The other hosts go on, so a recovery on the victim would give up acknowledged commands.
void SimReturns::cut_one_direction() {
  SimHost* const victim = choose_victim();
  if (victim == nullptr) return;
  const bool is_deaf = chance(world_.random, 50);
  world_.trace.note("cut one direction", victim->id(), is_deaf ? 1U : 0U);
  for (const SimHost* other : hosts_) {
    if (other == victim) continue;
    is_deaf ? world_.network.cut(other->id(), victim->id(), 0)
            : world_.network.cut(victim->id(), other->id(), 0);
  }
  world_.run_for(milliseconds(world_.random.below(8'000)));
  const control::ClusterView view = SimDiagnosis(world_).view_from(*victim);
  for (const auto& [group, seen] : view.groups) {
    const auto is_in_touch = [&](const control::MemberReport& each) {
      const hub::Links& links = victim->engine().hub().links();
      return links.connection(each.host) != nullptr || links.is_heard(each.host);
    };
    if (view.has_quorum(seen) || std::ranges::none_of(seen.newest.members, is_in_touch)) continue;
    world_.marks.hit("returns: a recovery is refused across a cut");
    require(!check_survivor(view, group, victim->id()),
            "host " + to_string(victim->id()) + " may recover a group whose voters it hears");
  }
  world_.network.heal_all();
}

/// Runs `raftkit-ctl recover` on each survivor, or `restore` if none has a replica.
void SimReturns::recover(const std::vector<SimHost*>& survivors, GroupId group) {
  const SimReplica* best = nullptr;
  bool has_replica = false;
  for (SimHost* host : survivors) {
    const SimReplica* own = host->find(group);
    if (own == nullptr || !own->driver().membership()->contains(own->id())) continue;
    has_replica = true;
    const control::ClusterView view = SimDiagnosis(world_).view_from(*host);
    if (best == nullptr && check_survivor(view, group, host->id())) best = own;
  }
  if (has_replica && best == nullptr) return;
  if (group != kHostListGroup) known_.at(group) = std::make_shared<Known>();
  SimHost& host = best != nullptr ? best->host() : *survivors.front();
  ReplicaOptions options{.force_new_group = true};
  if (best == nullptr && host.log().member_of(group)) host.manager().order(group, {});
  if (best == nullptr && group != kHostListGroup)
    options = {.founders = {host.describe(host.id())}, .generation = world_.random.next() | 1U};
  world_.marks.hit_if(best != nullptr, "returns: after a recovery");
  world_.marks.hit_if(best == nullptr && group != kHostListGroup, "returns: after a restore");
  world_.marks.hit_if(best == nullptr && group == kHostListGroup, "returns: the list is restored");
  host.owner().order_start(group, std::move(options));
}

/// The hosts keep running, and so keep the sessions that they have opened in the earlier histories.
void SimReturns::restore_twice() {
  const GroupId group = known_.begin()->first;
  SeedFactory backup;
  const auto sessions = std::make_shared<std::vector<SessionId>>();
  await("a group has no state for a backup", [&] {
    const SimReplica* leader = leader_of(group);
    if (leader != nullptr) backup = backup_of(leader->running());
    if (backup != nullptr) renew_sessions(*leader->host().find(group), sessions);
    return backup != nullptr;
  });
  pass(seconds(1));
  for (int each = 0; each < 2 && !world_.is_cut_short(); ++each) {
    SimHost& host = *any_of(world_.random, hosts_);
    world_.trace.note("restore", host.id());
    if (const auto member = host.log().member_of(group)) {
      erasable_.emplace(&host, ReplicaId{group, *member});
      host.manager().order(group, {});
    }
    const auto is_seeded = std::make_shared<bool>(false);
    const auto seed = [backup, is_seeded] {
      *is_seeded = true;
      return backup();
    };
    host.owner().order_start(group,
                             {.founders = {host.describe(host.id())},
                              .seed = seed,
                              .generation = world_.random.next() | 1U});
    known_.at(group) = std::make_shared<Known>();
    const SimTime end = world_.now() + kRound;
    const auto leads = [&] {
      return *is_seeded && host.find(group) != nullptr && host.find(group)->leads();
    };
    while (!leads() && world_.now() < end && !world_.is_cut_short())
      world_.run_for(milliseconds(100));
    if (leads()) renew_sessions(*host.find(group), sessions);
    world_.run_for(2 * kRound);
    settle();
  }
  world_.marks.hit("returns: after two restores of one backup");
}

/// New clients open sessions at about the log indexes at which those of the earlier histories did.
/// Then the earlier clients call again.
void SimReturns::renew_sessions(SimReplica& leader,
                                const std::shared_ptr<std::vector<SessionId>>& sessions) {
  constexpr int new_clients = 16;
  if (!leader.group().has_sessions) return;
  const auto answer_of = [](error_code failed, const ProposeResult& proposed) {
    return failed ? Result<SessionAnswer>(failed) : decode_session_answer(proposed.result);
  };
  const auto earlier = auto(*sessions);
  for (int each = 0; each < new_clients; ++each) {
    leader.propose(leader.encode(OpenSession{world_.settings.session}),
                   [sessions, answer_of](error_code failed, const ProposeResult& proposed) {
                     if (const auto answer = answer_of(failed, proposed))
                       sessions->push_back(SessionId{answer->index.value});
                   });
  }
  for (const SessionId session : earlier) {
    const Bytes command = ListCommand{kSpareList, world_.next_operation++}.encode(0);
    leader.propose(leader.encode(SessionCommand{session, 1, 1, command}),
                   [this, session, answer_of](error_code failed, const ProposeResult& proposed) {
                     const auto answer = answer_of(failed, proposed);
                     world_.guarded([&] {
                       require(!answer || answer->status == SessionStatus::expired,
                               "returns: a restored group accepts session ",
                               session.value,
                               " of an earlier history");
                     });
                   });
  }
}

/// All hosts are wiped, and found a new cluster. One of them then gets its old disk back.
void SimReturns::return_from_earlier_cluster() {
  const auto is_lost_founder = [this](const auto& each) {
    return each.second->faults.is_lost && each.first.value <= world_.settings.founders;
  };
  if (std::ranges::any_of(world_.hosts, is_lost_founder)) return;
  std::map<const SimHost*, SimHost::Image> images;
  for (SimHost* host : hosts_) {
    switch_off(*host);
    images.emplace(host, host->take_image());
    wipe(*host);
  }
  placement::ListChange all;
  for (auto& [group, known] : known_) {
    known = std::make_shared<Known>();
    all.added.try_emplace(group);
  }
  SimHost& late =
      *hosts_.at(world_.random.below(static_cast<std::uint32_t>(world_.settings.founders)));
  world_.network.set_resolvable(late.id(), false);
  for (SimHost* host : hosts_)
    switch_on(*host);
  pass(milliseconds(world_.random.below(15'000)));
  world_.marks.hit_if(world_.settings.founders > 1, "returns: a founder's name resolves late");
  world_.network.set_resolvable(late.id(), true);
  change(all);
  settle();

  SimHost* const victim = choose_victim();
  if (victim == nullptr) return;
  world_.trace.note("return from an earlier cluster", victim->id());
  world_.marks.hit("returns: from an earlier cluster");
  switch_off(*victim);
  victim->restore(images.at(victim));
  strangers_.insert(victim);
  switch_on(*victim);
  pass(seconds(25));
  require_service();
  replace_stranger(*victim);
}

void SimReturns::remove_group() {
  const GroupId group = known_.rbegin()->first;
  SimHost* const away = choose_victim();
  if (away != nullptr) switch_off(*away);
  known_.erase(group);
  change({.removed = {group}});
  pass(kRound);
  if (away != nullptr) switch_on(*away);
  await("a removed group stays on a host", [&] {
    return std::ranges::none_of(
        hosts_, [&](SimHost* host) { return host->log().member_of(group).has_value(); });
  });
  settle();
  world_.marks.hit("returns: after the removal of a group");
}

// --- what the operator does

/// The hosts that know of a removal may go down before the removed replica is erased.
void SimReturns::switch_off(SimHost& host) {
  for (SimHost* each : hosts_) {
    for (const auto& [group, known] : known_) {
      const auto member = each->log().member_of(group);
      if (member && is_removed(*each, {group, *member}))
        erasable_.emplace(each, ReplicaId{group, *member});
    }
  }
  ++host.faults.down;
  host.crash(SimNetwork::Farewell::close);
}

void SimReturns::wipe(SimHost& host) {
  host.restore({StoreId{world_.random.next() | 1U}});
}

void SimReturns::change(const placement::ListChange& change) {
  enum class Call : std::uint8_t { due, open, done };
  const auto state = std::make_shared<Call>(Call::due);
  await("the list of hosts takes no change", [&] {
    SimHost* host = any_of(world_.random, hosts_);
    if (*state == Call::due && is_trusted(*host)) {
      *state = Call::open;
      const auto done = [state](const Result<void>& outcome) {
        *state = outcome ? Call::done : Call::due;
      };
      host->placement().change(change, {done, host->placement().executor()});
    }
    return *state == Call::done;
  });
}

SimHost* SimReturns::choose_victim() {
  SimHost* const victim =
      chance(world_.random, 50) ? hosts_.front() : any_of(world_.random, hosts_);
  const auto keeps_quorum = [&](const auto& each) {
    const SimReplica* leader = leader_of(each.first);
    if (leader == nullptr) return false;
    const Membership& members = *leader->driver().membership();
    return core::is_quorum(
        members, [&](NodeId voter) { return members.find(voter)->host_id() != victim->id(); });
  };
  return std::ranges::all_of(world_.groups, keeps_quorum) ? victim : nullptr;
}

void SimReturns::replace_stranger(SimHost& host) {
  switch_off(host);
  wipe(host);
  strangers_.clear();
  switch_on(host);
}

// --- callers and checks

void SimReturns::on_set_aside(const SimHost& host, const ReplicaId& replica) {
  world_.marks.hit("returns: a replica is set aside");
  erasable_.emplace(&host, replica);
}

bool SimReturns::is_removed(SimHost& host, const ReplicaId& replica) const {
  const LoadedLog& stored = host.log().written_log(replica.group);
  const std::uint64_t era = driver::era_of(stored.hard_state.term);
  const auto has_removed = [&](const SimHost* each) {
    const SimReplica* other = each->find(replica.group);
    return other != nullptr && strangers_.contains(each) == strangers_.contains(&host) &&
           (driver::era_of(other->driver().term()) == era || stored.last == Index{0}) &&
           !other->driver().membership()->contains(replica.member);
  };
  return std::ranges::any_of(hosts_, has_removed);
}

void SimReturns::check_erasure(SimHost& host, const ReplicaId& replica) const {
  const GroupId group = replica.group;
  if (erasable_.contains({&host, replica}) || !known_.contains(group)) return;
  require(is_removed(host, replica),
          "returns: host ",
          host.id(),
          " erases member ",
          replica.member,
          " of group ",
          group.value,
          ", which its own history has not removed");
}

bool SimReturns::is_trusted(const SimHost& host) const {
  return host.is_responsive() && !strangers_.contains(&host) &&
         (!informed_at_.contains(&host) || world_.now() >= informed_at_.at(&host));
}

void SimReturns::call(SimHost& host, GroupId group) {
  const std::shared_ptr<Known> known = is_trusted(host) ? known_.at(group) : nullptr;
  const bool is_new = known == nullptr || known->hashes.empty();
  const auto done =
      [this, known, group, id = host.id(), least = is_new ? 0 : known->hashes.rbegin()->first](
          error_code failed, const ProposeResult& proposed) {
        const auto value = decode_list_value(proposed.result);
        if (failed || !value || !known_.contains(group) || known_.at(group) != known) return;
        known->answered_at[id] = world_.now();
        const bool is_unique = known->hashes.emplace(value->length, value->hash).second;
        world_.guarded([&] {
          require(is_unique && value->length > least,
                  "returns: host ",
                  id,
                  " answers from another history of group ",
                  group.value,
                  ", with the length ",
                  value->length,
                  " after ",
                  least,
                  " at index ",
                  proposed.index.value,
                  world_.describe());
        });
      };
  const Bytes command = ListCommand{kSpareList, world_.next_operation++}.encode(0);
  host.placement().calls().propose(
      group, command, {world_.settings.session}, {done, host.placement().executor()});
}

void SimReturns::pass(SimTime time) {
  for (const SimTime end = world_.now() + time; world_.now() < end && !world_.is_cut_short();
       world_.run_for(milliseconds(100))) {
    SimHost& host = *any_of(world_.random, hosts_);
    const auto place = world_.random.below(static_cast<std::uint32_t>(known_.size()));
    if (host.is_responsive()) call(host, std::next(known_.begin(), place)->first);
  }
}

void SimReturns::await(const char* otherwise, const std::function<bool()>& is_done) {
  const SimTime end = world_.now() + kConvergence;
  for (; !world_.is_cut_short() && !is_done(); pass(milliseconds(100))) {
    if (world_.now() < end) continue;
    std::string reasons;
    for (const SimHost* host : hosts_) {
      if (!host->is_up()) continue;
      for (const std::string& reason : host->placement().status().waiting)
        reasons += "\n  host " + to_string(host->id()) + ": " + reason;
    }
    throw NoConvergence(std::string("returns: ") + otherwise + reasons + world_.describe());
  }
}

void SimReturns::require_service() {
  const SimTime began = world_.now();
  await("a host does not serve a group that has a quorum", [&] {
    bool is_done = true;
    for (SimHost* host : hosts_) {
      for (const auto& [group, known] : known_) {
        if (host->faults.down > 0 || strangers_.contains(host) ||
            known->answered_at[host->id()] > began)
          continue;
        is_done = false;
        if (host->is_responsive() && chance(world_.random, 10)) call(*host, group);
      }
    }
    return is_done;
  });
}

const SimReplica* SimReturns::leader_of(GroupId group) const {
  const SimReplica* found = nullptr;
  for (const SimHost* host : hosts_) {
    const SimReplica* own = strangers_.contains(host) ? nullptr : host->find(group);
    if (own != nullptr && own->leads() &&
        (found == nullptr || own->driver().term() > found->driver().term()))
      found = own;
  }
  return found;
}

/// Each replica that a host stores must be a voter that follows the leader.
bool SimReturns::is_whole(GroupId group) const {
  const SimReplica* leader = leader_of(group);
  if (leader == nullptr) return false;
  const Membership& members = *leader->driver().membership();
  std::size_t copies = 0;
  for (SimHost* host : hosts_) {
    if (!host->log().member_of(group)) continue;
    const SimReplica* own = host->find(group);
    if (own == nullptr || !members.is_voter(own->id()) || own->driver().probation().verdict() ||
        own->driver().soft_state().leader != leader->id())
      return false;
    ++copies;
  }
  const std::size_t replicas = world_.settings.placement.replicas;
  return copies == members.members.size() &&
         (group == kHostListGroup ? copies >= std::min<std::size_t>(replicas, 3)
                                  : copies == replicas);
}

void SimReturns::settle() {
  SimTime busy_at = world_.now();
  await("the cluster does not regain its replicas", [&] {
    const auto is_idle = [](const SimHost* host) {
      if (!host->is_up()) return false;
      const ClusterStatus status = host->placement().status();
      return status.waiting.empty() && status.moves.empty();
    };
    const auto is_group_whole = [this](const auto& each) { return is_whole(each.first); };
    if (!std::ranges::all_of(hosts_, is_idle) || !std::ranges::all_of(known_, is_group_whole) ||
        !is_whole(kHostListGroup))
      busy_at = world_.now();
    return world_.now() > busy_at + kRound;
  });
  require_service();
}

}  // namespace raftkit::testing
