#include "unit/witness/cores.hpp"

#include <stdexcept>
#include <utility>

#include "support/core_group.hpp"

namespace raftkit::test::witness {

namespace {

RawNode created_node(const RaftOptions& options, InitialState initial) {
  auto node = RawNode::create(options, std::move(initial));
  if (!node) throw std::runtime_error(node.error().message());
  return *std::move(node);
}

}  // namespace

// --- members

Cores::Cores(Shape shape, Tune tune) : founders_(shape.founders()), tune_(std::move(tune)) {
  for (std::uint64_t id = 1; id <= shape.size(); ++id)
    start(id, id > shape.data ? As::witness : As::data_member);
  core(1).node.campaign();
  tick(2);
  if (!leads(1) || status(shape.size()).commit != status(1).last)
    throw std::runtime_error("the new group does not commit its first entry");
  sent.clear();
}

void Cores::start(std::uint64_t id, As role) {
  RaftOptions options{.id = NodeId{id}};
  options.election_timeout_ticks = kTimeout;
  options.pre_vote = options.check_quorum = true;
  options.is_witness = role == As::witness;
  if (tune_) tune_(options);
  const InitialState initial = bootstrapped(founders_);
  cores_.insert_or_assign(id, Core{options, created_node(options, initial), initial.hard_state});
}

void Cores::restart(std::uint64_t id) {
  Core& old = core(id);
  InitialState initial = bootstrapped(founders_);
  initial.hard_state = old.hard_state;
  for (const auto& [index, entry] : old.disk)
    initial.entries.push_back(entry);
  old = Core{old.options, created_node(old.options, initial), old.hard_state, old.disk};
}

void Cores::lose(const Ids& ids) {
  for (const std::uint64_t id : ids)
    core(id).is_lost = true;
}

void Cores::disconnect(const Ids& ids) {
  lose(ids);
  for (const std::uint64_t id : ids)
    core(1).node.report_disconnected(NodeId{id});
  settle();
}

void Cores::hang(const Ids& ids) {
  for (const std::uint64_t id : ids)
    core(id).is_hung = true;
}

void Cores::mend(const Ids& ids) {
  for (const std::uint64_t id : ids)
    core(id).is_lost = core(id).is_hung = false;
  settle();
}

// --- effects

bool Cores::take_ready(Core& core) {
  RawNode& node = core.node;
  if (!node.violation().empty()) throw std::runtime_error(node.violation());
  if (!node.has_ready()) return false;
  Ready ready;
  node.take_ready(ready);
  network_.insert(network_.end(), ready.send_now.begin(), ready.send_now.end());
  if (ready.persist) core.writes.push_back(*std::move(ready.persist));
  for (const Entry& entry : ready.apply) {
    if (entry.type != EntryType::normal) node.membership_applied(entry);
    core.applied.push_back(entry);
  }
  if (!ready.apply.empty()) node.applied(ready.apply.back().id.index);
  core.reads.insert(core.reads.end(), ready.reads.begin(), ready.reads.end());
  for (const FetchRequest& request : ready.fetch)
    fetch(core, request);
  core.wants_snapshot = core.wants_snapshot || ready.snapshot_wanted;
  return true;
}

bool Cores::write(Core& core) {
  if (core.writes.empty() || (core.is_hung && !core.writes.front().append.empty())) return false;
  const PersistBatch& batch = core.writes.front();
  if (batch.hard_state) core.hard_state = *batch.hard_state;
  if (batch.snapshot) core.disk.clear();
  if (batch.truncate_from)
    core.disk.erase(core.disk.lower_bound(*batch.truncate_from), core.disk.end());
  for (const Entry& entry : batch.append)
    core.disk.insert_or_assign(entry.id.index, entry);
  network_.insert(network_.end(), batch.send_after.begin(), batch.send_after.end());
  core.node.persisted(batch.id);
  core.writes.pop_front();
  return true;
}

void Cores::fetch(Core& core, const FetchRequest& request) {
  core.fetches.push_back(request);
  std::vector<Entry> entries;
  for (Index index = request.first; index <= request.last && core.disk.contains(index); ++index)
    entries.push_back(core.disk.at(index));
  core.node.fetched(request.id, std::move(entries));
}

void Cores::deliver(Envelope envelope) {
  const bool is_own = envelope.from == envelope.to;
  if (!is_own) sent.push_back(envelope);
  const auto receiver = cores_.find(envelope.to.value);
  if (receiver == cores_.end() || receiver->second.is_lost || (!is_own && loses(envelope))) return;
  if (auto taken = receiver->second.node.step(std::move(envelope)); !taken)
    receiver->second.failure = taken.error();
}

// --- time

void Cores::settle() {
  for (int round = 0; round < 10'000; ++round) {
    bool is_busy = false;
    for (auto& [id, each] : cores_) {
      while (!each.is_lost && (take_ready(each) || write(each)))
        is_busy = true;
    }
    if (!is_busy && network_.empty()) return;
    for (Envelope& envelope : std::exchange(network_, {}))
      deliver(std::move(envelope));
  }
  throw std::runtime_error("the cores stay busy although no time passes");
}

void Cores::tick(int count) {
  for (settle(); count > 0; --count) {
    for (auto& [id, each] : cores_) {
      if (!each.is_lost) each.node.tick();
    }
    settle();
  }
}

void Cores::tick_only(std::uint64_t id, int count) {
  for (; count > 0; --count) {
    core(id).node.tick();
    settle();
  }
}

bool Cores::within(int most, const std::function<bool()>& condition) {
  for (settle(); most > 0 && !condition(); --most)
    tick();
  return condition();
}

// --- requests and queries

Index Cores::propose(const std::string& command, std::uint64_t leader) {
  const auto outcome = core(leader).node.propose({{EntryType::normal, Bytes::copy_of(command)}});
  if (!outcome) throw std::runtime_error(outcome.error().message());
  settle();
  return outcome->first.value().index;
}

error_code Cores::change(MemberOperation operation, std::uint64_t id) {
  const auto outcome = core(1).node.propose_membership_change({.steps = {step(operation, id)}});
  settle();
  return code_of(outcome);
}

std::uint64_t Cores::leader() const {
  for (const auto& [id, each] : cores_) {
    if (!each.is_lost && leads(id)) return id;
  }
  return 0;
}

std::size_t Cores::stored(std::uint64_t id, EntryType type) const {
  std::size_t count = 0;
  for (const auto& [index, entry] : cores_.at(id).disk)
    count += entry.type == type ? 1U : 0U;
  return count;
}

std::vector<Entry> Cores::entries_sent_to(std::uint64_t id) const {
  std::vector<Entry> entries;
  for (const AppendRequest& append : messages<AppendRequest>(0, id))
    entries.insert(entries.end(), append.entries.begin(), append.entries.end());
  return entries;
}

}  // namespace raftkit::test::witness
