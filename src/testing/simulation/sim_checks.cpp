#include "testing/simulation/sim_checks.hpp"

#include <algorithm>

#include "raftkit/detail/text.hpp"

#include "base/verdict.hpp"
#include "driver/peers/era.hpp"
#include "driver/repair/digest_notes.hpp"
#include "driver/repair/log_repair.hpp"
#include "testing/check.hpp"

namespace raftkit::testing {

namespace {

/// The checks keep the entries that a log has lost.
bool is_refill(const PersistBatch& batch) {
  return batch.id == driver::kLogRepair && !batch.snapshot;
}

bool is_pre_vote(const Message& message) {
  const auto* request = std::get_if<VoteRequest>(&message);
  const auto* response = std::get_if<VoteResponse>(&message);
  return (request != nullptr && request->kind == VoteKind::pre_vote) ||
         (response != nullptr && response->kind == VoteKind::pre_vote);
}

}  // namespace

std::string quote(const Bytes& bytes) {
  constexpr std::size_t kMost = 80;
  std::string text = "\"";
  for (const char byte : bytes.view().substr(0, kMost)) {
    const auto code = static_cast<unsigned char>(byte);
    if (code >= 0x20 && code < 0x7F && byte != '"' && byte != '\\') {
      text += byte;
    } else {
      text += format_text("\\x{:02x}", code);
    }
  }
  return text + (bytes.size() > kMost ? "\"..." : "\"");
}

void SimChecks::start_from_backup(const Lists& lists) {
  oracle_.allow_earlier_start({driver::kBootstrap, bootstrap_.membership});
  for (std::size_t key = 0; key < lists.size(); ++key)
    versions_.at(key).push_back({bootstrap_.last.index, lists[key]});
}

Lists SimChecks::lists_at(Index index) const {
  Lists lists;
  for (std::size_t key = 0; key < lists.size(); ++key)
    lists[key] = value_at(static_cast<std::uint8_t>(key), index);
  return lists;
}

void SimChecks::added(NodeId node, const SnapshotMeta& beginning) {
  nodes_.emplace(node, Node(beginning));
}

void SimChecks::let_in(NodeId node, const Introduction& peer) {
  if (is_off_) return;
  const auto known = known_store(node, peer.node);
  require(!known || *known == peer.store,
          "identity: ",
          node,
          " accepts ",
          peer.node,
          " with a data directory that differs from the one it knows");
  if (!known) let_in_.insert({node, peer.node, peer.store});
}

std::optional<StoreId> SimChecks::known_store(NodeId node, NodeId member) const {
  return oracle_.store_at(nodes_.at(node).applied, member);
}

bool SimChecks::remembers_store(NodeId node, NodeId member) const {
  const LogImage& log = nodes_.at(node).durable;
  return oracle_.store_at(std::max(log.hard.commit, log.base().index), member).has_value();
}

bool SimChecks::remembers_newest_members(NodeId node) const {
  const LogImage& log = nodes_.at(node).durable;
  return *oracle_.members_at(std::max(log.hard.commit, log.base().index)) ==
         *oracle_.newest_members();
}

bool SimChecks::has_pending_change() const {
  for (const auto& [id, node] : nodes_) {
    const LogImage& log = node.written;
    for (Index index = std::max(oracle_.last_chosen(), log.base().index) + 1; index <= log.last();
         ++index) {
      // An entry cannot follow a committed one of a later term.
      if (log.at(index).type == EntryType::membership &&
          log.at(index).id.term >= oracle_.meta_at(oracle_.last_chosen()).last.term)
        return true;
    }
  }
  return false;
}

void SimChecks::started(NodeId id, const driver::Recovered& recovered) {
  if (is_off_) return;
  Node& node = at(id);
  node.written = node.durable;
  ++node.life;
  node.leads = Term{0};
  const HardState& hard = recovered.initial.hard_state;
  // The founder of a restored group begins in a later term than its seed's.
  if (node.life == 1 && node.durable.base() > driver::kBootstrap &&
      hard.term > node.durable.hard.term)
    node.durable.hard.term = node.written.hard.term = hard.term;
  require(hard.term == node.durable.hard.term && hard.voted_for == node.durable.hard.voted_for,
          "durability: node ",
          id,
          " restarts in term ",
          hard.term,
          " with a term or vote that differs from the one it made durable in term ",
          node.durable.hard.term);
  node.lacks_entries = recovered.lost.has_value();
  if (node.lacks_entries) {
    node.members = {recovered.initial.membership};
    node.applied = node.commit = recovered.initial.applied;
    return;
  }
  const Index last = recovered.initial.entries.empty() ? recovered.initial.base.index
                                                       : recovered.initial.entries.back().id.index;
  require(last == node.durable.last(),
          "durability: node ",
          id,
          " restarts with a log up to ",
          last,
          " instead of ",
          node.durable.last());
  require(hard.commit >= node.durable.hard.commit,
          "durability: node ",
          id,
          " restarts with commit index ",
          hard.commit,
          ", and ",
          node.durable.hard.commit,
          " was durable");
  const bool is_misinformed =
      node.other_founders != nullptr && recovered.initial.applied <= driver::kBootstrap.index;
  require(is_misinformed ||
              *recovered.initial.membership == *oracle_.members_at(recovered.initial.applied),
          "membership: node ",
          id,
          " restarts with a membership that differs from the one at its applied index ",
          recovered.initial.applied);
  node.applied = recovered.initial.applied;
  node.commit = std::max(hard.commit, node.applied);
  node.members = {recovered.initial.membership};
}

HistoryHash SimChecks::installed(const PersistBatch& batch) const {
  if (!batch.snapshot) return 0;
  require(batch.snapshot->last.index <= oracle_.last_chosen(),
          "state machine safety: ",
          batch.snapshot->last,
          " is installed, but no node committed it");
  return oracle_.state_at(batch.snapshot->last.index);
}

PersistBatch SimChecks::filled(NodeId witness, PersistBatch batch) const {
  for (Entry& entry : batch.append) {
    const auto whole = whole_entries_.find(entry.id);
    require(whole != whole_entries_.end(),
            "witness ahead: ",
            witness,
            " stores ",
            entry.id,
            ", which is not durable on any data member");
    if (entry.type == EntryType::hollow && whole->second.type == EntryType::normal)
      entry = whole->second;
  }
  return batch;
}

void SimChecks::wrote(NodeId id,
                      const PersistBatch& batch,
                      const SoftState& state,
                      const MembershipPtr& members) {
  if (is_off_) return;
  Node& node = at(id);
  if (node.lacks_entries) check_log_repair(id, node, batch);
  if (is_refill(batch)) return;
  require(!batch.truncate_from || state.role != Role::leader,
          "leader append-only: ",
          id,
          " removes entries of its own log");
  if (batch.hard_state && batch.hard_state->term != node.leads) node.leads = Term{0};
  if (node.is_witness) {
    node.written.apply(filled(id, batch), installed(batch));
  } else {
    node.written.apply(batch, installed(batch));
  }
  if (!batch.append.empty()) oracle_.log_grew(node.written, batch.append.front().id.index);
  if (state.role == Role::leader) check_changes(id, node, batch);
  members_changed(id, members);
  if (batch.hard_state) commit(id, node, *batch.hard_state, state);
}

void SimChecks::check_log_repair(NodeId id, const Node& node, const PersistBatch& batch) const {
  const LogImage& log = node.written;
  require(
      batch.id == driver::kLogRepair, "log repair: ", id, " writes to a log that lacks entries");
  if (batch.snapshot) {
    const HardState hard = batch.hard_state.value();
    require(batch.snapshot->last > log.id_at(log.last()), "log repair: ", id, " shortens its log");
    return require(hard.term > log.hard.term ||
                       (hard.term == log.hard.term && hard.voted_for == log.hard.voted_for),
                   "log repair: ",
                   id,
                   " forgets its vote");
  }
  require(
      batch.append.back().id.index == log.last(), "log repair: ", id, " moves the end of its log");
  for (const Entry& entry : node.is_witness ? filled(id, batch).append : batch.append)
    require(entry.id.index <= log.base().index || entry == log.at(entry.id.index),
            "log repair: ",
            id,
            " changes ",
            entry.id);
}

void SimChecks::check_changes(NodeId id, const Node& node, const PersistBatch& batch) const {
  for (const Entry& entry : batch.append) {
    if (entry.type != EntryType::membership || entry.id.term != node.written.hard.term) continue;
    for (Index index = std::max(node.applied, node.written.base().index) + 1;
         index < entry.id.index;
         ++index) {
      require(node.written.at(index).type != EntryType::membership,
              "membership: ",
              id,
              " appends the change ",
              entry.id,
              " and has not applied the one at ",
              index);
    }
  }
}

void SimChecks::commit(NodeId id, Node& node, const HardState& hard, const SoftState& state) {
  require(hard.commit >= node.commit, "commit: ", id, " goes back to ", hard.commit);
  if (hard.commit == node.commit) return;
  if (state.role == Role::leader) {
    // What was committed before it may have learned as a candidate, a moment ago.
    const EntryId id_there = node.written.id_at(hard.commit);
    require(id_there.term == hard.term || hard.commit <= oracle_.last_chosen(),
            "commit rule: the leader of term ",
            hard.term,
            " commits ",
            id_there,
            ", an entry of an earlier term, by counting replicas");
    std::map<NodeId, const LogImage*> durable;
    for (const auto& [other, its] : nodes_)
      durable[other] = &its.durable;
    oracle_.leader_committed(hard.commit, node.written, durable, node.members);
  }
  for (Index index = node.commit + 1; index <= hard.commit; ++index)
    oracle_.committed(index, hard.term, node.written);
  node.commit = hard.commit;
  node.members = {node.members.back()};
}

void SimChecks::members_changed(NodeId node, const MembershipPtr& members) {
  if (is_off_) return;
  auto& known = at(node).members;
  if (known.back() == members) return;
  const MembershipPtr& told = at(node).other_founders;
  if (told != nullptr && told->members == members->members) return;
  require(oracle_.was_chosen(*members),
          "membership: ",
          node,
          " uses a membership that was never in effect");
  known.push_back(members);
}

void SimChecks::became_durable(NodeId node, const PersistBatch& batch) {
  if (is_off_ || is_refill(batch)) return;
  if (at(node).is_witness) {
    at(node).durable.apply(filled(node, batch), installed(batch));
  } else {
    at(node).durable.apply(batch, installed(batch));
    for (const Entry& entry : batch.append) {
      if (expects_witnesses_) whole_entries_.emplace(entry.id, entry);
    }
  }
  const auto& hard = batch.hard_state;
  if (hard && hard->voted_for && hard->voted_for < base::kUnknownVote)
    oracle_.voted(node, hard->term, *hard->voted_for);
}

void SimChecks::compacted(NodeId id, const SnapshotMeta& snapshot, Index keep_from) {
  if (is_off_) return;
  Node& node = at(id);
  require(snapshot.last.index <= (node.lacks_entries ? oracle_.last_chosen() : node.applied),
          "compaction: ",
          id,
          " has not applied ",
          snapshot.last,
          ", but compacts its log up to that entry");
  require(*snapshot.membership == *oracle_.members_at(snapshot.last.index),
          "snapshots: the membership stored with the log's snapshot at ",
          snapshot.last,
          " does not match the committed entries");
  node.durable.snapshot = snapshot;
  node.durable.compact(keep_from - 1);
  node.written.compact(keep_from - 1);
}

void SimChecks::sent(NodeId id, const Envelope& envelope) {
  if (is_off_) return;
  const Node& node = at(id);
  const HardState& hard = node.durable.hard;
  require(!node.lacks_entries || envelope.term <= driver::kBootstrap.term,
          "log repair: ",
          id,
          " takes part although it lacks entries");
  require(envelope.term <= hard.term || is_pre_vote(envelope.message),
          "persist before send: ",
          id,
          " sends a message in term ",
          envelope.term,
          ", which is not durable: ",
          std::string(message_name(envelope.message)));
  const auto* vote = std::get_if<VoteResponse>(&envelope.message);
  if (vote != nullptr && vote->granted && vote->kind != VoteKind::pre_vote) {
    require(
        hard.term > envelope.term || (hard.term == envelope.term && hard.voted_for == envelope.to),
        "persist before send: ",
        id,
        " grants a vote in term ",
        envelope.term,
        " that is not durable");
    oracle_.voted(id, envelope.term, envelope.to);
  }
  check_acknowledgement(id, node, envelope);
}

void SimChecks::acknowledged_change(NodeId id, Index index) {
  if (is_off_) return;
  const Index durable = at(id).durable.hard.commit;
  require(durable >= index,
          "durable membership: ",
          id,
          " acknowledges the change at ",
          index,
          ", and its durable commit index is ",
          durable);
}

void SimChecks::check_acknowledgement(NodeId id, const Node& node, const Envelope& envelope) const {
  const auto* append = std::get_if<AppendResponse>(&envelope.message);
  // In a later term the entries may have been replaced before they were written.
  if (append == nullptr || append->rejection || envelope.term != node.durable.hard.term) return;
  require(append->index <= node.durable.last(),
          "persist before send: ",
          id,
          " acknowledges ",
          append->index,
          ", and only ",
          node.durable.last(),
          " is durable");
  const auto leader = nodes_.find(envelope.to);
  if (leader == nodes_.end() || leader->second.leads != envelope.term ||
      append->index < node.durable.base().index)
    return;
  require(leader->second.written.covers(node.durable.id_at(append->index)),
          "acknowledgement: ",
          id,
          " acknowledges ",
          node.durable.id_at(append->index),
          " to a leader that has a different entry at that index");
}

void SimChecks::leads(NodeId id, Term term) {
  if (is_off_) return;
  Node& node = at(id);
  if (node.leads != term) oracle_.elected(id, term, node.members);
  node.leads = term;
  oracle_.leads(id, node.life, term, node.written);
}

void SimChecks::applied(NodeId id, const driver::ApplyBatch& batch) {
  if (is_off_) return;
  Node& node = at(id);
  require(node.durable.covers(batch.last),
          "apply: ",
          id,
          " applies ",
          batch.last,
          " before it is durable here");
  require(batch.last.index <= oracle_.last_chosen(),
          "apply: ",
          batch.last,
          " is applied, but no node committed it");
  // Behind the base only after a snapshot was written, while older entries still were in the queue.
  const Index base = node.durable.base().index;
  auto next = batch.commands.begin();
  for (Index index = node.applied + 1; index <= batch.last.index; ++index) {
    if (index <= base) {
      while (next != batch.commands.end() && next->id.index <= index)
        ++next;
      continue;
    }
    const Entry& entry = node.durable.at(index);
    oracle_.applied(entry, oracle_.state_at(index - 1));
    const auto note = driver::DigestNote::of(entry);
    require(
        !note || !note->is_of_results, "results: a false alarm has led to the entry ", entry.id);
    if (node.is_witness || entry.type != EntryType::normal || entry.payload.empty()) continue;
    require(next != batch.commands.end() && next->id == entry.id && next->payload == entry.payload,
            "apply: ",
            id,
            " does not pass to its state machine the command at ",
            entry.id);
    ++next;
  }
  require(next == batch.commands.end(),
          "apply: ",
          id,
          " passes a command to its state machine twice or out of order");
  answered(id, batch);
  node.applied = std::max(node.applied, batch.last.index);
}

void SimChecks::answered(NodeId id, const driver::ApplyBatch& batch) {
  if (is_off_) return;
  for (std::size_t i = 0; i < batch.commands.size(); ++i)
    check_result(id, batch.commands[i], batch.results[i]);
}

void SimChecks::check_result(NodeId node, const Command& command, const Bytes& result) {
  const Index index = command.id.index;
  const auto [known, is_first] = results_.emplace(index, std::pair(node, result));
  const auto& [first_node, first_result] = known->second;
  if (first_result != result && !command.has_local_result) {
    require(false,
            "determinism: the command ",
            quote(command.payload),
            " at index ",
            index,
            " gives ",
            quote(first_result),
            " on node ",
            first_node,
            ", but ",
            quote(result),
            " on node ",
            node);
  }
  if (!is_first) return;
  if (keeps_commands_) commands_.push_back(command);
  if (workload_ == Workload::lists) check_list(index, command.payload, result);
  if (workload_ == Workload::lists_in_sessions || workload_ == Workload::embedders_in_sessions)
    check_request(index, command.payload, result);
}

void SimChecks::check_request(Index index, const Bytes& payload, const Bytes& result) {
  const auto request = decode_session_request(payload);
  const auto answer = decode_session_answer(result);
  require(request && answer, "sessions: the request or the answer cannot be decoded at ", index);
  if (const auto* plain = std::get_if<PlainCommand>(&request->request)) {
    require(answer->status == SessionStatus::applied && answer->index == index,
            "sessions: the plain command at ",
            index,
            " is not applied");
    check_list(index, plain->command, answer->response);
  }
  if (const auto* command = std::get_if<SessionCommand>(&request->request))
    check_in_session(index, *command, *answer);
}

void SimChecks::check_in_session(Index index,
                                 const SessionCommand& command,
                                 const SessionAnswer& answer) {
  // Whatever else it says, it did nothing: the lists will show.
  if (answer.status != SessionStatus::applied) return;
  const auto [known, is_first] =
      answers_.emplace(std::pair(command.session, command.sequence), answer);
  require(is_first == (answer.index == index),
          "sessions: command ",
          command.sequence,
          " of session ",
          command.session.value,
          " at ",
          index,
          is_first ? " is answered as a duplicate, but was never applied"
                   : " is applied a second time");
  require(known->second == answer,
          "sessions: command ",
          command.sequence,
          " of session ",
          command.session.value,
          " is answered differently at ",
          index);
  if (is_first) check_list(index, command.command, answer.response);
}

void SimChecks::check_list(Index index, const Bytes& payload, const Bytes& result) {
  if (workload_ == Workload::embedders_in_sessions) return;
  const auto list = ListCommand::decode(payload);
  require(list.has_value(), "apply: the command at ", index, " was never proposed");
  const auto [place, is_new] = numbers_.emplace(list->number, index);
  require(is_new, "exactly once: one proposal was applied at ", place->second, " and at ", index);
  require(!refused_.contains(list->number),
          "truthfulness: the proposal at ",
          index,
          " was applied, although it was definitely refused");
  auto& versions = versions_.at(list->key);
  ListValue value = versions.empty() ? ListValue() : versions.back().value;
  value.append(list->number);
  versions.push_back({index, value});
  require(decode_list_value(result) == value,
          "state machine: the answer at ",
          index,
          " does not match the result of the committed commands");
}

void SimChecks::restored(NodeId id, const SnapshotMeta& snapshot) {
  if (is_off_) return;
  Node& node = at(id);
  if (snapshot.last.index < node.applied) return;
  node.applied = snapshot.last.index;
  // The empty state has the founders that the node was told.
  if (node.other_founders != nullptr && snapshot.last == driver::kBootstrap) return;
  require(*snapshot.membership == *oracle_.members_at(node.applied),
          "snapshots: the membership of the snapshot at ",
          snapshot.last,
          " does not match the committed entries");
}

void SimChecks::forced(NodeId node) {
  const LogImage& log = at(node).durable;
  for (Index index = oracle_.last_chosen() + 1; index <= log.hard.commit; ++index)
    oracle_.committed(index, log.hard.term, log);
}

ListValue SimChecks::value_at(std::uint8_t key, Index index) const {
  const auto& versions = versions_.at(key);
  const auto after = std::upper_bound(
      versions.begin(), versions.end(), index, [](Index wanted, const Version& version) {
        return wanted < version.index;
      });
  return after == versions.begin() ? ListValue() : std::prev(after)->value;
}

void SimChecks::holds(NodeId node, Index index, const Lists& lists) const {
  if (is_off_) return;
  for (std::size_t key = 0; key < lists.size(); ++key) {
    require(lists[key] == value_at(static_cast<std::uint8_t>(key), index),
            "snapshots: the state of ",
            node,
            " after ",
            index,
            " does not match the result of the committed commands");
  }
}

void SimChecks::refused(std::uint64_t number) {
  require(!numbers_.contains(number),
          "truthfulness: a proposal is reported as refused, although it was applied");
  refused_.insert(number);
}

void SimChecks::dismissed(NodeId node) const {
  require(!oracle_.newest_members()->contains(node),
          "membership: ",
          node,
          " believes that it was removed, but is still a member");
}

void SimChecks::saw(std::uint8_t key, Index index, const ListValue& value) const {
  require(value == value_at(key, index),
          "reads: the value read after ",
          index,
          " does not match the result of the committed commands");
}

}  // namespace raftkit::testing
