#include "storage/wal/checkpoint_reader.hpp"

#include <algorithm>
#include <string>

namespace raftkit::storage::wal {

namespace {

Error bad_checkpoint(const std::string& reason) {
  return {Errc::corrupt_data, "the checkpoint " + reason};
}

}  // namespace

Result<CheckpointContent> read_checkpoint(std::string_view payload) {
  CheckpointContent content;
  auto& groups = content.groups;
  Records records;
  records.checkpoint = [&](Checkpoint state) -> Result<void> {
    if (!groups.empty() && state.group <= groups.back().first.group)
      return bad_checkpoint("lists a group twice or out of order");
    groups.emplace_back(ReplicaId{state.group, NodeId{0}}, std::move(state.log));
    return {};
  };
  records.begun = [&](ReplicaId replica) -> Result<void> {
    if (groups.empty() || groups.back().first != ReplicaId{replica.group, NodeId{0}})
      return bad_checkpoint("names a member that does not follow the record of its group");
    groups.back().first = replica;
    return {};
  };
  records.erased = [&](ReplicaId replica) -> Result<void> {
    if (!content.erased.empty() && replica <= content.erased.back())
      return bad_checkpoint("lists an erased replica twice or out of order");
    content.erased.push_back(replica);
    return {};
  };
  if (auto decoded = decode_records(payload, records); !decoded) return std::move(decoded).error();
  const bool holds_erased = std::any_of(groups.begin(), groups.end(), [&](const auto& group) {
    return group.first.member != NodeId{0} &&
           std::binary_search(content.erased.begin(), content.erased.end(), group.first);
  });
  if (holds_erased) return bad_checkpoint("holds a replica that it also lists as erased");
  return content;
}

Result<void> check_matches(const CheckpointContent& checkpoint,
                           const Groups& groups,
                           const Tombstones& erased) {
  for (const auto& [replica, log] : checkpoint.groups) {
    const auto known = groups.find(replica.group);
    if (known == groups.end() || known->second.member != replica.member ||
        !is_same(known->second.log, log))
      return bad_checkpoint("does not match the earlier segments");
  }
  if (checkpoint.groups.size() != groups.size())
    return bad_checkpoint("holds " + std::to_string(checkpoint.groups.size()) +
                          " groups instead of " + std::to_string(groups.size()));
  if (!std::equal(erased.begin(), erased.end(), checkpoint.erased.begin(), checkpoint.erased.end()))
    return bad_checkpoint("lists other erased replicas than the earlier segments");
  return {};
}

}  // namespace raftkit::storage::wal
