#include "testing/simulation/checks/witness_checks.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "testing/simulation/hosts/sim_replica.hpp"

namespace raftkit::testing {

namespace {

bool holds_command(const Entry& entry) {
  const bool is_about_members =
      entry.type == EntryType::membership || entry.type == EntryType::member_update;
  return !is_about_members && !entry.payload.empty();
}

/// The checks count for themselves, because the core's arithmetic may be what is wrong.
template <class Counts>
bool are_most(const std::vector<NodeId>& voters, const Counts& counts) {
  return 2 * static_cast<std::size_t>(std::ranges::count_if(voters, counts)) > voters.size();
}

template <class Counts>
bool are_quorum(const Membership& members, const Counts& counts) {
  return are_most(members.voters, counts) &&
         (!members.is_joint() || are_most(members.voters_outgoing, counts));
}

}  // namespace

// --- what a witness does and gets (W1, W3, W6)

void WitnessChecks::stores(const PersistBatch& batch) const {
  for (const Entry& entry : batch.append) {
    require(is_witness_ ? !holds_command(entry) : entry.type != EntryType::hollow,
            "witness role: ",
            member_,
            is_witness_ ? " is a witness, and stores the command "
                        : " is a data member, and stores the hollow entry ",
            entry.id);
  }
  group_->marks.hit_if(is_witness_ && batch.snapshot, "witness: installs a snapshot");
}

void WitnessChecks::sends(const Envelope& envelope, const Membership& known) const {
  require(!is_witness_ || !std::holds_alternative<VoteRequest>(envelope.message),
          "witness role: ",
          member_,
          " is a witness, and asks for votes");
  const auto* append = std::get_if<AppendRequest>(&envelope.message);
  if (append == nullptr || !known.is_witness(envelope.to)) return;
  require(std::none_of(append->entries.begin(), append->entries.end(), holds_command),
          "witness role: ",
          member_,
          " sends a command to the witness ",
          envelope.to);
  const LogImage& own = checks().durable_log(member_);
  if (append->entries.empty() || own.hard.term != envelope.term) return;
  const EntryId last = append->entries.back().id;
  require(last.index <= append->commit || own.covers(last),
          "witness ahead: the leader ",
          member_,
          " sends a witness ",
          last,
          ", which is neither committed nor durable on the leader");
}

void WitnessChecks::sends_snapshot_to_witness(SnapshotSource& source) const {
  std::array<std::byte, 1> first{};
  const auto bytes = source.read(first);
  require(bytes && *bytes == 0,
          "witness role: ",
          member_,
          " sends the content of a snapshot to a witness");
}

void WitnessChecks::takes_role(Role role) const {
  require(!is_witness_ || role == Role::follower,
          "witness role: ",
          member_,
          " is a witness, and campaigns");
}

// --- what a leader commits (W4, W9)

void WitnessChecks::flushed(const driver::Driver& driver, hub::Replica::State state) {
  if (driver.soft_state().role != Role::leader) return;
  check_committed_memberships();
  const RaftStatus status = driver.status();
  Seen before = std::exchange(seen_,
                              {status.term,
                               status.commit,
                               status.membership,
                               status.relies_on_witness,
                               state == hub::Replica::State::asleep});
  if (before.term != seen_.term) before = {seen_.term, {}, seen_.members};
  count_changes(before);
  if (!seen_.relies && seen_.members->has_witness()) check_in_step(before);
}

void WitnessChecks::count_changes(const Seen& before) const {
  SimMarks& marks = group_->marks;
  marks.hit_if(before.relies && !seen_.relies, "witness: leader stops relying on it");
  if (!seen_.relies) return;
  marks.hit_if(!before.relies, "witness: leader relies on it");
  marks.hit_if(seen_.sleeps && !before.sleeps,
               "witness: leader falls asleep while it relies on it");
  marks.hit_if(seen_.members->voters != before.members->voters,
               "witness: voters change while the leader relies on it");
}

void WitnessChecks::check_in_step(const Seen& before) const {
  const LogImage& log = checks().written_log(member_);
  const bool has_own_commit = seen_.commit >= log.base().index && seen_.commit <= log.last() &&
                              log.id_at(seen_.commit).term == seen_.term;
  if (!has_own_commit) return;
  const Membership& members = *seen_.members;
  std::vector<EntryId> entries{log.id_at(seen_.commit)};
  for (const Member& member : members.members) {
    if (!member.is_witness) continue;
    const LogImage& its = checks().written_log(member.id);
    if (its.id_at(its.last()).term == seen_.term) entries.push_back(its.id_at(its.last()));
  }
  // A later change of the members may leave an entry on fewer than a data quorum of the new ones.
  const bool is_news = seen_.commit > before.commit || before.relies;
  for (const EntryId entry : entries) {
    const auto lacks_it = [&](NodeId voter) { return !has_copy(members, voter, entry); };
    const bool needs_quorum = is_news && entry.index >= seen_.commit;
    const bool has_quorum =
        is_on_data_quorum(members, entry) || is_on_data_quorum(*before.members, entry);
    require(!are_quorum(members, lacks_it) && (has_quorum || !needs_quorum),
            "in step: the leader ",
            member_,
            " does not report that it relies on a witness, but ",
            entry,
            entry.index > seen_.commit ? " is on a witness" : " is committed",
            " and not durable on a quorum of data voters");
  }
}

bool WitnessChecks::has_copy(const Membership& members, NodeId member, EntryId entry) const {
  return !members.is_witness(member) && checks().durable_log(member).covers(entry);
}

bool WitnessChecks::is_on_data_quorum(const Membership& members, EntryId entry) const {
  return are_quorum(members, [&](NodeId voter) { return has_copy(members, voter, entry); });
}

// --- memberships (W2, W7)

void WitnessChecks::check_committed_memberships() {
  const ClusterOracle& oracle = checks().oracle();
  for (; checked_ < oracle.last_chosen(); ++checked_) {
    if (oracle.members_at(checked_ + 1) != oracle.members_at(checked_))
      check_membership_at(checked_ + 1);
  }
}

void WitnessChecks::check_membership_at(Index index) const {
  const SnapshotMeta now = checks().oracle().meta_at(index);
  const Membership& members = *now.membership;
  const auto is_witness = [&](NodeId member) { return members.is_witness(member); };
  require(!are_most(members.voters, is_witness) && !are_most(members.voters_outgoing, is_witness),
          "witness members: the witnesses are a majority after ",
          now.last);
  for (const Member& member : members.members) {
    // A witness may be a learner only before its conversion.
    const bool fits = group_->replicas.at(member.id)->is_witness()
                          ? member.is_witness == members.is_voter(member.id)
                          : !member.is_witness;
    require(fits, "witness members: ", member.id, " has the wrong role after ", now.last);
  }
  const auto keeps_copy = [&](const Member& member) {
    return members.is_voter(member.id) && has_copy(members, member.id, now.last);
  };
  require(std::ranges::any_of(members.members, keeps_copy),
          "last copy: the change ",
          now.last,
          " is committed, but is not durable on any data voter that remains");
}

}  // namespace raftkit::testing
