#include "storage/wal/group_index.hpp"

#include <utility>

namespace raftkit::storage::wal {

GroupIndex::GroupIndex(Groups groups, Tombstones erased)
    : groups_(std::move(groups)),
      erased_(std::move(erased)),
      checkpoint_bytes_(checkpoint().size()),
      version_(erased_.empty() ? kFirstVersion : kReplicaVersion) {
  for (auto& [id, group] : groups_) {
    if (group.member != NodeId{0}) version_ = kReplicaVersion;
    share_founders(group.log.snapshot);
    set_holder(id, group, group.oldest_segment().value_or(0));
  }
}

void GroupIndex::update(std::map<GroupId, LoadedLog>& logs, std::span<const WrittenBatch> batches) {
  for (auto& [id, log] : logs) {
    LoadedLog& present = find_or_add(id).log;
    if (present.snapshot.membership == log.snapshot.membership) {
      // This is the usual case, and it need not encode the membership.
      checkpoint_bytes_ += kTermRunBytes * log.terms.size();
      checkpoint_bytes_ -= kTermRunBytes * present.terms.size();
    } else {
      checkpoint_bytes_ += checkpoint_record_bytes(log);
      checkpoint_bytes_ -= checkpoint_record_bytes(present);
      share_founders(log.snapshot);
    }
    present = std::move(log);
  }
  for (const auto& [batch, stored] : batches)
    groups_.at(batch->group).took(*batch, stored, is_single());
  for (const auto& changed : logs) {
    Group& group = groups_.at(changed.first);
    group.forget_compacted();
    set_holder(changed.first, group, group.oldest_segment().value_or(0));
  }
}

void GroupIndex::begin(const ReplicaId& replica) {
  find_or_add(replica.group).member = replica.member;
  checkpoint_bytes_ += kReplicaRecordBytes;
  version_ = kReplicaVersion;
}

void GroupIndex::erase(const ReplicaId& replica) {
  if (erased_.insert(replica).second) checkpoint_bytes_ += kReplicaRecordBytes;
  version_ = kReplicaVersion;
  const auto found = groups_.find(replica.group);
  if (found == groups_.end() || !erases(replica, found->second.member)) return;
  Group& group = found->second;
  checkpoint_bytes_ -= checkpoint_record_bytes(group.log);
  if (group.member != NodeId{0}) checkpoint_bytes_ -= kReplicaRecordBytes;
  set_holder(replica.group, group, 0);
  groups_.erase(found);
}

const Group* GroupIndex::find(GroupId group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

LogCatalog GroupIndex::catalog() const {
  LogCatalog all{{}, {erased_.begin(), erased_.end()}};
  all.stored.reserve(groups_.size());
  for (const auto& [id, group] : groups_)
    all.stored.push_back({id, group.member});
  return all;
}

std::optional<std::uint64_t> GroupIndex::oldest_segment() const {
  return holders_.empty() ? std::nullopt : std::optional(holders_.begin()->first);
}

std::vector<LogHolder> GroupIndex::holders_of(std::uint64_t sequence) const {
  std::vector<LogHolder> holders;
  const auto found = holders_.find(sequence);
  if (found == holders_.end()) return holders;
  holders.reserve(found->second.size());
  for (const GroupId id : found->second) {
    const Group& group = groups_.at(id);
    holders.push_back(
        {id, group.live_bytes(), group.places.first_after(sequence).value_or(group.log.last + 1)});
  }
  return holders;
}

/// A group keeps its first membership until it takes a snapshot, which an idle one never does. The
/// groups that were founded on the same hosts share one copy.
void GroupIndex::share_founders(SnapshotMeta& snapshot) {
  constexpr std::size_t most_kinds = 256;
  if (snapshot.last.index != Index{1}) return;
  if (founders_.size() == most_kinds) founders_.clear();
  const std::string encoded(encode(*snapshot.membership).view());
  snapshot.membership = founders_.try_emplace(encoded, snapshot.membership).first->second;
}

Group& GroupIndex::find_or_add(GroupId id) {
  const auto [found, is_new] = groups_.try_emplace(id);
  if (is_new) checkpoint_bytes_ += checkpoint_record_bytes(found->second.log);
  return found->second;
}

void GroupIndex::set_holder(GroupId id, Group& group, std::uint64_t sequence) {
  if (group.held_segment == sequence) return;
  if (const auto before = holders_.find(group.held_segment); before != holders_.end()) {
    before->second.erase(id);
    if (before->second.empty()) holders_.erase(before);
  }
  if (sequence != 0) holders_[sequence].insert(id);
  group.held_segment = sequence;
}

}  // namespace raftkit::storage::wal
