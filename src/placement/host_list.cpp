#include "placement/host_list.hpp"

#include <algorithm>

#include "raftkit/host_types.hpp"

#include "base/records.hpp"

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

}  // namespace

void HostList::apply(const ListChange& change) {
  change_hosts(*this, change);
  change_groups(*this, change);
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
