#include "placement/placement.hpp"

#include <algorithm>

#include "base/records.hpp"
#include "driver/peers/era.hpp"
#include "driver/recovery.hpp"

namespace raftkit::placement {

using runtime::Topic;

namespace {

Result<void> check_effect(const ListChange& change, const HostList& list) {
  for (const auto& [id, group] : change.added) {
    if (list.is_removed(id))
      return Error(Errc::removed,
                   "group " + std::to_string(id.value) + " was removed: choose a new ID");
  }
  for (const GroupId id : change.removed) {
    if (!list.knows(id))
      return Error(Errc::not_found,
                   "the cluster has no group " + std::to_string(id.value) + ", so none is removed");
  }
  for (const auto& [id, is_retired] : change.retired) {
    if (!list.hosts.contains(id))
      return Error(Errc::peer_not_found, "the cluster has no host " + to_string(id));
  }
  for (const Cordon& each : change.cordoned) {
    if (std::ranges::contains(list.cordons, each)) continue;
    const std::string why = list.objection_to_cordon(each);
    return Error(Errc::invalid_argument,
                 "nothing is cordoned, because " +
                     (why.empty() ? "another command has changed the cordons: try again" : why));
  }
  return {};
}

Seed seed_of(const HostList& list) {
  const auto install = [content = base::encode_record(list)](
                           StateMachine& machine, const SnapshotMeta& meta) -> Result<std::string> {
    const auto sink = machine.restore(meta);
    auto done = sink ? (*sink)->write(content.span()) : sink.error();
    if (done) done = (*sink)->commit();
    return done ? Result<std::string>(std::string()) : done.error();
  };
  return {.install = install, .last = list.version, .level = kHostListLevel};
}

}  // namespace

// --- starting

void Placement::prepare(HostParts& parts) {
  parts.state_machine = [make = parts.state_machine](
                            GroupId group,
                            bool is_first_start) -> Result<std::unique_ptr<StateMachine>> {
    if (group == kHostListGroup) return std::make_unique<HostListMachine>();
    return make(group, is_first_start);
  };
  parts.tune_group = [tune = parts.tune_group](GroupId group, NodeOptions& node) {
    node.wait_with_verdict = true;
    if (group != kHostListGroup && tune) tune(group, node);
    node.promote_learners = false;  // A learner is the record of a move.
    if (group != kHostListGroup) return;
    node.max_command_bytes = std::size_t{32} << 20;
    node.snapshot_count = node.retained_entries = 1'000;
    node.retained_bytes = 0;
  };
}

Placement& Placement::attach(runtime::GroupManager& host, Setup setup) {
  const auto layer = std::make_shared<Placement>(host, std::move(setup));
  host.set_layer(layer);
  host.in_strand([layer] { layer->start(); });
  return *layer;
}

void Placement::start() {
  using Reply = runtime::HostRequests::Reply;
  if (local_host_.is_finished()) return;
  local_.serve();
  watches_.serve();
  streams_.serve();
  kept_cuts_.serve();
  local_host_.requests().serve(Topic::poll, [this](NodeId from, const Bytes& request, Reply reply) {
    reply(on_poll(from, request));
  });
  local_host_.requests().serve(Topic::forecast, [this](NodeId, const Bytes& request, Reply reply) {
    const auto change = base::decode_record<ListChange>(request);
    if (!change || coordinator_ == nullptr) return reply(Errc::no_leader);
    const auto overview = coordinator_->forecast(*change);
    reply(overview ? Result<Bytes>(base::encode_record(*overview)) : overview.error());
  });
  local_host_.requests().serve(Topic::host_list, [this](NodeId, const Bytes& request, Reply reply) {
    const auto known = base::decode_record<EntryId>(request);
    reply(known && *known < local_host_.list().version && !local_host_.is_impostor()
              ? base::encode_record(local_host_.list())
              : Bytes());
  });
  is_new_ = local_host_.origin() == 0 && !local_host_.directory().has_replicas;
  local_host_.start();
  disk_.tick();
  sweeper_.tick();
  founding_.start();
}

/// An empty host first needs the list, which gives it the origin. Replicas without an origin would
/// make a founder that has lost its directory look like the founder of a second cluster.
bool Placement::takes_invitation(GroupId group) const {
  return group == kHostListGroup || local_host_.origin() != 0 ||
         local_host_.directory().has_replicas || local_host_.list().version != EntryId();
}

/// A recovery of the list on a host without its replica founds it again from what the host knows.
/// After a restart that is only the options, and the groups may lie on hosts that have yet to call.
void Placement::complete(GroupId group, ReplicaOptions& start) {
  if (group != kHostListGroup || !start.force_new_group || local_host_.is_finished() ||
      local_host_.is_stored(group) || local_host_.is_impostor())
    return;
  HostList list = local_host_.list();
  if (!list.is_begun && local_host_.origin() == 0) return;
  if (!std::exchange(list.is_begun, true)) {
    for (const auto& [id, first] : local_host_.rules().first_groups)
      list.groups[id].stage = first.stage == Stage::removed ? first.stage : Stage::sought;
  }
  list.apply({.described = {local_host_.self()}, .origin = local_host_.origin()});
  list.version = std::max(list.version, driver::kBootstrap);
  ++list.version.index;
  start = {.founders = {{.id = local_host_.id(), .peer_urls = local_host_.self().member.peer_urls}},
           .seed = [seed = seed_of(list)] { return seed; },
           .generation = local_host_.draw_number() | 1U};
}

/// The list may have learned of the restore from the other founders already.
std::uint64_t Placement::era_of_restored(GroupId group, std::uint64_t founding_digest) const {
  const HostList& list = local_host_.list();
  if (group == kHostListGroup) return driver::era_of(list.version.term) + 1;
  const auto listed = list.groups.find(group);
  if (listed == list.groups.end() || listed->second.stage == Stage::wanted ||
      (listed->second.is_from_backup && !listed->second.founders.empty()))
    return 0;
  const History known = list.history_of(group);
  return known.era + (known.founding_digest == founding_digest ? 0 : 1);
}

// --- keeping in touch

void Placement::tick() {
  local_host_.tick();
  local_.tick();
  router_.tick();
  watches_.tick();
  ordered_cuts_.tick();
  kept_cuts_.tick();
  streams_.tick();
  const auto group = local_host_.is_stopping() ? nullptr : local_host_.running(kHostListGroup);
  if (group == nullptr || !group->replica().driver().leads()) {
    coordinator_.reset();
  } else if (const Term term = group->replica().driver().term();
             coordinator_ == nullptr || coordinator_->term() != term) {
    coordinator_ = std::make_shared<Coordinator>(local_host_, term);
  }
  if (coordinator_ != nullptr) coordinator_->tick();
  if (local_host_.is_stopping()) return;
  disk_.tick();
  sweeper_.tick();
  founding_.tick();
  if (local_host_.is_finished() || local_host_.now() % (local_host_.timeout_ticks() / 2) != 0)
    return;
  if (local_host_.is_impostor()) publish({});
  store_hold();
  if (!polled_at_ || local_host_.now() > *polled_at_ + 5 * local_host_.timeout_ticks()) seek_list();
  if (local_host_.list().is_begun && !is_enlisting_ && !local_host_.is_impostor()) enlist();
}

Result<Bytes> Placement::on_poll(NodeId coordinator, const Bytes& request) {
  auto poll = base::decode_record<Poll>(request);
  if (!poll) return poll.error();
  // The report tells a coordinator that a recovery has left behind about the newer list.
  if (driver::era_of(poll->list_version.term) < driver::era_of(local_host_.list().version.term))
    return base::encode_record(agent_.make_report());
  polled_at_ = local_host_.now();
  polled_by_ = coordinator;
  polled_for_ = poll->list_version;
  local_host_.on_polled(*poll);
  if (local_host_.list().version > polled_for_) {
    poll->orders.clear();
    poll->overview.outdate();
  }
  for (const Order& order : poll->orders) {
    if (!local_host_.is_impostor()) agent_.carry_out(order);
  }
  is_new_ = is_new_ && local_host_.is_impostor();
  if (!local_host_.is_impostor()) sweeper_.on_poll(poll->overview);
  publish(poll->overview);
  HostReport report = agent_.make_report();
  if (wanted_hold_ || is_storing_hold_) report.max_level = 0;
  return base::encode_record(report);
}

/// The routes then work even while the list has no quorum.
void Placement::seek_list() {
  Overview own;
  own.waiting.emplace_back(
      "no coordinator polls this host; it is founding, joining or cut off, or the list of hosts "
      "has no quorum");
  if (!founding_.obstacle().empty())
    own.add({Obstacle::Kind::founders_missing, founding_.obstacle()});
  publish(own);
  local_host_.read_list(LocalHost::Freshness::local, [](bool) {});
  local_host_.search();
  std::vector<NodeId> hosts = local_host_.peers();
  std::erase_if(hosts, [this](NodeId host) { return !local_host_.requests().can_reach(host); });
  if (!hosts.empty()) local_host_.ask_for_list(hosts[++searches_ % hosts.size()]);
}

void Placement::enlist() {
  const auto own = local_host_.list().hosts.find(local_host_.id());
  if (own != local_host_.list().hosts.end() &&
      own->second.member.peer_urls == local_host_.self().member.peer_urls)
    return;
  is_enlisting_ = true;
  ListChange news{{local_host_.self()}};
  // It may have the ID of a retired predecessor.
  if (is_new_ && own == local_host_.list().hosts.end()) news.retired[local_host_.id()] = false;
  change(news, local_host_.back_in_strand<Result<void>>([this](const Result<void>&) {
    is_enlisting_ = false;
  }));
}

void Placement::store_hold() {
  if (!wanted_hold_ || is_storing_hold_ || local_host_.is_finished()) return;
  is_storing_hold_ = true;
  const ListChange hold = *std::exchange(wanted_hold_, std::nullopt);
  change(hold, local_host_.back_in_strand<Result<void>>([this, hold](const Result<void>& stored) {
    is_storing_hold_ = false;
    if (!stored && !wanted_hold_) wanted_hold_ = hold;
  }));
}

// --- calls

void Placement::hold_level(std::optional<std::uint32_t> level) {
  local_host_.in_strand([this, level] {
    wanted_hold_ = ListChange::holding(level);
    store_hold();
  });
}

void Placement::watch(runtime::WatchCall call, std::chrono::milliseconds retry_for) {
  local_host_.in_strand([this, call = std::move(call), retry_for]() mutable {
    watches_.add(std::move(call), retry_for);
  });
}

void Placement::change(const ListChange& change, detail::Completion<Result<void>> done) {
  if (std::ranges::contains(change.removed, kHostListGroup))
    return done(Error(Errc::invalid_argument, "the cluster needs its list of hosts"));
  const SessionClientOptions options;
  auto fetch_list = [this, options, change, done = std::move(done)](error_code failed,
                                                                    const ProposeResult&) mutable {
    if (failed) return done(Error(failed, "the list of hosts: " + failed.message()));
    router_.query(
        kHostListGroup,
        {},
        options.retry_for,
        local_host_.back_in_strand<Result<Bytes>>(
            [this, change, done = std::move(done)](const Result<Bytes>& list) mutable {
              local_host_.adopt(list);
              Overview last{shown_.leaders, shown_.moves, {}, shown_.with_other_groups};
              last.outdate();
              if (local_host_.list().version > polled_for_) publish(last);
              done(list ? check_effect(change, local_host_.list()) : Error(Errc::commit_unknown));
            }));
  };
  const Bytes command = base::encode_record(change);
  auto committed = local_host_.back_in_strand<error_code, ProposeResult>(std::move(fetch_list));
  command.empty() ? committed({}, {})
                  : router_.propose(kHostListGroup, command, options, std::move(committed));
}

void Placement::forecast(const ListChange& change, detail::Completion<Result<Overview>> done) {
  local_host_.in_strand(
      [this, request = base::encode_record(change), done = std::move(done)]() mutable {
        if (!polled_at_ || local_host_.is_stopping()) return done(Errc::no_leader);
        local_host_.requests().ask(polled_by_,
                                   Topic::forecast,
                                   request,
                                   local_host_.timeout_ticks(),
                                   [done = std::move(done)](const Result<Bytes>& reply) mutable {
                                     done(base::decode_record<Overview>(reply));
                                   });
      });
}

void Placement::cut(std::set<GroupId> groups, CutOrders::Done done) {
  local_host_.in_strand([this, groups = std::move(groups), done = std::move(done)]() mutable {
    ordered_cuts_.order(std::move(groups), std::move(done));
  });
}

void Placement::keep(const ClusterCutPtr& cut, std::uint64_t timeouts) {
  local_host_.in_strand([this, cut, timeouts] { ordered_cuts_.keep(cut, timeouts); });
}

/// The first piece may take long, because the state machine verifies its files for it.
void Placement::fetch(NodeId host,
                      StateRequest request,
                      std::function<void(NodeId, Result<StatePiece>)> done) {
  local_host_.in_strand([this, host, request, done = std::move(done)] {
    if (local_host_.is_stopping()) return done({}, Errc::stopped);
    const NodeId asked = host == NodeId{0} ? router_.pick(request.group) : host;
    local_host_.requests().ask(asked,
                               Topic::state,
                               base::encode_record(request),
                               local_host_.ticks_in(std::chrono::hours(1)),
                               [this, asked, request, done](const Result<Bytes>& reply) {
                                 if (!reply) router_.learn(request.group, asked, {Errc::no_leader});
                                 done(asked, base::decode_record<StatePiece>(reply));
                               });
  });
}

void Placement::locate(GroupId group, detail::Completion<Result<std::vector<Member>>> done) {
  local_host_.in_strand([this, group, done = std::move(done)]() mutable {
    router_.find_leader(group, [this, group, done = std::move(done)](NodeId leader) mutable {
      done(hosts_of(group, leader));
    });
  });
}

Result<std::vector<Member>> Placement::hosts_of(GroupId group, NodeId leader) {
  const HostList& list = local_host_.list();
  std::vector<NodeId> hosts =
      list.groups.contains(group) ? list.groups.at(group).hosts : std::vector<NodeId>();
  std::stable_partition(
      hosts.begin(), hosts.end(), [leader](NodeId host) { return host == leader; });
  std::stable_partition(hosts.begin(), hosts.end(), [this](NodeId host) {
    return local_host_.requests().can_reach(host);
  });
  std::vector<Member> found;
  for (const NodeId host : hosts) {
    if (list.hosts.contains(host)) found.push_back(list.hosts.at(host).member);
  }
  if (!found.empty()) return found;
  return Error(Errc::not_found, "this host knows no place of group " + std::to_string(group.value));
}

// --- the status

void Placement::publish(const Overview& overview) {
  const std::string why(refusal());
  if (std::exchange(logged_refusal_, why) != why && !why.empty()) {
    local_host_.is_impostor() ? local_host_.log().log(LogLevel::error, "host_replaced", why)
                              : local_host_.log().log(LogLevel::error, "groups_differ", why);
  }
  const std::lock_guard lock(mutex_);
  shown_list_ = local_host_.shared_list();
  shown_ = overview;
  if (local_host_.is_impostor()) shown_ = {};
  if (!why.empty()) shown_.waiting = {why};
}

HostListPtr Placement::list() const {
  const std::lock_guard lock(mutex_);
  return shown_list_;
}

bool Placement::has_joined() const {
  return polled_at_ && !local_host_.is_impostor() && list()->is_begun &&
         list()->hosts.contains(local_host_.id());
}

std::string_view Placement::refusal() const {
  return local_host_.is_impostor() ? local_host_.join_policy().refusal() : local_host_.objection();
}

std::optional<DiskUse> Placement::disk_use() const {
  if (!disk_.has_measured()) return {};
  return disk_.use_of(local_host_.catalog().groups());
}

Overview Placement::overview() const {
  const std::lock_guard lock(mutex_);
  return shown_;
}

ClusterStatus Placement::status() const {
  std::unique_lock lock(mutex_);
  const HostListPtr list = shown_list_;
  Overview overview = shown_;
  lock.unlock();
  ClusterStatus status{
      .waiting = overview.waiting, .is_paused = list->is_paused, .level = list->level.value_or(0)};
  std::map<NodeId, std::size_t> replicas;
  for (const auto& [id, group] : list->groups) {
    if (id != kHostListGroup)
      (group.stage == Stage::removed ? status.removed_groups : status.groups).push_back(id);
    for (const NodeId host : group.hosts)
      replicas[host] += id == kHostListGroup ? 0U : 1U;
  }
  for (const NodeId host : overview.with_other_groups)
    replicas.try_emplace(host);
  for (const ShownMove& move : overview.moves) {
    status.moves.push_back(
        {move.group,
         move.from,
         move.to,
         local_host_.heartbeat_interval() * static_cast<std::int64_t>(move.age_ticks),
         move.gap.entries,
         move.gap.snapshot_bytes,
         move.is_stuck,
         move.gap.error == Errc{} ? error_code() : make_error_code(move.gap.error)});
    replicas.try_emplace(move.to);
  }
  for (const auto& [id, host] : list->hosts) {
    status.hosts.push_back({host.member,
                            host.zone,
                            overview.leaders.contains(id),
                            host.is_dead,
                            host.is_retired,
                            !replicas.contains(id),
                            replicas[id],
                            overview.leaders[id],
                            list->is_cordoned(id)});
  }
  return status;
}

// --- stopping

/// A command that is under way gets time for an election, and for its answer from a slow disk.
bool Placement::stop() {
  constexpr std::uint64_t timeouts_for_answers = 10;
  if (local_host_.begin_stop())
    stop_deadline_ = local_host_.now() + timeouts_for_answers * local_host_.timeout_ticks();
  coordinator_.reset();
  watches_.close();
  ordered_cuts_.tick();
  kept_cuts_.tick();
  streams_.tick();
  if (router_.has_calls() && local_host_.now() < stop_deadline_) return false;
  router_.close();
  return !streams_.is_reading();
}

void Placement::close() {
  streams_.close();
  watches_.close();
  if (local_host_.begin_stop()) router_.close();
}

}  // namespace raftkit::placement
