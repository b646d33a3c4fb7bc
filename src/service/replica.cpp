// The calls of Replica.
#include <stdexcept>

#include "base/beside_commands.hpp"
#include "runtime/group.hpp"
#include "service/service_calls.hpp"

namespace raftkit {

namespace {

using detail::Answer;
using serving::Answering;
using serving::HeldNode;
using serving::RunningService;

/// Calls `start` with the node and a completion token.
template <class T, class Start>
void on_node(RunningService& service,
             GroupId group,
             Answer<T> answer,
             const CallLimits& limits,
             const Start& start) {
  const HeldNode held = hold(service, group);
  Answering<T> handler{&service, held, std::move(answer)};
  if (held.node == nullptr) return handler(Result<T>(not_running(service, group)));
  start(held.node, with_limits(limits, std::move(handler)));
}

Result<void> tell_node(RunningService& service,
                       GroupId group,
                       const std::function<void(Node&)>& call) {
  const HeldNode held = hold(service, group);
  if (held.node == nullptr) return not_running(service, group);
  call(*held.node);
  return {};
}

/// Returns the function for a read of Node, which itself reports only the code of an exception.
template <class Look>
auto keeping_message(Answer<void>& answer, Node& node, Look look) {
  StateMachine& machine = runtime::Group::of(node).state_machine();
  const auto thrown = std::make_shared<std::string>();
  answer.give = [thrown, give = std::move(answer.give)](const Result<void>& outcome) mutable {
    give(outcome || thrown->empty() ? outcome : Error(outcome.error().code(), *thrown));
  };
  return [thrown, &machine, look = std::move(look)](const ReadPosition& position = {}) {
    try {
      look(machine.present_object(), position);
    } catch (const std::exception& failure) {
      *thrown = std::string("the read has thrown: ") + failure.what();
      throw;
    }
    return true;
  };
}

/// A source that keeps its state machine alive.
class HeldSource final : public SnapshotSource {
 public:
  HeldSource(HeldNode held, std::unique_ptr<SnapshotSource> inner)
      : held_(std::move(held)), inner_(std::move(inner)) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return inner_->meta(); }
  [[nodiscard]] std::uint64_t state_bytes() const override { return inner_->state_bytes(); }
  Result<std::size_t> read(std::span<std::byte> buffer) override { return inner_->read(buffer); }

 private:
  HeldNode held_;
  std::unique_ptr<SnapshotSource> inner_;
};

}  // namespace

void Replica::start_read(Answer<void> answer,
                         const CallLimits& limits,
                         PositionedReader look) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    token.target.stopwatch = serving::Stopwatch(HistogramMetric::read_done);
    auto read = keeping_message(token.target.answer, *node, std::move(look));
    node->async_read(std::move(read), std::move(token));
  });
}

void Replica::start_read_local(Answer<void> answer,
                               const CallLimits& limits,
                               PositionedReader look) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    token.target.stopwatch = serving::Stopwatch(HistogramMetric::read_done);
    auto read = keeping_message(token.target.answer, *node, std::move(look));
    node->async_read_local(std::move(read), std::move(token));
  });
}

Result<void> Replica::read_here(const CallLimits& limits, const Reader& look) const {
  const HeldNode held = hold(*service_, group_);
  if (held.node == nullptr) return not_running(*service_, group_);
  if (&held.node->state_machine() == &witness_state_machine()) return Errc::is_witness;
  auto caught_up = detail::answer_to<void>(callee(), detail::Wait{}, [&](Answer<void> answer) {
    held.node->async_read_index(
        with_limits(limits,
                    Answering<void>{service_.get(),
                                    held,
                                    std::move(answer),
                                    serving::Stopwatch(HistogramMetric::read_done)}));
  });
  if (!caught_up) return caught_up;
  try {
    const StateMachine& machine = held.node->state_machine();
    const auto pinned = base::pin_for_parallel_read(machine);
    look(machine);
  } catch (const StateDamaged& found) {
    held.node->repair_damage(found.what());
    return Error(Errc::damaged, found.what());
  }
  return {};
}

void Replica::start_add_learner(Answer<NodeId> answer,
                                const CallLimits& limits,
                                const std::string& peer_urls) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_add_learner(peer_urls, std::move(token));
  });
}

void Replica::start_promote(Answer<void> answer, const CallLimits& limits, NodeId learner) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_promote(learner, std::move(token));
  });
}

void Replica::start_remove(Answer<void> answer, const CallLimits& limits, NodeId member) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_remove(member, std::move(token));
  });
}

void Replica::start_change(Answer<MembershipPtr> answer,
                           const CallLimits& limits,
                           const MembershipChange& change) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_change_membership(change, std::move(token));
  });
}

void Replica::start_move(Answer<void> answer,
                         const CallLimits& limits,
                         NodeId from,
                         const Member& to) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_move_replica(from, to, std::move(token));
  });
}

void Replica::start_snapshot(Answer<Index> answer, const CallLimits& limits) const {
  on_node(*service_, group_, std::move(answer), limits, [](const auto& node, auto token) {
    node->async_snapshot(std::move(token));
  });
}

