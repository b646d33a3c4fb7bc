#include "testing/hosts/group_clients.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::testing {

void GroupClients::start() {
  is_stopped_ = false;
  plan_next();
}

void GroupClients::plan_next() {
  constexpr std::size_t most_pending = 12;
  world_.clock.after(between(world_.random, SimTime(0), world_.settings.client_pause), [this] {
    if (is_stopped_) return;
    plan_next();
    const GroupId group = choose_group();
    const std::uint32_t burst = chance(world_.random, 10) ? 4 : 1;
    for (std::uint32_t i = 0; i < burst && pending_.size() < most_pending; ++i)
      begin(group, false);
  });
}

GroupId GroupClients::choose_group() {
  const auto groups = static_cast<std::uint32_t>(world_.groups.size());
  if (world_.clock.now() < seconds(2)) return GroupId{world_.random.below(groups)};
  // The last quarter of the groups is idle from now on, and the first ones are the busiest.
  return GroupId{world_.random.below(1 + world_.random.below(groups - (groups + 2) / 4))};
}

void GroupClients::probe(GroupId group) {
  const auto is_its = [group](const auto& each) { return each.second.group == group; };
  if (std::none_of(pending_.begin(), pending_.end(), is_its)) begin(group, true);
}

void GroupClients::begin(GroupId group, bool is_probe) {
  const std::vector<SimReplica*> replicas = fleet_.replicas(group);
  if (replicas.empty()) return;
  SimReplica& replica = *base::any_of(world_.random, replicas);
  const std::uint64_t id = add_pending(replica);
  Pending& pending = pending_.at(id);
  pending.is_probe = is_probe;
  const bool reads = !is_probe && chance(world_.random, 30);
  if (!reads) pending.operation.input.number = id;
  world_.note(reads ? "client reads" : "client appends", pending.host, group, id);
  reads ? read(id, replica) : append(id, replica);
}

void GroupClients::append_through(SimReplica& replica, std::function<void()> on_success) {
  const std::uint64_t id = add_pending(replica);
  Pending& pending = pending_.at(id);
  pending.operation.input.number = id;
  pending.on_success = std::move(on_success);
  world_.note("client appends", pending.host, pending.group, id);
  append(id, replica);
}

std::uint64_t GroupClients::add_pending(const SimReplica& replica) {
  const std::uint64_t id = next_id_++;
  Pending pending{replica.host().id(), replica.group(), histories_[replica.group()].seen};
  pending.operation.client = id;
  pending.operation.call = static_cast<std::uint64_t>(world_.clock.now().count());
  pending_.emplace(id, std::move(pending));
  return id;
}

void GroupClients::append(std::uint64_t id, SimReplica& replica) {
  const std::uint32_t padding = world_.random.below(world_.settings.max_padding_bytes + 1);
  const bool is_small = pending_.at(id).is_probe || world_.clock.now() < seconds(2);
  replica.request([this, id, command = ListCommand{0, id}.encode(is_small ? 0 : padding)](
                      driver::Driver& driver) {
    driver.propose(command, [this, id](error_code code, const driver::Proposed& proposed) {
      if (code) return failed(id, code);
      const auto value = decode_list_value(proposed.result);
      require(value.has_value(), "results: a proposal is answered without its result");
      succeeded(id, proposed.index, *value);
    });
  });
}

void GroupClients::read(std::uint64_t id, SimReplica& replica) {
  replica.request([this, id, &replica](driver::Driver& driver) {
    driver.read_index([this, id, &replica](error_code code, Index index) {
      if (code) return failed(id, code);
      const Index applied = replica.driver().applied_index();
      require(applied >= index, "reads: index ", index, " is not applied yet");
      world_.group(replica.group()).checks.saw(0, applied, replica.lists()[0]);
      succeeded(id, applied, replica.lists()[0]);
    });
  });
}

GroupClients::Pending GroupClients::take(std::uint64_t id) {
  const auto taken = pending_.extract(id);
  require(!taken.empty(), "callers: operation ", id, " is answered twice");
  world_.last_group = taken.mapped().group;
  return taken.mapped();
}

void GroupClients::succeeded(std::uint64_t id, Index position, const ListValue& value) {
  Pending pending = take(id);
  require(!world_.runs_witnesses(pending.host), "witness role: a witness serves a client");
  require(
      position >= pending.seen,
      pending.operation.input.number ? "linearizable writes: index " : "linearizable reads: index ",
      pending.seen,
      " was known before the request, whose answer is as of index ",
      position);
  pending.operation.returned = static_cast<std::uint64_t>(world_.clock.now().count());
  pending.operation.output = value;
  GroupHistory& history = histories_[pending.group];
  history.seen = std::max(history.seen, position);
  history.operations.push_back(pending.operation);
  if (pending.is_probe) probed_.insert(pending.group);
  ++world_.counts["operation succeeds"];
  world_.note("client is answered", pending.host, pending.group, id, position.value);
  if (pending.on_success) pending.on_success();
}

void GroupClients::failed(std::uint64_t id, error_code code) {
  const Pending pending = take(id);
  world_.note("client gets an error",
              pending.host,
              pending.group,
              id,
              static_cast<std::uint64_t>(code.value()));
  ++world_.counts[code == Errc::overloaded ? "operation is refused as overloaded"
                                           : "operation fails"];
  if (code == Errc::is_witness) ++world_.counts["witness refuses a client"];
  if (!pending.operation.input.number) return;
  if (code == Errc::commit_unknown)
    return histories_[pending.group].operations.push_back(pending.operation);
  world_.group(pending.group).checks.refused(id);
}

void GroupClients::on_ended(NodeId host, GroupId group) const {
  for (const auto& [id, pending] : pending_) {
    require(pending.host != host || pending.group != group,
            "callers: a replica has ended without answering operation ",
            id);
  }
}

void GroupClients::on_down(NodeId host) {
  std::vector<std::uint64_t> lost;
  for (const auto& [id, pending] : pending_) {
    if (pending.host == host) lost.push_back(id);
  }
  for (const std::uint64_t id : lost)
    failed(id, Errc::commit_unknown);
}

void GroupClients::check_histories() {
  for (auto& [group, history] : histories_) {
    const SimChecks& checks = world_.group(group).checks;
    // An append that was never applied has no effect, and the search would try it at every place.
    std::erase_if(history.operations, [&checks](const ListOperation& operation) {
      return !operation.returned && !checks.was_applied(*operation.input.number);
    });
    std::ranges::stable_sort(history.operations, {}, &ListOperation::call);
    const Verdict verdict =
        check_linearizable<ListModel>(history.operations, kMaxListSteps).verdict;
    require(verdict != Verdict::not_linearizable,
            "linearizability: the history is not linearizable");
    if (verdict == Verdict::gave_up) ++world_.counts["history is not searched to the end"];
  }
}

}  // namespace raftkit::testing
