#include "testing/simulation/operator/sim_backup.hpp"

#include <span>
#include <string_view>
#include <vector>

#include "driver/recovery.hpp"
#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

namespace {

void try_backup(SimWorld& world, std::optional<SimBackup>& taken, base::Random random) {
  constexpr SimTime longest_wait = milliseconds(400);
  if (taken) return;
  // The member may crash before its state has been read.
  world.clock.after(2 * longest_wait,
                    [&, next = base::Random(random.next())] { try_backup(world, taken, next); });

  SimGroup& group = world.group({});
  std::vector<SimReplica*> nodes = group.serving();
  std::erase_if(nodes, [](const SimReplica* node) {
    return node->applied() <= driver::kBootstrap.index ||
           node->applied() != node->driver().applied_index();
  });
  if (nodes.empty()) return;
  SimReplica& node = *any_of(random, nodes);
  SimBackup backup;
  backup.meta = group.checks.oracle().meta_at(node.driver().applied_index());
  backup.digest = digest_of(world.options, node.state_machine(), backup.meta);
  backup.lists = group.checks.lists_at(backup.meta.last.index);
  group.replay.add(backup.meta.last.index, {node.id(), std::nullopt, backup.digest});
  // The member applies more commands meanwhile, and they must not get into the backup.
  node.read_later(capture_state(node.state_machine(), backup.meta),
                  between(random, SimTime(0), longest_wait),
                  [&taken, backup](SnapshotSource& source) {
                    taken = backup;
                    taken->content = Bytes::copy_of(read_content(source));
                  });
}

}  // namespace

void plan_backup(SimWorld& world, std::optional<SimBackup>& taken) {
  // A generator of its own keeps the first run the same as it is without a backup.
  base::Random random(world.options.seed ^ 0xbac09);
  const SimTime moment = between(random, SimTime(0), world.options.duration);
  world.clock.after(moment, [&, random] { try_backup(world, taken, random); });
}

void restore_backup(SimWorld& world, StateMachine& machine) {
  auto sink = machine.restore(world.group({}).first);
  if (!sink) fail("restore: the state machine refuses the backup: " + sink.error().message());
  require(*sink != nullptr, "state machine: restore() returns null");
  const std::string_view content = world.origin->content.view();
  Result<void> outcome = (*sink)->write(std::as_bytes(std::span(content)));
  if (outcome) outcome = (*sink)->commit();
  if (!outcome) fail("restore: the state machine refuses the backup: " + outcome.error().message());
  sink->reset();
  const std::string restored = digest_of(world.options, machine, world.origin->meta);
  if (restored == world.origin->digest) return;
  fail("restore: the restored state is not the state that was captured: " +
       describe_difference(restored, world.origin->digest));
}

}  // namespace raftkit::testing
