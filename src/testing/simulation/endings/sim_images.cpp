#include "testing/simulation/endings/sim_images.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "core/quorum.hpp"
#include "testing/check.hpp"
#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/hosts/sim_replica.hpp"

namespace raftkit::testing {

namespace {

ListValue spare_list_of(const SimReplica& replica) {
  return replica.lists() == nullptr ? ListValue{} : replica.lists()->state().lists[kSpareList];
}

core::History applied_history_of(const SimReplica& replica) {
  const SnapshotMeta& state = replica.driver().dispatched();
  return {state.membership->lineage, state.last.index, state.last.index};
}

/// Returns whether a witness or a learner is ahead of all data voters, which then elect nobody.
bool is_bystander_ahead(const SimGroup& group) {
  EntryId of_bystanders;
  EntryId of_candidates;
  for (const SimReplica* each : group.members()) {
    if (!each->is_up()) continue;
    const bool may_lead = !each->is_witness() && each->driver().membership()->is_voter(each->id());
    EntryId& last = may_lead ? of_candidates : of_bystanders;
    last = std::max(last, each->driver().last_entry());
  }
  return of_bystanders > of_candidates;
}

bool takes_part(const SimReplica& replica) {
  return replica.is_up() && !replica.driver().probation().verdict();
}

/// Returns whether some data voter has a quorum of members without a verdict that share its history
/// and its members.
bool has_free_quorum(const SimGroup& group) {
  return std::ranges::any_of(group.serving(), [&](const SimReplica* one) {
    if (!takes_part(*one)) return false;
    const Membership& members = *one->driver().membership();
    const auto agrees = [&](NodeId id) {
      const SimReplica& other = *group.replicas.at(id);
      return takes_part(other) && !other.is_witness() &&
             other.driver().membership()->voters == members.voters &&
             !one->driver().reports().is_ignored(id) &&
             !core::find_difference(applied_history_of(*one), applied_history_of(other));
    };
    return members.is_voter(one->id()) && core::is_quorum(members, agrees);
  });
}

}  // namespace

// --- what happens

void SimImages::run() {
  std::set<NodeId> used;
  bool has_only_founders = world_.origin == nullptr && !world_.options.witness;
  for (auto& [id, group] : world_.groups) {
    if (!group.is_membership_settled() || group.may_have_open_order()) return;
    has_only_founders =
        has_only_founders && group.membership().all() == group.first.membership->all();
    for (const Member& member : group.membership().members)
      used.insert(member.host_id());
  }
  for (const NodeId id : used)
    hosts_.push_back(world_.hosts.at(id).get());
  for (auto& [id, group] : world_.groups) {
    ++group.faults;
    group.disturb();
  }
  ++world_.path_faults;
  for (std::size_t place = hosts_.size(); place > 1; --place)
    std::swap(hosts_[place - 1], hosts_[world_.random.below(static_cast<std::uint32_t>(place))]);

  const std::uint32_t choice = world_.random.below(10);
  if (choice < 2 && !world_.options.witness) {
    forget_growth();
  } else {
    switch_checks_off();
    if (choice == 2) {
      clone();
    } else if (choice == 3 && has_only_founders) {
      wipe();
    } else if (choice == 4 || choice == 5) {
      mount_late(has_only_founders);
    } else {
      roll_back();
    }
  }
  if (world_.images == nullptr) return;
  write_for(seconds(5));
  if (drops_reports_) return;
  for (auto& [id, group] : world_.groups)
    compare_those_that_serve(group);
  check_intact_quorums();
}

void SimImages::switch_checks_off() {
  world_.images = this;
  for (auto& [id, group] : world_.groups) {
    began_at_[id] = group.checks.oracle().last_chosen();
    group.checks.switch_off();
    roles_[id].insert({group.membership().voters, group.membership().learners});
  }
}

void SimImages::write_for(SimTime time) {
  for (const SimTime end = world_.now() + time; world_.now() < end && !world_.is_cut_short();
       world_.run_for(milliseconds(50))) {
    for (auto& [id, group] : world_.groups) {
      for (SimReplica* each : group.serving()) {
        if (each->leads())
          each->propose(world_.spare_command(*each), [](error_code, const ProposeResult&) {});
      }
    }
  }
}

SimHost::Image SimImages::take_image(SimHost& host) {
  ++host.faults.down;
  host.crash(SimNetwork::Farewell::close);
  return host.take_image();
}

void SimImages::restore(SimHost& host, const SimHost::Image& image) {
  world_.trace.note("restore image", host.id());
  static_cast<void>(take_image(host));
  host.restore(image);
  restored_.insert(&host);
  std::erase_if(judged_, [&](const auto& each) { return &each.first->host() == &host; });
}

void SimImages::restart(const std::vector<SimHost*>& hosts) {
  for (SimHost* host : hosts) {
    if (host == hosts.back()) write_for(milliseconds(world_.random.below(6'000)));
    --host->faults.down;
  }
}

/// The machines are backed up one after another, some of them while they are cut off.
void SimImages::roll_back() {
  std::vector<SimHost::Image> images;
  for (SimHost* host : hosts_) {
    if (chance(world_.random, 25))
      faults_.apply({{}, SimFault::isolate_leader, 0, 0, milliseconds(2'000)});
    write_for(milliseconds(world_.random.below(2'500)));
    images.push_back(take_image(*host));
    --host->faults.down;
  }
  write_for(milliseconds(world_.random.below(4'000)));
  if (!world_.options.witness && world_.options.seed % 5 == 0) return split_voters(images);
  drops_reports_ = world_.options.seed % 5 == 1;
  const std::size_t count =
      chance(world_.random, 60)
          ? hosts_.size()
          : 1 + world_.random.below(static_cast<std::uint32_t>(hosts_.size()));
  for (std::size_t place = 0; place < count; ++place)
    restore(*hosts_[place], images[place]);
  restart({hosts_.begin(), hosts_.begin() + static_cast<std::ptrdiff_t>(count)});
  world_.marks.hit("images: disks rolled back");
}

/// Most machines become learners, and then return to images in which they are a quorum of voters.
/// They go on alone for a while, so that each of two histories has a leader.
void SimImages::split_voters(const std::vector<SimHost::Image>& images) {
  const std::size_t count = hosts_.size() / 2 + 1;
  for (auto& [id, group] : world_.groups) {
    MembershipChange change;
    for (std::size_t place = 0; place < count; ++place) {
      if (const Member* member = hub::member_on(group.membership(), hosts_[place]->id()))
        change.steps.push_back({MemberOperation::make_learner, Member{member->id}, true});
    }
    if (SimReplica* leader = group.leader()) leader->change_membership(change);
  }
  write_for(seconds(2));
  for (std::size_t place = 0; place < hosts_.size(); ++place)
    place < count ? restore(*hosts_[place], images[place])
                  : static_cast<void>(take_image(*hosts_[place]));
  for (std::size_t place = 0; place < hosts_.size(); ++place) {
    if (place == count) write_for(seconds(5));
    --hosts_[place]->faults.down;
  }
  restored_.insert(hosts_.begin(), hosts_.end());  // I6 does not know these voters.
  world_.marks.hit("images: voters changed since");
}

/// All founders but one lose their disks, and found their groups again before that one returns.
void SimImages::wipe() {
  for (SimHost* host : hosts_)
    restore(*host,
            host == hosts_.back() ? take_image(*host)
                                  : SimHost::Image{StoreId{3'000 + host->id().value}});
  --hosts_.back()->faults.down;
  restart(hosts_);
  write_for(seconds(10));
  static_cast<void>(take_image(*hosts_.back()));
  write_for(seconds(5));
  for (auto& [id, group] : world_.groups) {
    for (const auto& [member, value] : read_everywhere(group))
      require(!judged_.contains(group.replicas.at(member)), "images: ", member, " acquits itself");
  }
  --hosts_.back()->faults.down;
  world_.marks.hit("images: founders wiped");
}

bool SimImages::grow_to(std::size_t count) {
  constexpr std::uint32_t as_a_learner = 320;  // which this function promotes
  SimGroup& group = world_.group({});
  for (int round = 0; round < 20 && group.membership().voters.size() < count; ++round) {
    if (SimReplica* leader = group.settled_leader()) {
      const std::vector<NodeId> learners = group.membership().learners;
      if (!learners.empty()) leader->promote(learners.front());
      if (learners.empty() && operator_.join(*leader, as_a_learner) == nullptr) return false;
    }
    write_for(seconds(2));
  }
  write_for(seconds(3));
  return group.membership().voters.size() >= count && group.is_membership_settled() &&
         !group.may_have_open_order();
}

/// A quorum of the voters returns to images from before the group grew, so that both it and the
/// other members are a quorum by what they know.
void SimImages::forget_growth() {
  SimGroup& group = world_.group({});
  const bool is_alone = group.membership().members.size() == 1;
  std::vector<std::pair<SimHost*, SimHost::Image>> images;
  for (const NodeId voter : group.membership().voters) {
    SimHost& host = group.replicas.at(voter)->host();
    if (images.size() <= group.membership().voters.size() / 2)
      images.emplace_back(&host, take_image(host));
  }
  for (const auto& [host, image] : images)
    --host->faults.down;
  if (!grow_to(2 * images.size() + 1)) return;
  is_decidable_ = is_alone;
  switch_checks_off();
  for (const auto& [host, image] : images)
    restore(*host, image);

  // The two sides meet when the restored one has a leader.
  std::vector<SimHost*> others;
  for (SimReplica* each : group.members()) {
    if (restored_.contains(&each->host())) continue;
    others.push_back(&each->host());
    static_cast<void>(take_image(each->host()));
  }
  for (const auto& [host, image] : images)
    --host->faults.down;
  write_for(seconds(8));
  const bool has_forked = !read_everywhere(group).empty();
  for (SimHost* host : others)
    --host->faults.down;
  write_for(seconds(20));
  for (const auto& [member, value] : read_everywhere(group)) {
    require(!has_forked || !is_alone || !restored_.contains(&group.replicas.at(member)->host()),
            "images: ",
            member,
            " serves alone although it has forgotten the growth",
            world_.describe());
  }
  world_.marks.hit_if(has_forked, "images: growth forgotten");
}

/// All machines start once with empty disks or older ones, and get their own back one by one.
void SimImages::mount_late(bool begins_empty) {
  std::vector<SimHost::Image> wrong;
  for (SimHost* host : hosts_)
    wrong.push_back(take_image(*host));
  for (SimHost* host : hosts_)
    --host->faults.down;
  write_for(seconds(10));
  for (auto& [id, group] : world_.groups)
    require_service(group, "a member does not serve after a restart");

  std::vector<SimHost::Image> own;
  for (SimHost* host : hosts_) {
    const std::size_t place = own.size();
    own.push_back(take_image(*host));
    restore(*host, begins_empty ? SimHost::Image{StoreId{3'000 + host->id().value}} : wrong[place]);
    host->faults.down -= 2;
  }
  write_for(seconds(10));
  for (auto& [id, group] : world_.groups)
    require_service(group, "a member does not serve with the wrong disk");

  for (std::size_t place = 0; place < hosts_.size(); ++place) {
    restore(*hosts_[place], own[place]);
    --hosts_[place]->faults.down;
    write_for(milliseconds(world_.random.below(5'000)));
  }
  if (!contested_.empty()) {
    restored_.clear();
    choose_intact_side();
  }
  for (auto& [id, group] : world_.groups)
    require_service(group, "a member does not serve, although every member has its own disk back");
  world_.marks.hit("images: own disks back");
}

void SimImages::clone() {
  SimHost& original = *hosts_.front();
  const SimHost::Image image = take_image(original);
  --original.faults.down;
  write_for(seconds(6));

  SimHost& copy = *world_.impostors.emplace_back(
      std::make_unique<SimHost>(world_, original.id(), original.site(), SimHost::Kind::duplicate));
  copy.set_node(original.is_node());
  std::vector<SimReplica*> replicas;
  for (const auto& [id, group] : world_.groups) {
    const Member* member = hub::member_on(group.membership(), original.id());
    // Nobody could tell the only voter of a group that it is a copy.
    if (member == nullptr || group.membership().voters.size() < 2) continue;
    SimGroup& own = copy.branch_off(group);
    own.clients = nullptr;
    replicas.push_back(&copy.add_replica(own, member->id));
    own.replicas[member->id] = replicas.back();
  }
  if (replicas.empty()) return;
  copy.restore(image);
  clone_ = &copy;
  copy.start();
  for (SimReplica* each : replicas) {
    if (!copy.is_node()) copy.start_group(*each);
  }
  write_for(seconds(6));
  for (const SimReplica* each : replicas) {
    require(judged_.contains(each) || world_.is_cut_short(),
            "images: the clone of ",
            each->id(),
            " keeps running");
    require(original.find(each->group().id) != nullptr,
            "images: ",
            each->id(),
            " has given way to its clone");
  }
  copy.crash(SimNetwork::Farewell::close);
  world_.marks.hit("images: disk cloned");
}

// --- checks

bool SimImages::is_verdict(const Error& error) {
  return (error == Errc::corrupt_data || error == Errc::store_mismatch ||
          error == Errc::duplicate_member || error == Errc::history_mismatch) &&
         !error.message().contains("member/");
}

void SimImages::on_verdict(const SimReplica& replica, const Error& error) {
  world_.marks.hit_if(error.message().contains("only copy"), "images: only copy kept");
  const auto& verdict = replica.driver().probation().verdict();
  if (error == Errc::history_mismatch ||
      (verdict && verdict->reason == base::Verdict::Reason::other_history)) {
    require(roles_[replica.group().id].size() > 1 && !is_decidable_,
            "images: ",
            replica.id(),
            " stops although the rules can tell which side is right");
    contested_.insert(replica.group().id);
  }
  judged_.insert_or_assign(&replica, applied_history_of(replica));
}

void SimImages::note_roles(const SimReplica& replica) {
  const Membership& members = *replica.driver().membership();
  roles_[replica.group().id].insert({members.voters, members.learners});
}

void SimImages::on_started(const SimReplica& replica) {
  values_[&replica] = spare_list_of(replica);
}

void SimImages::on_applied(const SimReplica& replica, const driver::ApplyBatch& batch) {
  note_roles(replica);
  // Earlier commands may belong to other lists.
  const bool is_replay =
      batch.commands.empty() || batch.commands.front().id.index <= began_at_.at(replica.group().id);
  const auto known = is_replay ? values_.end() : values_.find(&replica);
  for (const Bytes& result : batch.results) {
    const auto answer = decode_session_answer(result);
    const auto value =
        decode_list_value(replica.group().has_sessions && answer ? answer->response : result);
    if (known == values_.end() || !value || value->length != known->second.length + 1) continue;
    predecessors_.emplace(value->hash, std::exchange(known->second, *value));
  }
  values_[&replica] = spare_list_of(replica);
}

void SimImages::on_restored(const SimReplica& replica) {
  const ListValue before = std::exchange(values_[&replica], spare_list_of(replica));
  if (drops_reports_) return;
  ListValue value = spare_list_of(replica);
  while (value.length > before.length) {
    const auto earlier = predecessors_.find(value.hash);
    if (earlier == predecessors_.end()) return;  // It is older than all images.
    value = earlier->second;
  }
  require(
      value == before, "images: a snapshot replaces commands that ", replica.id(), " has applied");
}

void SimImages::on_message(const SimHost& receiver, Envelope& envelope) const {
  const bool is_from_clone = clone_ != nullptr && clone_->is_up() &&
                             envelope.from == clone_->id() &&
                             clone_->traffic().is_connected(receiver.id());
  require(!is_from_clone, "images: ", receiver.id(), " listens to a clone");
  if (!drops_reports_) return;
  envelope.report = {};
  if (const SimReplica* replica = receiver.find(envelope.group)) check_proof(*replica, envelope);
}

void SimImages::check_proof(const SimReplica& leader, const Envelope& envelope) const {
  const auto* response = std::get_if<AppendResponse>(&envelope.message);
  if (response == nullptr) return;
  const NodeId member = hub::sender_of(envelope);
  const auto is_proof = [&leader, member, term = envelope.term, index = response->index] {
    return leader.leads() && leader.driver().term() == term &&
           leader.driver().membership()->contains(member) && leader.driver().status().last < index;
  };
  if (!is_proof()) return;
  world_.marks.hit("images: proof of a loss without reports");
  leader.host().process().post(milliseconds(100), [&leader, member, is_proof] {
    require(!is_proof() || leader.driver().reports().is_ignored(member),
            "images: ",
            leader.id(),
            " still trusts ",
            member,
            ", which has acknowledged more than the leader's log holds");
  });
}

std::map<NodeId, ListValue> SimImages::read_everywhere(SimGroup& group) {
  world_.run_for(seconds(3));
  // An answer may come when this function has returned.
  const auto seen = std::make_shared<std::map<NodeId, ListValue>>();
  for (SimReplica* each : group.serving())
    each->read([seen, each] { (*seen)[each->id()] = spare_list_of(*each); }, [](error_code) {});
  world_.run_for(seconds(2));
  world_.last_group = group.id;
  return *seen;
}

void SimImages::compare_those_that_serve(SimGroup& group) {
  const auto seen = read_everywhere(group);
  const auto is_judged = [&](const auto& each) { return each.first->group().id == group.id; };
  require_convergence(
      !seen.empty() || world_.is_cut_short() ||
          world_.marks.excuses(is_bystander_ahead(group),
                               "excuse: only a member that cannot lead is up to date") ||
          world_.marks.excuses(std::ranges::any_of(judged_, is_judged) && !has_free_quorum(group),
                               "excuse: nobody serves after a verdict"),
      "images: nobody serves, and no member says why",
      world_.describe());
  for (const auto& [member, value] : seen) {
    require(value == seen.begin()->second,
            "images: ",
            seen.begin()->first,
            " and ",
            member,
            " serve different histories",
            world_.describe());
  }
}

/// It asks every data member whose machine is switched on.
void SimImages::require_service(SimGroup& group, const char* otherwise) {
  std::vector<SimReplica*> silent = group.members();
  std::erase_if(silent, [](const SimReplica* each) {
    return each->is_witness() || each->host().faults.down > 0;
  });
  world_.await(seconds(40), otherwise, [&] {
    const auto seen = silent.empty() ? std::map<NodeId, ListValue>() : read_everywhere(group);
    std::erase_if(silent, [&](const SimReplica* each) { return seen.contains(each->id()); });
    return silent.empty();
  });
}

/// Nodes 1 and 3 commit an entry, and node 1 loses it. Unless node 3 is heard in time, node 1 then
/// elects node 2, whose disk is intact too.
bool SimImages::have_intact_members_forked(const SimGroup& group) const {
  std::vector<core::History> histories;
  for (const SimReplica* each : group.members()) {
    if (restored_.contains(&each->host())) continue;
    if (judged_.contains(each)) histories.push_back(judged_.at(each));
    if (each->is_up()) histories.push_back(applied_history_of(*each));
  }
  return std::ranges::any_of(histories, [&](const core::History& one) {
    return std::ranges::any_of(histories, [&](const core::History& other) {
      return core::find_difference(one, other).has_value();
    });
  });
}

void SimImages::choose_intact_side() {
  for (const GroupId id : contested_) {
    for (SimReplica* each : world_.group(id).members()) {
      SimHost& host = each->host();
      if (restored_.contains(&host) || std::exchange(host.faults.withdraws_verdicts, true))
        continue;
      static_cast<void>(take_image(host));
      --host.faults.down;
      world_.marks.hit("images: side chosen");
    }
  }
}

void SimImages::check_intact_quorums() {
  if (restored_.empty()) return;
  for (SimHost* host : hosts_) {
    if (restored_.contains(host)) static_cast<void>(take_image(*host));
  }
  choose_intact_side();
  for (auto& each : world_.groups) {
    SimGroup& group = each.second;
    // A witness may rightly refuse its vote when a data member is switched off.
    const auto is_intact = [&](NodeId id) {
      const SimReplica& member = *group.replicas.at(id);
      return !restored_.contains(&member.host()) && !member.is_witness();
    };
    // A learner may have been promoted since the checks were switched off.
    const auto counts_quorum = [&](const SimReplica* member) {
      return !member->is_up() || core::is_quorum(*member->driver().membership(), is_intact);
    };
    if (!core::is_quorum(group.membership(), is_intact) ||
        !std::ranges::all_of(group.members(), counts_quorum) ||
        world_.marks.excuses(have_intact_members_forked(group),
                             "excuse: a lost vote has split intact members"))
      continue;
    world_.last_group = group.id;
    for (const SimReplica* member : group.members())
      require(
          !is_intact(member->id()) || !judged_.contains(member) || contested_.contains(group.id),
          "images: ",
          member->id(),
          " has stopped, although it belongs to a quorum that has lost nothing",
          world_.describe());
    require_service(group, "a member does not serve with a quorum that has lost nothing");
    world_.marks.hit("images: intact quorum serves");
  }
}

}  // namespace raftkit::testing
