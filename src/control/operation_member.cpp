// The verbs for the replicas of the member or host that is asked.
#include <algorithm>
#include <filesystem>
#include <limits>
#include <stdexcept>

#include "raftkit/detail/text.hpp"

#include "control/operation.hpp"
#include "placement/cluster_backup.hpp"

namespace raftkit::control {

namespace {

/// `last` is the survivor's last entry, or 0 if no single one can be named.
std::string loss_by_recovery(const ClusterView& view, Index last) {
  return ". Acknowledged writes that this member has not received" +
         (last == Index{0} ? "" : format_text(", after entry {},", last.value)) +
         " are lost. The other members " +
         (view.placement ? "set their old data aside when they return."
                         : "must never run with their old data again.");
}

}  // namespace

Operation::Outcome Operation::snapshot() {
  if (auto found = find_replica(); !found) return std::move(found).error();
  const auto index = call<Index>([&](auto token) { node_->async_snapshot(std::move(token)); });
  return index ? done({}, format_text("The snapshot covers the entries up to {}.", index->value))
               : index.error();
}

Operation::Outcome Operation::hold_level() {
  const auto given = request_.words.size() > 1 ? parse_number<std::uint64_t>(word(1)) : 0;
  if (!given || *given > std::numeric_limits<std::uint32_t>::max())
    return Error(Errc::invalid_argument,
                 word(1) + " is not a level: give a number, as `raftkit-ctl groups` shows it");
  const auto level = static_cast<std::uint32_t>(*given);
  if (auto in_time = check_level(level); !in_time) return std::move(in_time).error();
  const bool is_for_all = target_.host != nullptr && !request_.group;
  if (is_for_all && view_.placement) return hold_in_cluster(level);
  if (auto found = is_for_all ? Result<void>() : find_replica(); !found)
    return std::move(found).error();
  is_for_all ? target_.host->hold_level(level) : node_->hold_level(level);
  return done(
      look_again() ? check_level(level) : Errc::stopped,
      view_.name_of(view_.self) + " holds the level " + held_at(level) + " until it stops." +
          (is_for_all ? " The hold covers only this host's groups, so run this on every host."
                      : ""));
}

Operation::Outcome Operation::hold_in_cluster(std::uint32_t level) {
  if (auto listed = change_list(placement::ListChange::holding(level)); !listed)
    return std::move(listed).error();
  const auto lacks_hold = [level](const auto& each) {
    const auto held = each.second.details.held_level;
    return each.second.state == HostView::State::up && (!held || *held > level);
  };
  do {
    tool_.progress("the hosts are learning of the hold");
    if (!look_again()) return Errc::stopped;
  } while (view_.list->held_level() == level && std::ranges::any_of(view_.hosts, lacks_hold));
  return done(
      check_level(level),
      "The cluster holds the level " + held_at(level) + " until `raftkit-ctl release-level`.");
}

std::string Operation::held_at(std::uint32_t held) const {
  for (const auto& [id, seen] : view_.groups) {
    if (id != kHostListGroup && request_.group.value_or(id) == id)
      held = std::max(held, seen.newest.level);
  }
  return "at " + std::to_string(held);
}

Result<void> Operation::check_level(std::uint32_t held) const {
  if (held == 0) return {};
  for (const auto& [id, seen] : view_.groups) {
    if (id == kHostListGroup || request_.group.value_or(id) != id || seen.newest.level <= held)
      continue;
    return Error(Errc::invalid_argument,
                 (view_.has_hosts ? describe({id}) : "the cluster") + " has the level " +
                     std::to_string(seen.newest.level) +
                     " already. A level never falls, so a rollback below it is impossible");
  }
  return {};
}

Operation::Outcome Operation::release_level() {
  if (target_.host == nullptr || request_.group) {
    if (auto found = find_replica(); !found) return std::move(found).error();
    node_->hold_level({});
  } else {
    target_.host->hold_level({});
  }
  // A host that has just started does not know of the cluster's hold yet.
  if (view_.list == nullptr || (request_.group && !view_.list->held_level()))
    return done({}, view_.name_of(view_.self) + " lets the level rise.");
  if (request_.group)
    return Error(Errc::invalid_argument, "the whole cluster holds the level: leave --group out");
  return done(change_list(placement::ListChange::holding({})), "The cluster lets the level rise.");
}

/// The callback keeps the tool's disk alive, because a backup's thread may outlast this operation.
BackupOptions Operation::file_options() const {
  return {tool_.files.get(), [stop = stop_, tool = tool_](const BackupProgress& own) {
            if (stop.stop_requested()) throw std::runtime_error("the command was cancelled");
            if (const std::uint64_t mebibytes = own.done_bytes >> 20U; mebibytes > 0)
              tool.progress(std::to_string(mebibytes) + " MiB are done");
          }};
}

Operation::Outcome Operation::back_up() {
  const std::string& path = word(1);
  const std::string own_files =
      std::filesystem::weakly_canonical(target_.data_directory + "/member");
  std::error_code unseen;  // The member may have no access to the tool's directories.
  if ((std::filesystem::weakly_canonical(path, unseen) / "").string().starts_with(own_files + "/"))
    return Error(Errc::invalid_argument,
                 path + " is among the member's own files: choose another place");
  storage::Disk& disk = tool_.files != nullptr ? *tool_.files : storage::posix_disk();
  const bool is_of_all = target_.cluster != nullptr && !request_.group;
  if (auto found = is_of_all ? Result<void>() : find_replica(); !found)
    return std::move(found).error();
  if (!is_of_all && disk.list(path))
    return Error(Errc::invalid_argument, path + " is a directory: name a file in it");
  if (disk.exists(is_of_all ? path + placement::kManifestName : path)) {
    if (auto question = ask("The backup will overwrite " + path + ".")) return *question;
  }
  // A member that lags or is cut off must not replace a backup that has newer writes.
  const auto read_index = [this](auto token) { node_->async_read_index(std::move(token)); };
  const auto has_quorum = [this](GroupId id) { return view_.has_quorum(view_.groups.at(id)); };
  const bool is_current =
      is_of_all ? has_quorum(kHostListGroup) : has_quorum(group()) && call<Index>(read_index);
  if (!is_current && !request_.may_be_stale)
    return Error(Errc::no_leader,
                 view_.name_of(view_.self) +
                     " reaches no quorum, so the backup could lack newer writes or groups. Run "
                     "this on another member, or add --stale to save this member's state anyway");
  return is_of_all ? back_up_cluster(path) : back_up_replica(path, is_current);
}

Operation::Outcome Operation::back_up_cluster(const std::string& path) {
  for (const auto& [id, each] : view_.groups) {
    if (id != kHostListGroup && !view_.has_quorum(each))
      return Error(Errc::no_leader,
                   describe({id}) + " has no quorum, so the cluster cannot be saved. A host can " +
                       "save its own replica with `raftkit-ctl backup FILE --stale --group " +
                       word_for(id) + "`");
  }
  BackupOptions options = file_options();
  options.may_be_stale = request_.may_be_stale;
  options.may_be_torn = request_.may_be_torn;
  const auto listed = placement::back_up_cluster(*target_.cluster, path, options, stop_);
  if (!listed) return listed.error();
  if (*listed == placement::ListedBy::quorum)
    return done({}, "All groups are saved in " + path + ".", {{"stale", false}});
  return done({},
              "The known groups are saved in " + path + ": " + placement::kUnconfirmedList + ".",
              {{"stale", true}});
}

Operation::Outcome Operation::back_up_replica(const std::string& path, bool is_current) {
  BackupOptions options = file_options();
  options.may_be_stale = request_.may_be_stale;
  // The host can neither erase nor start a replica that the backup holds.
  options.progress = [report = options.progress, engine = target_.engine, id = group()](
                         const BackupProgress& own) {
    if (engine->find(id) == nullptr)
      throw std::runtime_error("the replica has stopped or moved: back up another replica");
    report(own);
  };
  const auto written = call<BackupInfo>(
      [&](auto token) { node_->async_backup(path, options, std::move(token.target)); });
  if (!written && written.error() == Errc::not_supported)
    return Error(Errc::not_supported,
                 "the program's state machine takes no snapshots, so it has no backups");
  if (!written) return written.error();
  const std::string saved =
      path + " has the state up to entry " + to_string(written->meta.last.index) + ".";
  if (is_current) return done({}, saved, {{"stale", false}});
  return done({},
              saved + " The member reaches no quorum, so newer writes may be missing.",
              {{"stale", true}});
}

Operation::Outcome Operation::repair() {
  if (auto found = find_replica(); !found) return std::move(found).error();
  std::optional<NodeId> source;
  if (request_.words.size() > 1) {
    const auto member = view_.find_member(group(), word(1));
    if (!member) return member.error();
    const ReplicaReport* own = view_.groups.at(group()).report_of(*member);
    if (member->host == view_.self || member->is_witness || (own != nullptr && !own->is_sound))
      return Error(Errc::invalid_argument,
                   word(1) +
                       " cannot be the source: run this on the member with the wrong state, and "
                       "name a healthy member with the correct state");
    source = member->id;
  }
  const NodeStatus status = node_->status();
  // Without digests, a restart or another member's repair can end a dispute about a wrong state.
  if (status.health == ReplicaHealth::sound && !source &&
      (status.comparison == nullptr || !status.comparison->is_disputed()))
    return Error(Errc::invalid_argument,
                 "this replica is healthy, and no comparison disputes its state: to replace it "
                 "all the same, name the member with the correct state");
  if (auto question = ask("The state on " + view_.name_of(view_.self) + " is replaced by that of " +
                          (source ? word(1) : "another member") +
                          ". Data that exist only in this copy are lost."))
    return *question;
  node_->repair(source);
  return done({}, "The repair is requested. `raftkit-ctl wait` returns when the repair has ended.");
}

Operation::Outcome Operation::recover_groups(const std::vector<GroupId>& lost) {
  for (const GroupId id : lost) {
    tool_.progress("recovering " + describe({id}));
    if (auto forced = order(id, ReplicaOptions{.force_new_group = true}); !forced)
      return std::move(forced).error();
  }
  return done({}, view_.name_of(view_.self) + " has recovered " + describe(lost) + ".");
}

Operation::Outcome Operation::recover() {
  std::vector<GroupId> lost;
  std::string obstacle = "no such group has lost its quorum, so none needs a recovery";
  for (const auto& [id, each] : view_.groups) {
    const auto fit = check_survivor(view_, id, view_.self);
    if (fit && request_.group.value_or(id) == id) lost.push_back(id);
    if (!fit && (request_.group == id || !view_.has_hosts)) return fit.error();
    if (!fit && !view_.has_quorum(each)) obstacle = describe({id}) + ": " + fit.error().message();
  }
  if (lost.empty()) return Error(Errc::not_found, obstacle);
  const std::string subject = view_.name_of(view_.self) + " becomes the only member of " +
                              (view_.has_hosts ? describe(lost) : "a new cluster");
  const auto& replicas = view_.groups.at(lost.front()).replicas;
  const Index last = replicas.empty() ? Index() : replicas.at(view_.self).last.index;
  std::string others;
  for (const auto& [host, other] : replicas) {
    if (host != view_.self && !view_.has_hosts)
      others += " Stop " + view_.name_of(host) + " and set its data aside: do not recover it too.";
  }
  if (auto question =
          ask(subject + loss_by_recovery(view_, lost.size() == 1 ? last : Index()) + others))
    return *question;
  if (view_.has_hosts) return recover_groups(lost);
  const auto planned = target_.plan_recovery(last);
  if (const auto running = planned ? target_.engine->find({}) : nullptr)
    running->ask([](driver::Driver& own) {
      own.fail({Errc::unavailable, "an operator has ordered a recovery: start the member again"});
    });
  return done(planned,
              subject +
                  " at its next start, and stops now. Start it again, unless its service manager "
                  "does. It returns to its cluster instead if that has a quorum by then. To cancel "
                  "the recovery, delete " +
                  target_.data_directory + "/member/recover first." + others);
}

}  // namespace raftkit::control
