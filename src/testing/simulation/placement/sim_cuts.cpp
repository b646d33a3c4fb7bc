#include "testing/simulation/placement/sim_cuts.hpp"

#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/placement/sim_placement.hpp"

namespace raftkit::testing {

void SimCuts::start() {
  world_.clock.after(between(world_.random, milliseconds(500), seconds(4)), [this] {
    if (world_.is_healed) return;
    const auto backup = std::make_shared<Backup>();
    propose(backup, 40);
    world_.clock.after(between(world_.random, milliseconds(0), milliseconds(100)),
                       [this, backup] { begin(backup); });
    start();
  });
}

SimCuts::Indexes SimCuts::committed() const {
  Indexes last;
  for (const auto& [id, group] : world_.groups) {
    if (id != kHostListGroup) last[id] = group.checks.oracle().last_chosen();
  }
  return last;
}

void SimCuts::propose(const std::weak_ptr<Backup>& weak, std::uint32_t left) {
  const SimHost* host = world_.placement->any_host();
  if (host == nullptr || weak.expired() || world_.is_healed || left == 0) return;
  const GroupId group{world_.random.below(static_cast<std::uint32_t>(world_.client_groups()))};
  const auto done = [this, weak, left, group, before = committed()](error_code failed,
                                                                    const ProposeResult& result) {
    const auto backup = weak.lock();
    if (failed || backup == nullptr) return;
    backup->links.push_back({group, result.index, before});
    propose(backup, left - 1);
  };
  placement::Placement& layer = host->placement();
  layer.calls().propose(group,
                        ListCommand{kSpareList, world_.next_operation++}.encode(0),
                        {world_.settings.session},
                        {done, layer.executor()});
}

void SimCuts::begin(const BackupPtr& backup) {
  const SimHost* host = world_.placement->any_host();
  if (host == nullptr) return;
  backup->committed = committed();
  std::set<GroupId> groups;
  for (const auto& [group, index] : backup->committed)
    groups.insert(group);
  placement::Placement& layer = host->placement();
  const auto done = [this, &layer, backup](const Result<placement::ClusterCutPtr>& cut) {
    world_.marks.hit_if(!cut, "placement: a cut fails");
    if (cut) fetch(layer, backup, *cut);
  };
  layer.cut(groups, {done, layer.executor()});
}

/// The states are read one after the other, and slowly, while the faults go on.
void SimCuts::fetch(placement::Placement& layer,
                    const BackupPtr& backup,
                    const placement::ClusterCutPtr& cut) {
  if (backup->saved.size() == cut->parts.size()) return check(*backup);
  const auto& [group, part] = *std::next(cut->parts.begin(), std::ssize(backup->saved));
  const auto done = [this, backup, cut, id = group](NodeId, const auto& piece) {
    if (!piece) return;
    backup->saved[id] = piece->last.index;
    world_.clock.after(between(world_.random, milliseconds(0), milliseconds(300)),
                       [this, backup, cut] {
                         if (const SimHost* host = world_.placement->any_host())
                           fetch(host->placement(), backup, cut);
                       });
  };
  layer.fetch(part.host, {group, part.stream}, done);
}

void SimCuts::check(const Backup& backup) {
  if (world_.images != nullptr || world_.is_cut_short()) return;
  const auto require_all = [&backup](const Indexes& causes, const std::string& effect) {
    for (const auto& [group, index] : causes) {
      require(backup.saved.at(group) >= index,
              "backups: group ",
              group.value,
              " ends at index ",
              backup.saved.at(group),
              ", although it had committed index ",
              index,
              " before ",
              effect);
    }
  };
  require_all(backup.committed, "the backup began");
  std::size_t inside = 0;
  for (const Link& link : backup.links) {
    if (link.index > backup.saved.at(link.group)) continue;
    ++inside;
    require_all(link.committed, "a command that the backup has was proposed");
  }
  world_.marks.hit_if(inside > 0 && inside < backup.links.size(),
                      "placement: a cut divides a chain of commands");
}

}  // namespace raftkit::testing
