#include "unit/witness/nodes.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <stdexcept>
#include <utility>

namespace raftkit::test::witness {

// --- the state machine

void CountingMachine::apply(std::span<const Command> commands,
                            EntryId last,
                            std::span<Bytes> results) {
  ++calls;
  state.apply(commands, last, results);
  applied_ = last.index.value;
}

StateMachineKind CountingMachine::kind() const {
  ++calls;
  return its_kind;
}

Result<Index> CountingMachine::applied_index() {
  ++calls;
  return Index{its_kind == StateMachineKind::on_disk ? applied_.load() : 0};
}

void CountingMachine::async_sync(std::function<void(Result<Index>)> done) {
  done(applied_index());
}

Result<std::unique_ptr<SnapshotSource>> CountingMachine::capture(const SnapshotMeta& meta) {
  ++calls;
  return state.capture(meta);
}

Result<std::unique_ptr<SnapshotSink>> CountingMachine::restore(const SnapshotMeta& meta) {
  ++calls;
  applied_ = meta.last.index.value;
  return state.restore(meta);
}

// --- the nodes

Nodes::Nodes(Shape shape, StateMachineKind kind) : founders_(shape.founders()) {
  for (std::uint64_t id = 1; id <= shape.size(); ++id) {
    site(id).machine.its_kind = kind;
    if (const error_code failed = start(options(id))) throw std::runtime_error(failed.message());
  }
  for (std::uint64_t id = 1; id <= shape.size(); ++id)
    world.await([&] { return node(id).status().published; });
}

NodeOptions Nodes::options(std::uint64_t id) const {
  NodeOptions options;
  options.cluster = ClusterId{7};
  options.self = {.id = NodeId{id}, .store = StoreId{id}};
  options.join = !founders_->contains(NodeId{id});
  options.self.is_witness = options.join || founders_->is_witness(NodeId{id});
  if (!options.join) options.bootstrap = founders_;
  options.heartbeat_interval = std::chrono::milliseconds(5);
  options.election_timeout = std::chrono::milliseconds(500);
  options.request_timeout = options.stall_timeout = std::chrono::seconds(20);
  options.shorten_first_wait = id == 1;
  options.retained_entries = options.retained_bytes = 0;
  return options;
}

error_code Nodes::start(const NodeOptions& options) {
  Site& its = site(options.self.id.value);
  HostDisk& disk = world.disk(options.self.id.value);
  auto node = Node::create(world.context().get_executor(),
                           options,
                           {.log = open_log(disk),
                            .snapshots = disk.stores->open({}).value(),
                            .transport = world.parts(options.self.id.value).transport,
                            .state_machine = its.machine,
                            .log_sink = its.lines,
                            .metrics = its.gauge});
  if (!node) return node.error().code();
  its.node = *std::move(node);
  return {};
}

void Nodes::stop(std::uint64_t id) {
  const Reply<> stopped;
  node(id).async_stop(stopped);
  world.await(stopped);
  site(id).node.reset();
}

bool Nodes::is_transient(error_code code) {
  return code == Errc::proposal_dropped || code == Errc::no_leader ||
         code == Errc::peer_unreachable;
}

void Nodes::commit(const std::string& command) {
  const auto reply = ask<ProposeResult>(
      [&](const auto& done) { node(1).async_propose(Bytes::copy_of(command), done); });
  if (reply.code()) throw std::runtime_error(reply.code().message());
  world.await([&] { return node(1).status().applied >= reply.value().index; });
}

bool Nodes::catches_up(std::uint64_t id) {
  const Index goal = node(1).status().applied;
  return world.until([&] { return node(id).status().applied >= goal; });
}

std::size_t Nodes::snapshot_size(std::uint64_t id) {
  const auto store = world.disk(id).stores->open({}).value();
  const std::vector<SnapshotMeta> stored = store->list().value();
  if (stored.empty()) throw std::runtime_error("the node has no snapshot");
  const auto newest =
      std::ranges::max(stored, {}, [](const SnapshotMeta& meta) { return meta.last.index.value; });
  std::array<std::byte, 64> buffer{};
  return store->open(newest.last).value()->read(buffer).value();
}

}  // namespace raftkit::test::witness
