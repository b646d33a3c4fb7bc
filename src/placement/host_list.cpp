#include "placement/host_list.hpp"

#include <algorithm>

#include "raftkit/host_types.hpp"

#include "base/records.hpp"
#include "base/text/text.hpp"

namespace raftkit::placement {

namespace {

void change_hosts(HostList& list, const ListChange& change) {
  for (const ListedHost& given : change.described) {
    ListedHost& own = list.hosts[given.member.id];
    // A host that has lost its disk must not take the place of the one that it was.
    if (own.member.store != StoreId{0} && own.member.store != given.member.store) continue;
    if (std::erase(list.departed, given.member.id) > 0) own.is_retired = true;
    own = {given.member,
           given.zone,
           given.machine,
           own.is_retired,
           own.is_dead,
           given.is_founder,
           given.kernel,
           given.knows_level};
    std::erase_if(list.former_founders, [&](const auto& each) {
      return each.first == given.member.id || each.second.peer_urls == given.member.peer_urls;
    });
  }
  for (auto& [id, host] : list.hosts) {
    if (change.retired.contains(id)) host.is_retired = change.retired.at(id);
    if (change.dead.contains(id)) host.is_dead = change.dead.at(id);
  }
  for (const NodeId id : change.forgotten) {
    const auto host = list.hosts.extract(id);
    if (host.empty()) continue;
    for (Cordon& each : list.cordons)
      std::erase(each.hosts, id);
    if (host.mapped().is_retired) list.departed.push_back(id);
    if (host.mapped().is_founder) list.former_founders[id] = host.mapped().member;
  }
}

void change_groups(HostList& list, const ListChange& change) {
  for (const auto& [id, group] : change.added) {
    ListedGroup& own = list.groups.try_emplace(id, group).first->second;
    // Only the first plan knows whether a group comes from a backup, or exists already.
    if (own.stage == Stage::sought ||
        (own.stage == Stage::wanted && change.begun && !list.is_begun))
      own = group;
  }
  for (const auto& [id, group] : change.placed) {
    ListedGroup& own = list.groups[id];
    if (own.stage == Stage::removed) continue;
    // The founders are chosen once, even if an earlier plan is committed late.
    if (own.stage != Stage::placed || group.founders.empty() || group.founders == own.founders)
      own = group;
  }
  if (std::ranges::all_of(change.removed, [&list](GroupId id) { return list.knows(id); })) {
    for (const GroupId id : change.removed)
      list.groups.at(id) = {Stage::removed};
  }
}

void change_cordons(HostList& list, const ListChange& change) {
  for (const Cordon& each : change.cordoned) {
    if (!std::ranges::contains(list.cordons, each) && list.objection_to_cordon(each).empty())
      list.cordons.push_back(each);
  }
  std::erase_if(list.cordons, [&change](const Cordon& each) {
    return each.hosts.empty() || std::ranges::contains(change.uncordoned, each);
  });
}

}  // namespace

void HostList::apply(const ListChange& change) {
  change_hosts(*this, change);
  change_groups(*this, change);
  change_cordons(*this, change);
  if (change.backed_up_at) backed_up_at = change.backed_up_at;
  origin = change.origin.value_or(origin);
  barred_level = change.barred_level.value_or(barred_level);
  service = change.service.value_or(service);
  if (change.range) range = change.range;
  level = std::max(level, change.level);
  is_paused = change.paused.value_or(is_paused);
  is_begun = change.begun.value_or(is_begun);
  most_replicas = std::max(most_replicas, change.most_replicas.value_or(0));
}

std::string HostList::objection_to(const GroupRange& given,
                                   std::optional<GroupRange> earlier) const {
  if (fixed_range()) earlier = range;
  const auto text_of = [](const GroupRange& each) {
    return "groups = " + std::to_string(each.count) +
           " and first_group = " + std::to_string(each.first.value);
  };
  if (given.count == 0) return {};
  if (earlier && earlier->count > 0 && *earlier != given) {
    return "the options have " + text_of(given) +
           ", so the program would look for keys in the wrong groups. Start it with " +
           text_of(*earlier) + ", which are fixed for the cluster's life";
  }
  for (GroupId group = given.first; given.contains(group); ++group.value) {
    if (!knows(group))
      return "the options have " + text_of(given) + ", but group " + std::to_string(group.value) +
             " does not exist. Start the program with its earlier values";
  }
  return {};
}

bool HostList::is_cordoned(NodeId host) const {
  return std::ranges::any_of(
      cordons, [host](const Cordon& each) { return std::ranges::contains(each.hosts, host); });
}

std::vector<NodeId> HostList::cordoned() const {
  std::vector<NodeId> all;
  for (const Cordon& each : cordons) {
    for (const NodeId host : each.hosts) {
      if (!std::ranges::contains(all, host)) all.push_back(host);
    }
  }
  return all;
}

ListChange HostList::ending(const Cordon& cordon) const {
  if (std::ranges::contains(cordons, cordon)) return {.uncordoned = {cordon}};
  ListChange change;
  for (const Cordon& each : cordons) {
    Cordon rest = each;
    if (std::erase_if(rest.hosts,
                      [&](NodeId host) { return std::ranges::contains(cordon.hosts, host); }) == 0)
      continue;
    change.uncordoned.push_back(each);
    if (!rest.hosts.empty()) change.cordoned.push_back(std::move(rest));
  }
  return change;
}

bool HostList::is_in_maintenance(NodeId host) const {
  return is_cordoned(host) && !hosts.at(host).is_retired && !hosts.at(host).is_dead;
}

/// It reads only fields that release 0.8.0 stores too, so that all replicas decide alike.
std::string HostList::objection_to_cordon(const Cordon& cordon) const {
  std::vector<NodeId> added;
  for (const NodeId id : cordon.hosts) {
    if (is_cordoned(id)) continue;
    if (!hosts.contains(id)) return "the cluster has no host " + to_string(id);
    added.push_back(id);
  }
  const auto is_added = [&added](NodeId host) { return std::ranges::contains(added, host); };
  for (const auto& [id, group] : groups) {
    if (std::ranges::none_of(group.hosts, is_added)) continue;
    std::vector<std::string> away;
    for (const NodeId host : group.hosts) {
      if (hosts.contains(host) && hosts.at(host).is_dead) {
        away.push_back(name_of(host) + " (dead)");
      } else if (is_cordoned(host)) {
        away.push_back(name_of(host) + " (cordoned)");
      } else if (is_added(host)) {
        away.push_back(name_of(host));
      }
    }
    if (2 * away.size() >= group.hosts.size())
      return name_of_group(id) + " would have no quorum without " + config::join(away);
  }
  return {};
}

std::string name_of_group(GroupId group) {
  return group == kHostListGroup ? "the list of hosts" : "group " + std::to_string(group.value);
}

bool HostList::knows(GroupId group) const {
  return group != kHostListGroup && groups.contains(group);
}

bool HostList::is_removed(GroupId group) const {
  return knows(group) && groups.at(group).stage == Stage::removed;
}

History HostList::history_of(GroupId group) const {
  const auto found = groups.find(group);
  return found == groups.end() ? History() : found->second.history.value_or(History());
}

std::optional<std::uint32_t> HostList::held_level() const {
  if (barred_level == 0) return std::nullopt;
  return static_cast<std::uint32_t>(barred_level - 1);
}

std::string HostList::name_of(NodeId host) const {
  const auto found = hosts.find(host);
  return found == hosts.end() || found->second.member.name.empty() ? to_string(host)
                                                                   : found->second.member.name;
}

void HostListMachine::apply(std::span<const Command> commands,
                            EntryId /*last*/,
                            std::span<Bytes> /*results*/) {
  for (const Command& command : commands) {
    if (const auto change = base::decode_record<ListChange>(command.payload)) list_.apply(*change);
    list_.version = command.id;
  }
}

Result<std::unique_ptr<SnapshotSource>> HostListMachine::capture(const SnapshotMeta& meta) {
  return make_snapshot_source(meta, base::encode_record(list_));
}

Result<std::unique_ptr<SnapshotSink>> HostListMachine::restore(const SnapshotMeta& /*meta*/) {
  return make_snapshot_sink([this](const std::string& content) -> Result<void> {
    auto list = base::decode_record<HostList>(Bytes::copy_of(content));
    if (!list) return Error(Errc::damaged, "the list of hosts is malformed");
    list_ = *std::move(list);
    return {};
  });
}

Result<Bytes> HostListMachine::answer_query(const Bytes& query) const {
  const auto known = base::decode_record<EntryId>(query);
  return !query.empty() && known && list_.version <= *known ? Bytes() : base::encode_record(list_);
}

}  // namespace raftkit::placement
