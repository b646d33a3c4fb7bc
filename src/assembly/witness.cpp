#include "assembly/witness.hpp"

#include <algorithm>
#include <cstdint>

namespace raftkit::assembly {

namespace {

constexpr std::size_t kWitnessLogBytes = std::size_t{1} << 20;
/// With one write for each entry, so many entries fill less than a segment.
constexpr std::uint64_t kWitnessSnapshotCount = 5'000;

// The cluster would never accept the conversion, and the member would wait for it forever.
Result<void> check_convertible(const Membership& members, NodeId id) {
  const std::string refusal = "--witness: member " + to_string(id) + " cannot become a witness, ";
  const std::size_t voters = members.voters.size() + (members.is_voter(id) ? 0 : 1);
  const auto others = static_cast<std::size_t>(
      std::count_if(members.members.begin(), members.members.end(), [](const Member& member) {
        return member.is_witness;
      }));
  if (others + 1 > voters / 2) {
    return Error(Errc::invalid_option,
                 refusal + "because " + std::to_string(others + 1) + " witnesses would be a " +
                     "majority of the " + std::to_string(voters) +
                     " voters: start it without --witness, or add a data member first");
  }
  // A member acknowledges nothing until it is converted, so the others must be a quorum.
  if (!members.is_voter(id) || voters > 2) return {};
  return Error(Errc::invalid_option,
               refusal +
                   "because it was added as the second voter, and the cluster cannot commit the "
                   "conversion without it: start it without --witness. Then add the witness as "
                   "another member");
}

}  // namespace

Result<void> check_stored_role(const Identity& identity, const config::MemberOptions& options) {
  if (identity.is_witness == options.witness) return {};
  return Error(Errc::invalid_option,
               "--data-dir " + options.data_dir +
                   (identity.is_witness ? " belongs to a witness: start it with --witness"
                                        : " belongs to a data member: start it without --witness") +
                   ". To change its role, remove the member from the cluster, and add it again "
                   "with an empty --data-dir");
}

Result<void> check_added_role(const Membership& members,
                              NodeId id,
                              const config::MemberOptions& options) {
  if (members.is_witness(id) == options.witness) return {};
  if (options.witness) return check_convertible(members, id);
  return Error(Errc::invalid_option,
               "member " + to_string(id) +
                   " was added as a witness: start it with --witness. To run a data member, remove "
                   "it from the cluster and add it again");
}

Result<void> check_no_state(storage::Disk& disk, const std::string& data_dir) {
  if (!disk.exists(data_dir + "/member/state")) return {};
  return Error(Errc::invalid_option,
               "--witness is set, but " + data_dir +
                   "/member/state was created by a data member: give the witness an empty "
                   "--data-dir");
}

void shrink_for_witness(LogSettings& log) {
  log.segment_bytes = kWitnessLogBytes;
  log.write_buffer_bytes = kWitnessLogBytes;
  log.max_wals = 1;
}

void shrink_for_witness(NodeOptions& node) {
  node.snapshot_count = std::min(node.snapshot_count, kWitnessSnapshotCount);
  // A witness never leads, so no follower catches up from its log.
  node.retained_entries = 0;
  node.retained_bytes = 0;
}

}  // namespace raftkit::assembly
