#include "testing/simulation/hosts/sim_replica.hpp"

#include "base/level.hpp"
#include "driver/recovery.hpp"
#include "placement/host_list.hpp"
#include "testing/simulation/hosts/lent_state_machine.hpp"
#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/operator/sim_backup.hpp"
#include "testing/simulation/sim_clients.hpp"

namespace raftkit::testing {

SimReplica::SimReplica(SimWorld& world, SimHost& host, SimGroup& group, NodeId member)
    : world_(world),
      host_(host),
      group_(&group),
      id_(member),
      witness_checks_(group, member, is_witness()) {
  group.replicas.emplace(member, this);
  SnapshotMeta beginning{{}, std::make_shared<const Membership>()};
  if (knows_founders())
    beginning = {is_founder() ? group.first.last : driver::kBootstrap, group.first.membership};
  group.checks.added(member, beginning);
  if (told_founders() != group.bootstrap) group.checks.has_other_founders(member, told_founders());
  if (is_witness()) group.checks.runs_as_witness(member);
  if (world.options.command && !is_witness() && !host.is_impostor() && group.id != kHostListGroup)
    files_.emplace(
        world.options, ReplicaId{group.id, member}, [&host] { return host.own_milliseconds(); });
}

MembershipPtr SimReplica::told_founders() const {
  if (!world_.options.unequal || world_.options.placed || is_founder() || !knows_founders() ||
      id_.value % 4 != 0 || group_->bootstrap == nullptr)
    return group_->bootstrap;
  return founding_membership(
      {*std::ranges::find(group_->bootstrap->members, false, &Member::is_witness)});
}

// --- life

GroupOptions SimReplica::prepare() {
  is_in_use_ = true;
  witness_checks_ = {*group_, id_, is_witness()};
  if (!is_witness()) make_state_machine();

  GroupOptions options{.node = host_.options().node,
                       .force_new_group = is_forced_,
                       .level = world_.settings.founding_level};
  options.node.self = host_.describe(is_founder() ? host_.id() : id_);
  options.node.seed = world_.random.next();
  options.node.join = !is_founder();
  // Before that, a verdict must fail the run.
  options.node.withdraw_verdict = host_.faults.withdraws_verdicts;
  options.node.wait_with_verdict =
      world_.images != nullptr && (world_.options.placed || world_.options.seed / 8 % 2 == 0);
  if (world_.is_level_held && !world_.options.placed)
    options.node.held_level = world_.previous_version;
  if (knows_founders())
    options.node.bootstrap =
        base::at_level(*told_founders(), options.level > 0 ? 0 : group_->first.membership->level);
  if (world_.settings.has_priorities)
    options.node.priority = static_cast<std::uint32_t>(host_.id().value);
  options.seed = seed();
  return options;
}

SeedFactory SimReplica::seed() {
  if (!is_founder() || group_->first.last == driver::kBootstrap ||
      host_.log().member_of(group_->id))
    return {};
  return [this] { return make_seed(); };
}

std::unique_ptr<StateMachine> SimReplica::lend_state_machine() {
  return std::make_unique<LentStateMachine>(*machine_, [this] {
    if (!host_.is_up()) return;  // A crash releases all replicas.
    world_.guarded([this] {
      require(!is_up(), "ownership: the state machine of ", id_, " is destroyed while it runs");
      if (has_callers()) group_->clients->require_answers_from(host_.id());
    });
    release();
  });
}

void SimReplica::make_state_machine() {
  if (files_) {
    machine_ = files_->start(host_.is_upgraded);
    if (!host_.is_upgraded) world_.previous_version = machine_->command_versions().newest;
    return;
  }
  if (group_->id == kHostListGroup) {
    machine_ = std::make_unique<placement::HostListMachine>();
    return;
  }
  if (std::exchange(faults.loses_state, false)) list_disk_ = {};
  auto lists = std::make_unique<ListMachine>(
      group_->is_on_disk ? &list_disk_ : nullptr, world_.random.next(), world_.options.damage);
  lists->fail_restores_while(host_.faults.failed_restore);
  lists->set_newest_version(world_.settings.founding_level);
  lists->set_padding(world_.settings.state_padding_bytes);
  lists->set_parallel_queries(world_.options.seed % 2 == 0);
  lists->set_timer(group_->has_sessions && world_.settings.has_timer);
  lists_ = lists.get();
  machine_ = std::move(lists);
  if (!group_->has_sessions) return;
  auto clock = std::make_shared<ClusterClock>([this] { return host_.own_milliseconds(); });
  auto made = SessionStateMachine::create(std::move(machine_), std::move(clock));
  require(made.has_value(), "sessions: cannot add sessions to the in-memory state machine");
  machine_ = *std::move(made);
}

Seed SimReplica::make_seed() {
  const auto install = [this](StateMachine& /*machine*/, const SnapshotMeta& /*meta*/) {
    if (!is_witness() && host_.faults.failed_restore > 0)
      return Result<std::string>(Error(Errc::state_machine_failed, ListMachine::kInjectedFault));
    if (!is_witness()) world_.guarded([&] { restore_backup(world_, *machine_); });
    if (files_) files_->made_durable();
    return Result<std::string>(std::string());
  };
  return {.install = install, .last = group_->first.last, .level = group_->first.membership->level};
}

void SimReplica::stop() {
  if (runtime_ == nullptr || std::exchange(is_stopping_, true)) return;
  note("stop");
  if (world_.options.owned) return runtime_->stop({});
  const auto finish = [this] {
    if (has_callers()) group_->clients->require_answers_from(host_.id());
    host_.is_node() ? host_.crash(SimNetwork::Farewell::close) : release();
  };
  // The runtime must not be on the stack when it is destroyed.
  runtime_->stop({[this, finish](error_code /*code*/) { host_.process().post(SimTime(0), finish); },
                  runtime_->executor()});
}

void SimReplica::end() {
  if (world_.options.owned) return stop();
  is_ending_ = true;
  runtime_->close();
  stop();
}

void SimReplica::begin_crash() {
  if (files_ && is_in_use_) files_->begin_crash();
  if (is_up()) group_->marks.crashed(world_.now(), driver());
  is_ending_ = is_in_use_;
}

void SimReplica::release() {
  if (!std::exchange(is_in_use_, false)) return;
  if (files_) files_->begin_crash();
  if (runtime_ != nullptr) group_->history.is_down(host_.id());
  runtime_.reset();
  being_read_.reset();
  lists_ = nullptr;
  machine_.reset();
  if (files_) files_->end_crash();
  has_skipped_ = is_starting_ = is_stopping_ = is_ending_ = spoils_batch_ = has_spoiled_batch_ =
      false;
  if (has_callers()) group_->clients->node_crashed(host_.id());
}

void SimReplica::force(SimGroup& branch) {
  group_ = &branch;
  is_forced_ = true;
}

// --- requests

void SimReplica::read(std::function<void()> look, Done done) {
  if (chance(world_.random, 50)) {
    return runtime_->read_state(std::make_shared<runtime::StateRead>(
        [this, look = std::move(look)](const ReadPosition& /*position*/) { world_.guarded(look); },
        [this, done = std::move(done)](error_code code) {
          host_.post([done, code] { done(code); });
        }));
  }
  auto handler = [this, look = std::move(look), done = std::move(done)](error_code code,
                                                                        Index index) {
    require(
        code || driver().applied_index() >= index, "reads: index ", index, " is not applied yet");
    // The state machine may have found the damage since the driver has answered.
    if (!code && has_skipped_) code = Errc::overloaded;
    if (!code) look();
    done(code);
  };
  raftkit::detail::Completion<error_code, Index> answer(std::move(handler), runtime_->executor());
  runtime_->ask([answer = std::move(answer)](driver::Driver& own) mutable {
    own.read_index(std::move(answer));
  });
}

void SimReplica::ask_driver(std::function<void(driver::Driver&, driver::ProposeHandler)> call,
                            Done done) {
  group_->disturb();
  if (!group_->may_have_open_order()) group_->unconfirmed_orders = 0;
  ++group_->unconfirmed_orders;
  group_->last_order = world_.now();
  const auto check = [this, done = std::move(done)](error_code code,
                                                    const driver::Proposed& proposed) {
    if (code != Errc::commit_unknown && group_->unconfirmed_orders > 0)
      --group_->unconfirmed_orders;
    if (!code) checks().acknowledged_change(id_, proposed.index);
    if (done) done(code);
  };
  runtime_->ask([call = std::move(call), check](driver::Driver& own) { call(own, check); });
}

void SimReplica::change_membership(const MembershipChange& change, Done done) {
  ask_driver(
      [change](driver::Driver& own, auto handler) {
        own.membership_requests().request_change(change, std::move(handler));
      },
      [order = group_->open_orders, done = std::move(done)](error_code code) mutable {
        if (done) done(code);
      });
}

void SimReplica::promote(NodeId learner) {
  ask_driver(
      [learner](driver::Driver& own, auto handler) {
        own.membership_requests().promote(learner, std::move(handler));
      },
      {});
}

void SimReplica::read_later(std::unique_ptr<SnapshotSource> source,
                            SimTime delay,
                            std::function<void(SnapshotSource&)> use) {
  being_read_ = std::move(source);
  host_.process().post(delay, [this, use = std::move(use), weak = std::weak_ptr(being_read_)] {
    if (!weak.expired()) use(*std::exchange(being_read_, nullptr));
  });
}

// --- queries

bool SimReplica::is_witness() const {
  return host_.runs_witnesses();
}

bool SimReplica::keeps_time() const {
  const auto clock = state_machine().clock_of_sessions();
  return clock != nullptr && (!files_ || files_->owns(*clock));
}

Bytes SimReplica::as_proposed(Bytes command) const {
  return group_->has_sessions ? encode(PlainCommand{std::move(command)}) : command;
}

Bytes SimReplica::encode(const SessionRequest& request) const {
  const auto* sessions = dynamic_cast<const SessionStateMachine*>(machine_.get());
  const bool has_clock = sessions != nullptr && sessions->clock() != nullptr;
  auto encoded = encode_session_request(
      request, has_clock ? sessions->clock()->now() : files_->cluster_time());
  require(encoded.has_value(), "sessions: a request cannot be encoded");
  return *std::move(encoded);
}

void SimReplica::note(std::string_view what, std::uint64_t first, std::uint64_t second) const {
  world_.trace.note(what, host_.id(), first, second, group_->id);
}

std::string SimReplica::describe() const {
  std::string text = to_string(id_);
  const auto add_if = [&text](bool condition, const std::string& words) {
    text += condition ? words : "";
  };
  add_if(id_ != host_.id(), " on host " + to_string(host_.id()));
  add_if(is_witness(), ", a witness");
  add_if(group_->membership().is_learner(id_), ", a learner");
  add_if(!group_->membership().contains(id_), ", not a member");
  if (!is_up()) return text + ": down";

  const RaftStatus status = driver().status();
  text += ": " + std::string(to_string(status.role)) + " in term " + to_string(status.term) +
          ", follows " + (status.leader ? to_string(*status.leader) : "nobody") + ", log " +
          to_string(status.first) + " to " + to_string(status.last) + ", commit " +
          to_string(status.commit) + ", applied " + to_string(driver().applied_index());
  add_if(state() != hub::Replica::State::awake, ", asleep");
  add_if(!driver().is_published(), ", not published");
  add_if(driver().repairs().health() == ReplicaHealth::repairing, ", repairing");
  add_if(driver().repairs().health() == ReplicaHealth::suspended, ", suspended");
  add_if(driver().is_sound() && driver().repairs().is_damaged(), ", damaged");
  if (driver().repairs().lacks_entries()) {
    const std::vector<Entry>& stored = host_.log().entries_of(group_->id);
    if (!stored.empty())
      text += ", stores " + to_string(stored.front().id) + " to " + to_string(stored.back().id) +
              " without";
    for (const Entry& entry : stored)
      add_if(entry.type == EntryType::lost, " " + to_string(entry.id.index));
  }
  add_if(driver().handover().is_stalled(), ", stalled");
  if (!world_.settings.has_ample_memory())
    text += ", holds " + std::to_string(driver().held_bytes()) + " bytes";
  add_if(driver().is_log_full(), ", full");
  add_if(status.relies_on_witness, ", relies on a witness");
  for (const ProgressStatus& progress : status.progress)
    text += "; " + to_string(progress.node) + " has " + to_string(progress.match) + ", " +
            std::string(to_string(progress.state)) + (progress.paused ? " (paused)" : "");
  return text;
}

}  // namespace raftkit::testing