void Replica::start_compare(Answer<DigestComparison> answer, const CallLimits& limits) const {
  on_node(*service_, group_, std::move(answer), limits, [](const auto& node, auto token) {
    node->async_compare(std::move(token));
  });
}

void Replica::start_propose_in_term(Answer<ProposeResult> answer,
                                    const CallLimits& limits,
                                    Term term,
                                    Bytes command) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    token.target.stopwatch = serving::Stopwatch(HistogramMetric::propose_done);
    const auto clock = node->state_machine().clock_of_sessions();
    const bool fits = command.size() <= runtime::Group::of(*node).max_command_bytes();
    if (clock != nullptr && !command.empty() && fits) {
      if (auto plain = encode_plain_command(command, clock->now())) command = *std::move(plain);
      token.target.answer.give =
          [give = std::move(token.target.answer.give)](const Result<ProposeResult>& done) mutable {
            const auto inner = done ? decode_session_answer(done->result) : done.error();
            inner ? give(ProposeResult{done->index, inner->response}) : give(inner.error());
          };
    }
    node->async_propose_in_term(term, std::move(command), std::move(token));
  });
}

void Replica::start_read_index(Answer<Index> answer, const CallLimits& limits) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    token.target.stopwatch = serving::Stopwatch(HistogramMetric::read_done);
    node->async_read_index(std::move(token));
  });
}

void Replica::start_wait_applied(Answer<Index> answer,
                                 const CallLimits& limits,
                                 Index index,
                                 std::chrono::milliseconds timeout) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_wait_applied(index, timeout, std::move(token));
  });
}

void Replica::start_request(Answer<Bytes> answer,
                            const CallLimits& limits,
                            NodeId to,
                            Bytes message) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_request(to, std::move(message), std::move(token));
  });
}

void Replica::start_add_learner_on(Answer<NodeId> answer,
                                   const CallLimits& limits,
                                   const Member& host) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_add_learner(host, std::move(token));
  });
}

void Replica::start_add_witness(Answer<NodeId> answer,
                                const CallLimits& limits,
                                const std::string& peer_urls) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_add_witness(peer_urls, std::move(token));
  });
}

void Replica::start_add_witness_on(Answer<NodeId> answer,
                                   const CallLimits& limits,
                                   const Member& host) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_add_witness(host, std::move(token));
  });
}

void Replica::start_transfer_leadership(Answer<void> answer,
                                        const CallLimits& limits,
                                        std::optional<NodeId> target) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_transfer_leadership(target, std::move(token));
  });
}

void Replica::start_request_leadership(Answer<void> answer, const CallLimits& limits) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_request_leadership(std::move(token));
  });
}

void Replica::start_backup(Answer<BackupInfo> answer,
                           std::string path,
                           BackupOptions options) const {
  on_node(*service_, group_, std::move(answer), {}, [&](const auto& node, auto token) {
    options.progress = [service = service_.get(),
                        own = std::move(options.progress)](const BackupProgress& progress) {
      if (service->use() == nullptr) throw std::runtime_error("the service has stopped");
      if (own) own(progress);
    };
    node->async_backup(std::move(path), std::move(options), std::move(token));
  });
}

void Replica::start_capture(Answer<std::unique_ptr<SnapshotSource>> answer,
                            const CallLimits& limits) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    token.target.answer.give = [give = std::move(token.target.answer.give),
                                held = token.target.held](auto source) mutable {
      if (!source) return give(source.error());
      give(std::make_unique<HeldSource>(held, *std::move(source)));
    };
    node->async_capture(std::move(token));
  });
}

void Replica::start_stop(Answer<void> answer) const {
  on_node(*service_, group_, std::move(answer), {}, [&](const auto& node, auto token) {
    node->async_stop(std::move(token));
  });
}

Result<void> Replica::repair(std::optional<NodeId> source) const {
  return tell_node(*service_, group_, [&](Node& node) { node.repair(source); });
}

Result<void> Replica::repair_damage(std::string what, UntilRepaired meanwhile) const {
  return tell_node(
      *service_, group_, [&](Node& node) { node.repair_damage(std::move(what), meanwhile); });
}

Result<void> Replica::report_intact() const {
  return tell_node(*service_, group_, [&](Node& node) { node.report_intact(); });
}

Result<void> Replica::shrink_log() const {
  return tell_node(*service_, group_, [&](Node& node) { node.shrink_log(); });
}

Result<void> Replica::set_priority(std::uint32_t priority) const {
  return tell_node(*service_, group_, [&](Node& node) { node.set_priority(priority); });
}

Result<NodeStatus> Replica::status() const {
  const HeldNode held = hold(*service_, group_);
  if (held.node == nullptr) return not_running(*service_, group_);
  return held.node->status();
}

std::shared_ptr<Node> Replica::node() const {
  const auto held = std::make_shared<HeldNode>(hold(*service_, group_));
  if (held->node == nullptr) return nullptr;
  return {held, held->node.get()};
}

}  // namespace raftkit
