// The parts of SimCluster that take a backup, and that start a cluster from one.
#include "testing/simulation/sim_backup.hpp"

#include "testing/simulation/sim_cluster.hpp"

namespace raftkit::testing {

void SimCluster::plan_backup() {
  // A generator of its own keeps the first run the same as it is without a backup.
  base::Random random(options_.seed ^ 0xbac09);
  const SimTime moment = between(random, SimTime(0), options_.duration);
  clock_.after(moment, [this, random] { try_backup(random); });
}

void SimCluster::try_backup(base::Random random) {
  constexpr SimTime longest_wait = milliseconds(400);
  if (backup_) return;
  // The member may crash before its state has been read.
  clock_.after(2 * longest_wait, [this, next = base::Random(random.next())] { try_backup(next); });
  std::vector<SimNode*> nodes = members_up();
  std::erase_if(nodes, [this](const SimNode* node) {
    const Index applied = node->driver().applied_index();
    return applied <= driver::kBootstrap.index || applied != checks_.applied_index(node->id());
  });
  if (nodes.empty()) return;
  SimNode& node = *any_of(random, nodes);
  SimBackup backup;
  backup.meta = checks_.oracle().meta_at(node.driver().applied_index());
  backup.digest = digest_of(options_, node.state_machine(), backup.meta);
  backup.lists = checks_.lists_at(backup.meta.last.index);
  replay_.add(backup.meta.last.index, {node.id(), std::nullopt, backup.digest});
  // The member applies more commands meanwhile, and they must not get into the backup.
  node.read_later(capture_state(node.state_machine(), backup.meta),
                  between(random, SimTime(0), longest_wait),
                  [this, backup](SnapshotSource& source) {
                    backup_ = backup;
                    backup_->content = Bytes::copy_of(read_content(source));
                  });
}

std::optional<SimBackup> SimCluster::backup() const {
  std::optional<SimBackup> backup = backup_;
  if (!backup) return backup;
  backup->next_operation = clients_->next_number();
  backup->events = clock_.events();
  return backup;
}

void SimCluster::restore_backup(StateMachine& machine) const {
  const SnapshotMeta meta{origin_->meta.last, bootstrap_};
  auto sink = machine.restore(meta);
  if (!sink) fail("restore: the state machine refuses the backup: " + sink.error().message());
  require(*sink != nullptr, "state machine: restore() returns null");
  const std::string_view content = origin_->content.view();
  Result<void> outcome = (*sink)->write(std::as_bytes(std::span(content)));
  if (outcome) outcome = (*sink)->commit();
  if (!outcome) fail("restore: the state machine refuses the backup: " + outcome.error().message());
  sink->reset();
  const std::string restored = digest_of(options_, machine, origin_->meta);
  if (restored == origin_->digest) return;
  fail("restore: the restored state is not the state that was captured: " +
       describe_difference(restored, origin_->digest));
}

/// A member that joins before the first compaction must get the backup's state too, although the
/// leader still has every entry that it has ever appended.
void SimCluster::join_after_restore(std::uint32_t count) {
  // For join(), these numbers mean a learner that is promoted, and one that stays a learner.
  constexpr std::uint32_t promoted = 70;
  constexpr std::uint32_t not_promoted = 326;
  if (count == 0 || is_healed_) return;
  SimNode* const by = leader();
  const bool is_ready = by != nullptr && !checks_.has_pending_change() &&
                        by->driver().applied_index() > first_entry().index;
  if (is_ready &&
      join(*by, base::Random(options_.seed + count).below(2) == 0 ? promoted : not_promoted))
    --count;
  clock_.after(milliseconds(50), [this, count] { join_after_restore(count); });
}

}  // namespace raftkit::testing
