// The verbs for the replicas of the member or host that is asked.
#include <algorithm>
#include <filesystem>
#include <limits>
#include <stdexcept>

#include "control/operation.hpp"
#include "placement/cluster_backup.hpp"

namespace raftkit::control {

namespace {

/// `last` is the survivor's last entry, or 0 if no single one can be named.
std::string loss_by_recovery(const ClusterView& view, Index last) {
  return ". Acknowledged writes that it has not received" +
         (last == Index{0} ? "" : ", after entry " + std::to_string(last.value) + ",") +
         " are lost. The other members " +
         (view.placement ? "set their old data aside when they return."
                         : "must never run with their old data again.");
}

}  // namespace

Operation::Outcome Operation::snapshot() {
  if (auto found = find_replica(); !found) return std::move(found).error();
  const auto index = call<Index>([&](auto token) { node_->async_snapshot(std::move(token)); });
  return index ? done({},
                      "The snapshot covers the entries up to " + std::to_string(index->value) + ".")
               : index.error();
}

Operation::Outcome Operation::hold_level() {
  std::optional<std::uint32_t> level;
  if (is("hold-level")) {
    const auto given = parse_decimal(word(1));
    if (!given || *given > std::numeric_limits<std::uint32_t>::max())
      return Error(Errc::invalid_argument,
                   word(1) + " is not a level: give a number, as `raftkit-ctl groups` shows it");
    level = static_cast<std::uint32_t>(*given);
  }
  const bool is_for_all = target_.host != nullptr && !request_.group;
  if (auto found = is_for_all ? Result<void>() : find_replica(); !found)
    return std::move(found).error();
  is_for_all ? target_.host->hold_level(level) : node_->hold_level(level);
  return done(
      {},
      view_.name_of(view_.self) + (level ? " holds the level at " + word(1) + " until it stops."
                                         : " lets the level rise."));
}

Operation::Outcome Operation::back_up() {
  const std::string own_files =
      std::filesystem::weakly_canonical(target_.data_directory + "/member");
  if ((std::filesystem::weakly_canonical(word(1)) / "").string().starts_with(own_files + "/"))
    return Error(Errc::invalid_argument,
                 word(1) + " is among the member's own files: choose another place");
  if (!request_.is_confirmed && (std::filesystem::is_regular_file(word(1)) ||
                                 std::filesystem::exists(word(1) + placement::kManifestName)))
    return question("What " + word(1) + " holds now is replaced.");
  const BackupOptions options{
      nullptr, [stop = stop_, progress = progress_](const BackupProgress& own) {
        if (stop.stop_requested()) throw std::runtime_error("the backup was cancelled");
        if (const std::uint64_t mebibytes = own.done_bytes >> 20U; mebibytes > 0)
          progress(std::to_string(mebibytes) + " MiB are written");
      }};
  if (target_.cluster != nullptr && !request_.group) {
    const auto listed = placement::back_up_cluster(*target_.cluster, word(1), options, stop_);
    if (!listed) return listed.error();
    return done({},
                *listed == placement::ListedBy::quorum
                    ? "All groups are saved in " + word(1) + "."
                    : "The known groups are saved in " + word(1) + ": " +
                          placement::kUnconfirmedList + ".");
  }
  if (auto found = find_replica(); !found) return std::move(found).error();
  // A member that lags must not miss acknowledged writes. Without a quorum, its copy is still worth
  // saving.
  const bool is_current = node_->status().leader && call<Index>([&](auto token) {
                            node_->async_read_index(std::move(token));
                          });
  const auto written = call<BackupInfo>(
      [&](auto token) { node_->async_backup(word(1), options, std::move(token.target)); });
  if (!written && written.error() == Errc::not_supported)
    return Error(Errc::not_supported,
                 "a backup needs capture() and restore() in the program's state machine");
  if (!written) return written.error();
  return done(
      {},
      word(1) + " has the state up to entry " + std::to_string(written->meta.last.index.value) +
          "." +
          (is_current ? "" : " The member reaches no quorum, so newer writes may be missing."));
}

Operation::Outcome Operation::repair() {
  if (auto found = find_replica(); !found) return std::move(found).error();
  std::optional<NodeId> source;
  if (request_.words.size() > 1) {
    const auto member = view_.find_member(group(), word(1));
    if (!member) return member.error();
    source = member->id;
  }
  const NodeStatus status = node_->status();
  if (status.health == ReplicaHealth::sound &&
      (status.comparison == nullptr || !status.comparison->is_disputed()))
    return Error(Errc::invalid_argument,
                 "this replica is sound, and no comparison disputes its state");
  if (!request_.is_confirmed)
    return question("The state on " + view_.name_of(view_.self) + " is replaced by that of " +
                    (source ? word(1) : "another member") +
                    ". Whatever only this copy has is lost.");
  node_->repair(source);
  return done({}, "The repair is ordered. `raftkit-ctl wait` returns when it has ended.");
}

Operation::Outcome Operation::recover() {
  std::vector<GroupId> lost;
  for (const auto& [id, each] : view_.groups) {
    const auto fit = view_.check_survivor(id);
    if (fit && request_.group.value_or(id) == id) lost.push_back(id);
    if (!fit && (request_.group == id || !view_.has_hosts)) return fit.error();
  }
  if (lost.empty())
    return Error(Errc::not_found,
                 "this host is not the best survivor of any such group without a quorum");
  const std::string subject = view_.name_of(view_.self) + " becomes the only member of " +
                              (view_.has_hosts ? describe(lost) : "a new cluster");
  const auto& replicas = view_.groups.at(lost.front()).replicas;
  const Index last = replicas.empty() ? Index() : replicas.at(view_.self).last.index;
  std::string others;
  for (const auto& [host, other] : replicas) {
    if (host != view_.self && !view_.has_hosts)
      others += " Stop " + view_.name_of(host) + " and set its data aside: do not recover it too.";
  }
  if (!request_.is_confirmed)
    return question(subject + loss_by_recovery(view_, lost.size() == 1 ? last : Index()) + others);
  if (view_.has_hosts) {
    for (const GroupId id : lost) {
      progress_("recovering " + describe({id}));
      if (auto forced = order(id, ReplicaOptions{.force_new_group = true}); !forced)
        return std::move(forced).error();
    }
    return done({}, view_.name_of(view_.self) + " has recovered " + describe(lost) + ".");
  }
  const auto planned = target_.plan_recovery(last);
  if (const auto running = planned ? target_.engine->find({}) : nullptr)
    running->ask([](driver::Driver& own) {
      own.fail({Errc::unavailable, "an operator has ordered a recovery: start the member again"});
    });
  return done(planned,
              subject +
                  " at its next start, and stops now. Start it again, unless its service manager "
                  "does. To call this off, delete " +
                  target_.data_directory + "/member/recover first." + others);
}

}  // namespace raftkit::control
