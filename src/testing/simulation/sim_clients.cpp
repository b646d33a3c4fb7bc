#include "testing/simulation/sim_clients.hpp"

#include <algorithm>
#include <utility>

#include "base/records.hpp"
#include "testing/check.hpp"
#include "testing/simulation/placement/sim_placement.hpp"
#include "testing/simulation/sim_outsider.hpp"

namespace raftkit::testing {

SimClients::SimClients(SimWorld& world, SimGroup& group)
    : world_(world), group_(group), options_(world.options) {
  group.clients = this;
  for (std::size_t client = 0; client < options_.clients && group.id != kHostListGroup; ++client)
    resting_.push_back(client);
  if (options_.operations_per_second)
    interval_ = SimTime(seconds(1)) * options_.clients * world.client_groups() /
                *options_.operations_per_second;
  if (group.has_sessions && !options_.placed)  // A placed host has the sessions itself.
    session_clients_ = options_.sessions ? options_.clients : (options_.clients + 1) / 2;

  const SimBackup* const origin = world.origin;
  if (origin == nullptr || group.id == kHostListGroup) return;
  last_position_ = origin->meta.last.index;
  for (std::size_t key = 0; key < history_.size(); ++key) {
    ListOperation& restore = history_[key].emplace_back();
    restore.returned = 0;
    restore.input.is_restore = true;
    restore.output = origin->lists[key];
  }
}

void SimClients::start() {
  is_stopped_ = false;
  watchers_.set_resting(false);
  for (const std::size_t client : std::exchange(resting_, {}))
    plan_next(client);
}

std::size_t SimClients::draw_padding() {
  return world_.random.below(static_cast<std::uint32_t>(world_.settings.max_padding_bytes) + 1);
}

void SimClients::plan_next(std::size_t client) {
  if (is_stopped_) return resting_.push_back(client);
  world_.clock.after(pause(client), [this, client] { begin(client); });
}

SimTime SimClients::pause(std::size_t client) {
  const SimTime longest =
      world_.settings.client_pause * (1 + 4 * static_cast<int>(group_.id.value));
  if (!interval_) return between(world_.random, longest / 20, longest);
  // From one beginning to the next: how long an answer takes must not change the rate.
  SimTime& due = due_[client];
  due += between(world_.random, *interval_ / 2, *interval_ * 3 / 2);
  due = std::max(due, world_.clock.now());
  return due - world_.clock.now();
}

void SimClients::begin(std::size_t client) {
  if (is_stopped_) return resting_.push_back(client);
  if (options_.placed && options_.typed.machine != nullptr && client % 2 == 1)
    return begin_outside(client);
  // As on a real host, a read with a function needs a replica.
  const bool reads_replica = options_.placed && options_.read && chance(world_.random, 40);
  if (options_.placed && !reads_replica) return begin_routed(client);
  const auto nodes = group_.serving();
  if (nodes.empty()) return plan_next(client);
  // Whoever leads in an old term, cut off, believes it too.
  auto leaders = nodes;
  std::erase_if(leaders, [](const SimReplica* each) { return !each->leads(); });
  const bool asks_leader =
      !leaders.empty() && chance(world_.random, world_.settings.leader_percent);
  SimReplica& node = *any_of(world_.random, asks_leader ? leaders : nodes);
  const std::uint64_t id = add_pending(client, node.host().id(), reads_replica || draws_read());
  Pending& pending = pending_.at(id);
  pending.term = node.driver().term();
  pending.asks_leader = node.leads();
  const bool reads = !pending.operation.input.number;
  if (!reads && has_session(client)) return attempt(id);
  give_up_later(id);
  if (reads) {
    read(id, node);
  } else {
    propose(id, node, id);
  }
}

bool SimClients::draws_read() {
  return (!options_.command || options_.read) && chance(world_.random, 40);
}

Bytes SimClients::make_command(std::uint64_t id) const {
  const std::size_t client = pending_.at(id).client;
  const auto found = last_answers_.find(client);
  return world_.make_command(
      {id,
       group_.id,
       client,
       found == last_answers_.end() ? std::nullopt : std::optional(found->second)});
}

std::uint64_t SimClients::add_pending(std::size_t client, NodeId node, bool reads) {
  const std::uint64_t id = world_.next_operation++;
  Pending& pending = pending_[id];
  pending.client = client;
  pending.node = node;
  pending.seen = last_position_;
  pending.operation.client = client;
  pending.operation.call = static_cast<std::uint64_t>(world_.clock.now().count());
  pending.operation.input.key = static_cast<std::uint8_t>(world_.random.below(kSpareList));
  if (!reads) pending.operation.input.number = id;
  return id;
}

void SimClients::give_up_later(std::uint64_t id) {
  const Pending& pending = pending_.at(id);
  world_.trace.note(pending.operation.input.number ? "append" : "read", pending.node, id);
  // A placed host answers by itself when SessionClientOptions::retry_for has passed.
  world_.clock.after(seconds(options_.placed ? 45 : 15), [this, id] {
    ++world_.client_alarms;
    if (!is_stopped_ && pending_.contains(id)) became_unknown(id);
  });
}

void SimClients::check_backup(placement::Placement& layer) {
  layer.fetch(
      {}, {group_.id}, [this, &layer, known = last_position_](NodeId asked, const auto& piece) {
        if (!piece) return;
        world_.marks.hit("placement: a state is fetched for a backup");
        require(piece->last.index >= known,
                "backups: a state as of index ",
                piece->last.index,
                " lacks the acknowledged index ",
                known);
        // The state fits into one piece, so this ends the stream.
        layer.fetch(asked, {group_.id, piece->stream}, [](NodeId, const auto&) {});
      });
}

void SimClients::begin_routed(std::size_t client) {
  const SimHost* host = world_.placement->any_host();
  if (host == nullptr) return plan_next(client);
  if (!options_.command && chance(world_.random, 2)) check_backup(host->placement());
  const std::uint64_t id = add_pending(client, host->id(), !options_.command && draws_read());
  give_up_later(id);
  const auto input = pending_.at(id).operation.input;
  const auto finish = [this, id, input](error_code code, Index index, const Bytes& result) {
    if (!pending_.contains(id)) return;
    if (code) return failed(id, code);
    if (options_.command) return succeeded(id, index, {}, result);
    const auto value = decode_list_value(result);
    require(value.has_value(), "results: a call is answered without its result");
    succeeded(id, index, *value);
    group_.checks.saw(input.key, index, *value);
  };
  placement::Placement& layer = host->placement();
  const SessionClientOptions options{world_.settings.session};
  if (input.number) {
    const auto done = [finish](error_code code, const ProposeResult& proposed) {
      finish(code, proposed.index, proposed.result);
    };
    const Bytes command =
        options_.command ? make_command(id) : ListCommand{input.key, id}.encode(draw_padding());
    const auto bundling =
        options_.typed.machine != nullptr ? runtime::Bundling::allowed : runtime::Bundling::never;
    return layer.calls().propose(group_.id, command, options, {done, layer.executor()}, bundling);
  }
  const auto done = [finish](const Result<Bytes>& encoded) {
    const auto answer = base::decode_record<ListAnswer>(encoded);
    if (!answer) return finish(answer.error().code(), {}, {});
    finish({}, answer->first, answer->second);
  };
  const Bytes query = Bytes::copy_of(std::string(1, static_cast<char>(input.key)));
  layer.calls().query(group_.id, query, options.retry_for, {done, layer.executor()});
}

void SimClients::begin_outside(std::size_t client) {
  if (outsider_ == nullptr) {
    outsider_ = std::make_shared<SimOutsider>(world_, group_.id);
    outsider_->remote().directory().connect(seconds(10), [](const auto&) {});
  }
  const std::uint64_t id = add_pending(client, NodeId{0}, draws_read());
  give_up_later(id);
  if (pending_.at(id).operation.input.number) {
    const auto done = [this, id](error_code code, const ProposeResult& proposed) {
      if (pending_.contains(id))
        code ? failed(id, code) : succeeded(id, proposed.index, {}, proposed.result);
    };
    return outsider_->remote().propose(group_.id, make_command(id), {done, outsider_->executor()});
  }
  const auto done = [this, id](const Result<Bytes>& answer) {
    if (!pending_.contains(id)) return;
    if (!answer) return failed(id, answer.error().code());
    const Pending& pending = pending_.at(id);
    judge_read({pending.client,
                id,
                {},
                Bytes::copy_of('a' + std::string(answer->view())),
                group_.id,
                SimTime(pending.operation.call),
                world_.now()},
               {});
    succeeded(id, pending.seen, {});
  };
  outsider_->remote().query(group_.id, options_.typed.question(id), {done, outsider_->executor()});
}

void SimClients::judge_read(const SimRead& read, NodeId node) const {
  if (const SimComplaint complaint = options_.check_read ? options_.check_read(read) : std::nullopt)
    require(false,
            "reads: read ",
            read.number,
            " on node ",
            node,
            " at index ",
            read.index,
            ": ",
            *complaint);
}

void SimClients::propose(std::uint64_t id, SimReplica& node, std::uint64_t number) {
  const ListCommand command{pending_.at(id).operation.input.key, number};
  const std::size_t padding = draw_padding();
  Bytes payload =
      options_.command ? make_command(number) : node.as_proposed(command.encode(padding));
  // As a session does, which would otherwise repeat the command.
  const milliseconds patience(options_.unequal && id % 2 == 0 ? 12'000 : 0);
  const auto done =
      [this, id, &node, end = world_.now() + patience * 3 / 4, last = node.driver().status().last](
          error_code code, const ProposeResult& proposed) {
        if (!pending_.contains(id)) return;
        const Pending& pending = pending_.at(id);
        const bool is_on_its_way = pending.asks_leader && node.leads() &&
                                   node.driver().takes_requests() && node.driver().is_sound() &&
                                   node.driver().term() == pending.term &&
                                   node.driver().status().commit <= last;
        world_.expect(code != Errc::commit_unknown || !is_on_its_way || world_.now() >= end,
                      "patience: ",
                      node.id(),
                      " gives up a command that is still on its way");
        if (code) return failed(id, code);
        if (options_.command) return succeeded(id, proposed.index, {}, proposed.result);
        const auto answer = decode_session_answer(proposed.result);
        const auto value =
            decode_list_value(group_.has_sessions && answer ? answer->response : proposed.result);
        require(value.has_value(), "results: a proposal is answered without its result");
        succeeded(id, proposed.index, *value);
      };
  node.propose(payload, done, patience);
}

void SimClients::read(std::uint64_t id, SimReplica& node) {
  node.read([this, id, &node] { look(id, node); },
            [this, id](error_code code) {
              if (code && pending_.contains(id)) failed(id, code);
            });
}

void SimClients::look(std::uint64_t id, SimReplica& node) {
  if (!pending_.contains(id)) return;
  world_.last_group = group_.id;
  const Index applied = node.applied();
  const Pending& pending = pending_.at(id);
  world_.marks.hit_if(node.driver().term() != pending.term,
                      "read answered across a change of leaders");
  world_.marks.hit_if(node.leads(), "read answered by a leader");
  world_.marks.hit_if(!node.leads(), "read answered by a follower");

  if (options_.read) {
    const SimRead read{pending.client,
                       id,
                       applied,
                       options_.read(node.state_machine(), id),
                       group_.id,
                       SimTime(pending.operation.call),
                       world_.now()};
    group_.replay.add(applied, {node.id(), id, std::string(read.result.view())});
    judge_read(read, node.id());
    return succeeded(id, applied, {});
  }
  const std::uint8_t key = pending.operation.input.key;
  const ListValue value = node.lists()->state().lists[key];
  succeeded(id, applied, value);
  group_.checks.saw(key, applied, value);
}

SimClients::Pending SimClients::take(std::uint64_t id) {
  world_.last_group = group_.id;
  Pending pending = std::move(pending_.at(id));
  pending_.erase(id);
  if (world_.placement != nullptr &&
      pending.node != NodeId{0})  // An outsider has a network of its own.
    world_.placement->judge().check_delay(group_, pending.node, SimTime(pending.operation.call));
  plan_next(pending.client);
  return pending;
}

void SimClients::succeeded(std::uint64_t id, Index position, const ListValue& value, Bytes result) {
  Pending pending = take(id);
  ListOperation& operation = pending.operation;
  operation.returned = static_cast<std::uint64_t>(world_.clock.now().count());
  operation.output = value;
  // Before it is judged: whoever looks for a mistake wants to see it.
  record(id, pending, HistoryOperation::Outcome::ok, position);
  // The log is the order in which everything happened; whatever ended before this began comes
  // before it there, too.
  require(position >= pending.seen,
          operation.input.number ? "linearizable writes: index " : "linearizable reads: index ",
          pending.seen,
          " was known before the request, whose answer is as of index ",
          position);
  last_position_ = std::max(last_position_, position);
  ++(operation.input.number ? counts_.appended : counts_.read);
  world_.marks.hit_if(operation.input.number && !pending.asks_leader,
                      "proposal forwarded and answered");
  world_.trace.note("done", pending.node, id, position.value);
  if (!options_.command) history_.at(operation.input.key).push_back(operation);
  tell(pending, SimAnswer::Outcome::applied, position, std::move(result));
}

void SimClients::tell(const Pending& pending,
                      SimAnswer::Outcome outcome,
                      Index index,
                      Bytes result) {
  const std::optional<std::uint64_t>& number = pending.operation.input.number;
  if (!options_.command || !number) return;
  const SimAnswer& answer = last_answers_[pending.client] = {pending.client,
                                                             *number,
                                                             outcome,
                                                             index,
                                                             std::move(result),
                                                             group_.id,
                                                             SimTime(pending.operation.call),
                                                             world_.now()};
  if (const SimComplaint complaint =
          options_.check_answer ? options_.check_answer(answer) : std::nullopt)
    fail("answers: command " + std::to_string(*number) + ": " + *complaint);
}

void SimClients::failed(std::uint64_t id, error_code code) {
  if (code == make_error_code(Errc::commit_unknown)) return became_unknown(id);
  Pending pending = take(id);
  pending.operation.returned = static_cast<std::uint64_t>(world_.clock.now().count());
  record(id, pending, HistoryOperation::Outcome::fail);
  ++counts_.refused;
  world_.marks.refused(!pending.operation.input.number, code);
  world_.trace.note("refused", pending.node, id, static_cast<std::uint64_t>(code.value()));
  if (pending.operation.input.number) group_.checks.refused(id);
  tell(pending, SimAnswer::Outcome::refused);
}

void SimClients::became_unknown(std::uint64_t id) {
  const Pending pending = take(id);
  record(id, pending, HistoryOperation::Outcome::unknown);
  ++counts_.unknown;
  world_.marks.hit_if(pending.operation.input.number.has_value(), "commit unknown to the client");
  world_.trace.note("unknown", pending.node, id);
  tell(pending, SimAnswer::Outcome::unknown);
  // A read that nobody saw the answer of does not matter.
  if (pending.operation.input.number && !options_.command)
    history_.at(pending.operation.input.key).push_back(pending.operation);
}

bool SimClients::waits_for(const Pending& pending, NodeId host) const {
  const bool asks_again = has_session(pending.client) && pending.operation.input.number;
  return pending.node == host && !asks_again;
}

void SimClients::require_answers_from(NodeId host) const {
  for (const auto& [id, pending] : pending_)
    require(!waits_for(pending, host),
            "callers: ",
            host,
            " has stopped without answering operation ",
            id);
}

void SimClients::node_crashed(NodeId node) {
  std::vector<std::uint64_t> lost;
  for (const auto& [id, pending] : pending_) {
    if (waits_for(pending, node)) lost.push_back(id);
  }
  for (const std::uint64_t id : lost)
    became_unknown(id);
}

void SimClients::record(std::uint64_t id,
                        const Pending& pending,
                        HistoryOperation::Outcome outcome,
                        std::optional<Index> position) const {
  const ListOperation& operation = pending.operation;
  HistoryOperation recorded;
  recorded.id = id;
  recorded.client = operation.client;
  recorded.node = pending.node;
  recorded.call = operation.call;
  recorded.returned = operation.returned;
  recorded.outcome = outcome;
  recorded.input = operation.input;
  recorded.index = position;
  if (position && !options_.command) recorded.output = operation.output;
  group_.history.add(recorded);
}

void SimClients::record_pending() const {
  for (const auto& [id, pending] : pending_)
    record(id, pending, HistoryOperation::Outcome::unknown);
}

bool SimClients::check_history() const {
  if (options_.command) return true;  // The model describes only the built-in lists.
  bool is_complete = true;
  for (std::size_t key = 0; key < history_.size(); ++key) {
    auto history = history_[key];
    for (const auto& [id, pending] : pending_) {  // of a run that was cut short
      if (pending.operation.input.key == key && pending.operation.input.number)
        history.push_back(pending.operation);
    }
    // What was never applied has no effect on anybody; the search would try it at every place.
    std::erase_if(history, [this](const ListOperation& operation) {
      return !operation.returned && !group_.checks.was_applied(*operation.input.number);
    });
    std::stable_sort(history.begin(), history.end(), [](const auto& left, const auto& right) {
      return left.call < right.call;
    });
    const auto result = check_linearizable<ListModel>(history, kMaxListSteps);
    require(result.verdict != Verdict::not_linearizable,
            "linearizability: the history of list ",
            key,
            " is not linearizable");
    is_complete = is_complete && result.verdict == Verdict::linearizable;
  }
  return is_complete;
}

}  // namespace raftkit::testing
