// From what is on disk to what a driver wakes up with.
#pragma once

#include <functional>

#include "raftkit/log_storage.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/state_machine.hpp"

#include "core/lineage.hpp"
#include "core/witness_role.hpp"
#include "driver/recovered.hpp"
#include "driver/reports/data_loss.hpp"

namespace raftkit::driver {

struct RecoverOptions {
  GroupId group;
  StateMachineKind kind = StateMachineKind::in_memory;
  Index state_machine_applied;  ///< on_disk: what it says it includes
  core::WitnessRole role = {};
  const Remedies* remedies = &kNodeRemedies;
  bool is_forced = false;  ///< the operator accepts a loss of data
  /// A missing or damaged state, or a lost entry, is no error if the log names another data member.
  bool may_repair = false;
  std::optional<Error> damage = {};       ///< what the state machine has reported
  std::optional<bool> has_sessions = {};  ///< as in MemberSettings
  bool is_typed = false;                  ///< as in MemberSettings
};

/// Returns the term of the entry at `index`, which must not lie after the end of the log.
[[nodiscard]] std::optional<Term> term_of(const LoadedLog& loaded, Index index);

/// Calls `visit` for the entries [first, last]. Errors: those of the log and of `visit`.
[[nodiscard]] Result<void> for_each_entry(LogStorage& log,
                                          GroupId group,
                                          Index first,
                                          Index last,
                                          const std::function<Result<void>(Entry)>& visit);

/// Returns the first write of a log that begins after `snapshot`.
[[nodiscard]] PersistBatch first_batch(GroupId group, const SnapshotMeta& snapshot);

/// Saves the state of a state machine in memory as the snapshot `seed`. Errors: as
/// bootstrap_from_seed().
[[nodiscard]] Result<void> save_seed(StateMachine& state_machine,
                                     SnapshotStore& snapshots,
                                     const SnapshotMeta& seed);

/// Writes the first record of a new log: a snapshot at index 1, term 1 that holds nothing but the
/// membership, the same on every member, so that all logs begin alike. Errors: those of the log ·
/// command_too_large: snapshots could not hold this membership.
[[nodiscard]] Result<void> bootstrap(LogStorage& log,
                                     GroupId group,
                                     const MembershipPtr& membership);

/// Checks that a new log can begin after `seed.last`, with `seed.membership`.
/// Errors: invalid_argument · command_too_large: as bootstrap().
[[nodiscard]] Result<void> check_seed(const SnapshotMeta& seed);

/// These check a state machine before a new log is begun for it, with a seed that ends at
/// `expected` or without one. Errors: state_machine_failed · corrupt_data.
[[nodiscard]] Result<void> check_installed(StateMachine& state_machine, Index expected);
[[nodiscard]] Result<void> check_empty(StateMachine& state_machine);

/// Begins the log of a single Node whose members all start from the same data. `state_machine` must
/// hold those data already, as of `seed.last`. If it is in memory, its state is first saved in
/// `snapshots`. The call can be repeated after a crash.
/// Errors: as check_seed() · those of the stores · state_machine_failed · not_supported: a state
/// machine in memory has no capture().
[[nodiscard]] Result<void> bootstrap_from_seed(LogStorage& log,
                                               SnapshotStore& snapshots,
                                               StateMachine& state_machine,
                                               const SnapshotMeta& seed,
                                               std::int64_t unix_seconds);

/// As bootstrap(), for a member that was added to a group that runs: a log that no leader can
/// continue, so that it begins with a snapshot, which says who the members are. The leader calls
/// it.
[[nodiscard]] Result<void> begin_to_join(LogStorage& log, GroupId group);

/// What keeps the other members out after a forced recovery: the caller's new cluster ID, or
/// era.hpp.
enum class Fence : std::uint8_t { by_cluster_id, by_era };

struct Survival {
  Fence fence = Fence::by_cluster_id;
  std::uint64_t known_era = 0;  ///< A new era is also above this one.
  bool has_sessions = false;
  std::int64_t unix_seconds = 0;
};

/// What to write to `log` so that `self` is the only member of its group: for when most members
/// are gone for good. All that the log holds is committed then, since any of it may have been
/// acknowledged. A member that the log removes is added again, at the peer URLs of `self` unless
/// the log still knows its own. Nothing if the committed log leaves it the only one already,
/// and needs neither a new term nor the end of a verdict.
/// Errors: those of the log · corrupt_data · invalid_argument: it was added and has no data yet ·
/// is_witness.
[[nodiscard]] Result<std::optional<PersistBatch>> plan_to_survive(LogStorage& log,
                                                                  GroupId group,
                                                                  const Member& self,
                                                                  const Survival& how = {});

/// Returns the membership after all entries of a log that exists, committed or not. Errors: those
/// of the log.
[[nodiscard]] Result<MembershipPtr> newest_membership(LogStorage& log, GroupId group);

/// What a log says about its own member.
struct StoredMember {
  HardState hard_state;
  std::uint64_t founding_digest = 0;
  std::optional<bool>
      is_witness;  ///< empty: it has joined, and has not received its membership yet
  std::optional<core::Mark> mark = {};  ///< the last committed one
};
/// Errors: those of the log · not_found.
[[nodiscard]] Result<StoredMember> describe_stored(LogStorage& log, GroupId group, NodeId member);

/// Returns false if the log reaches back to the founding, and has never had a second member.
/// Errors: those of the log.
[[nodiscard]] Result<bool> may_have_had_peers(LogStorage& log, GroupId group);

/// Reads the log back and fits the state machine to it: the commit index is at least what was
/// applied, the membership is as of the applied index, and a snapshot that was received but not
/// installed is due. Stored snapshots that nobody needs any more are removed. Errors: those of the
/// stores · not_found: the log was never written · not_supported: it was written by a newer version
/// · corrupt_data: the parts do not fit, e.g. because one of the directories was deleted or
/// replaced by an older copy · invalid_option: the log belongs to a member of the other role,
/// or differs in the use of sessions.
[[nodiscard]] Result<Recovered> recover(LogStorage& log,
                                        SnapshotStore& snapshots,
                                        const RecoverOptions& options);

}  // namespace raftkit::driver
