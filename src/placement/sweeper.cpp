#include "placement/sweeper.hpp"

#include <algorithm>

#include "driver/recovery.hpp"

namespace raftkit::placement {

/// While the new history is down, the old replica may be needed for another recovery.
bool has_successor(const ListedGroup& group, NodeId self, const std::set<NodeId>& reporting) {
  return !std::ranges::contains(group.hosts, self) &&
         std::ranges::any_of(group.hosts, [&](NodeId host) { return reporting.contains(host); });
}

void Sweeper::on_poll(const Overview& overview) {
  polled_at_ = local_host_.now();
  reporting_.clear();
  for (const auto& [host, leaders] : overview.leaders)
    reporting_.insert(host);
}

/// A replica may also be created after the list has come, so this is repeated now and then.
void Sweeper::review() {
  reviewed_ = local_host_.shared_list();
  suspects_.clear();
  std::erase_if(resting_until_,
                [this](const auto& each) { return each.second <= local_host_.now(); });
  for (const GroupId group : local_host_.catalog().groups()) {
    if (local_host_.is_impostor() || reviewed_->is_removed(group) ||
        reviewed_->history_of(group).era > 0)
      suspects_.insert(group);
    if (JoinPolicy::may_erase(*reviewed_, group, local_host_.origin()) &&
        !resting_until_.contains(group))
      erase(group, local_host_.catalog().member_of(group).value(), "its group is removed");
  }

  // This host has created a list of its own while the others were down. They refuse that replica,
  // and it has committed nothing, so erasing it loses nothing.
  const auto list = local_host_.find(kHostListGroup);
  if (list != nullptr && local_host_.join_policy().standing() == JoinPolicy::Standing::replaced &&
      list->replica().driver().status().commit <= driver::kBootstrap.index)
    erase(kHostListGroup, list->replica().member(), "the cluster has a list of hosts already");
}

void Sweeper::tick() {
  constexpr std::size_t most_at_once = 4;  // Each takes a thread.
  if (reviewed_ != local_host_.shared_list() ||
      local_host_.now() % local_host_.timeout_ticks() == 0)
    review();
  // An old poll does not prove that a host of the new history still runs.
  if (local_host_.now() >= polled_at_ + 3 * local_host_.timeout_ticks()) reporting_.clear();
  std::set<GroupId> hidden;
  if (!local_host_.has_right_range()) {
    for (const GroupId id : local_host_.catalog().groups())
      hidden.insert(id);
    hidden.erase(kHostListGroup);
  }
  for (const GroupId id : suspects_) {
    const bool is_left_behind = local_host_.is_left_behind(id);
    if (is_left_behind || local_host_.is_impostor() || reviewed_->is_removed(id)) hidden.insert(id);
    if (is_left_behind && saving_.size() < most_at_once && !saving_.contains(id) &&
        !resting_until_.contains(id) &&
        has_successor(reviewed_->groups.at(id), local_host_.id(), reporting_))
      set_aside(*local_host_.find(id));
  }
  if (hidden != hidden_) local_host_.hide(hidden_ = std::move(hidden));
}

/// The replica may hold the only copy of acknowledged writes, so the host saves it before erasing
/// it.
void Sweeper::set_aside(runtime::Group& group) {
  const GroupId id = group.id();
  const NodeId member = group.replica().member();
  // An old replica of the list is erased at once, because it keeps the list from regaining voters.
  if (id == kHostListGroup) return erase(id, member, "a recovery has left it behind");
  const driver::Driver& own = group.replica().driver();
  if (own.applied_index() < own.status().commit) return;
  saving_.insert(id);
  const auto done = [this, id, member](const Result<std::string>& place) {
    saving_.erase(id);
    if (local_host_.is_finished() || local_host_.is_stopping()) return;
    resting_until_[id] = local_host_.now() + 30 * local_host_.timeout_ticks();
    const std::string name = std::to_string(id.value);
    if (!place) {
      return local_host_.log().log(
          LogLevel::warn,
          "replica_not_set_aside",
          "cannot save a replica that a recovery has left behind, so it stays",
          {{"group", name}, {"error", place.error().message()}});
    }
    local_host_.log().log(
        LogLevel::warn,
        "replica_set_aside",
        "a recovery has left a replica behind; its files may have the only copy of "
        "acknowledged writes, so delete them only if you do not want those",
        {{"group", name}, {"files", *place}});
    // An operator may have recovered the group from this very replica meanwhile.
    if (local_host_.is_left_behind(id)) erase(id, member, "it is set aside");
  };
  // All groups share one log, so a copy that took the log's reserve would stop all their commands
  // on this host.
  if (!disk_.can_copy(id)) return done(Error(Errc::out_of_space, "the copy would fill the disk"));
  local_host_.setup().set_aside(group, local_host_.back_in_strand<Result<std::string>>(done));
}

void Sweeper::erase(GroupId group, NodeId member, std::string_view reason) {
  resting_until_[group] = local_host_.now() + 5 * local_host_.timeout_ticks();
  local_host_.log().log(LogLevel::info,
                        "replica_erased",
                        "erasing a replica, because " + std::string(reason),
                        {{"group", std::to_string(group.value)}, {"told_by", "the list of hosts"}});
  local_host_.order(group, {.only_if_stored = member, .only_if_idle = true});
}

}  // namespace raftkit::placement
