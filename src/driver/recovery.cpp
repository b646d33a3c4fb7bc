#include "driver/recovery.hpp"

#include <algorithm>

#include "base/session_use.hpp"
#include "core/membership_changer.hpp"
#include "driver/driver_state.hpp"
#include "driver/log/snapshot_steps.hpp"
#include "driver/peers/era.hpp"
#include "driver/repair/survey.hpp"
#include "driver/reports/data_loss.hpp"
#include "driver/requests/publication.hpp"

namespace raftkit::driver {

namespace {

constexpr std::size_t kReadBytes = std::size_t{4} << 20;

Error does_not_fit(const std::string& what, const Remedies& remedies) {
  return {Errc::corrupt_data,
          what +
              ". If a directory was deleted or replaced by an older copy, this member cannot "
              "continue: " +
              remedies.replace};
}

MembershipPtr after_entries(const InitialState& initial, std::optional<Index> last = {}) {
  MembershipPtr members = initial.membership;
  for (const Entry& entry : initial.entries) {
    if (last && entry.id.index > *last) break;
    if (entry.id.index <= initial.applied || entry.type == EntryType::normal) continue;
    if (auto after = core::after_entry(members, entry)) members = *std::move(after);
  }
  return members;
}

/// Notes what the member has published about itself in earlier runs. An entry that removes the
/// member, or shortens its promise, releases it from nothing while it may still be replaced.
void note_publication(Recovered& recovered, NodeId member) {
  const InitialState& initial = recovered.initial;
  MembershipPtr members = initial.membership;
  const auto note = [&](Index index) {
    const Member* self = members->find(member);
    if (self == nullptr) return;
    if (initial.hard_state.voted_for == base::kMistypedStore && self->store != StoreId{0})
      recovered.acquitting_store = self->store;
    recovered.origin = origin_of(*self);
    recovered.was_published = self->store != StoreId{0};
    recovered.promise_milliseconds =
        std::max(index > initial.hard_state.commit ? recovered.promise_milliseconds : 0,
                 self->settings.promise_milliseconds);
  };
  note(initial.applied);
  for (const Entry& entry : initial.entries) {
    if (entry.id.index <= initial.applied || entry.type == EntryType::normal) continue;
    if (auto after = core::after_entry(members, entry)) members = *std::move(after);
    note(entry.id.index);
  }
}

/// A leader's mark precedes every publication, which registers the member's store.
bool lacks_lineage(const SnapshotMeta& snapshot) {
  const auto is_published = [](const Member& each) { return each.store != StoreId{0}; };
  return snapshot.last != kBootstrap && snapshot.membership->lineage.empty() &&
         std::ranges::any_of(snapshot.membership->members, is_published);
}

/// The core must not see the verdict, or it would write it again after it has been lifted.
void take_verdict(Recovered& recovered) {
  std::optional<NodeId>& vote = recovered.initial.hard_state.voted_for;
  if (!vote || recovered.initial.membership->contains(*vote)) return;
  recovered.verdict = base::Verdict::in_vote(vote);
  if (recovered.verdict) vote = base::kUnknownVote;
}

/// The stored snapshot to start from: the one that the log names or, if that is gone, the newest
/// one that the log can continue. A snapshot holds only what is committed, so any will do.
std::optional<SnapshotMeta> find_stored(const LoadedLog& loaded,
                                        const std::vector<SnapshotMeta>& stored) {
  std::optional<SnapshotMeta> best;
  for (const SnapshotMeta& meta : stored) {
    if (meta.last == loaded.snapshot.last) return meta;
    const bool fits = meta.last.index >= loaded.snapshot.last.index &&
                      meta.last.index <= loaded.last &&
                      term_of(loaded, meta.last.index) == meta.last.term;
    if (fits && (!best || meta.last.index > best->last.index)) best = meta;
  }
  return best;
}

/// Best effort: what stays costs room, nothing else.
void remove_others(SnapshotStore& snapshots, const std::optional<SnapshotMeta>& needed) {
  const auto stored = snapshots.list();
  if (!stored) return;
  for (const SnapshotMeta& meta : *stored) {
    if (!needed || meta.last != needed->last) (void)snapshots.remove(meta.last);
  }
}

/// The state machine's starting point, and the snapshot it needs first.
struct Start {
  Index applied;
  std::optional<SnapshotMeta> restore;
  std::optional<Error> damage = {};
};

Result<Start> find_start(const LoadedLog& loaded,
                         SnapshotStore& snapshots,
                         const RecoverOptions& options) {
  const Index snapshot = loaded.snapshot.last.index;
  const bool on_disk = options.kind == StateMachineKind::on_disk;
  const Index applied = on_disk ? options.state_machine_applied : Index{0};
  if (applied > loaded.last) {
    return does_not_fit("the state machine has applied index " + to_string(applied) +
                            ", but the log ends at " + to_string(loaded.last),
                        *options.remedies);
  }
  if (options.damage)
    return Start{snapshot, {}, Error(Errc::corrupt_data, options.damage->message())};
  if (applied >= snapshot) return Start{applied, std::nullopt};
  if (loaded.snapshot.last == kBootstrap) {
    const auto empty = on_disk ? Errc::not_found : snapshots.open(kBootstrap);
    const bool is_saved = empty || empty.error() != Errc::not_found;
    return Start{snapshot, is_saved ? std::optional(loaded.snapshot) : std::nullopt};
  }
  auto stored = snapshots.list();
  if (!stored && stored.error() == Errc::corrupt_data) {
    // The damaged file may be one that nothing needs.
    if (options.may_repair && snapshots.open(loaded.snapshot.last))
      return Start{snapshot, loaded.snapshot};
    return Start{snapshot, {}, stored.error()};
  }
  if (!stored) return std::move(stored).error();
  if (auto found = find_stored(loaded, *stored)) {
    const Index last = found->last.index;
    return Start{last, *std::move(found)};
  }
  return Start{
      snapshot,
      {},
      Error(Errc::corrupt_data,
            "the log starts from the snapshot at index " + to_string(snapshot) + ", but " +
                (on_disk ? "the state machine has applied only up to index " + to_string(applied)
                         : "there is no such snapshot"))};
}

/// The runs before `first_in_memory`.
std::vector<TermRun> older_terms(const std::vector<TermRun>& terms, Index first_in_memory) {
  std::vector<TermRun> older;
  std::copy_if(terms.begin(), terms.end(), std::back_inserter(older), [&](const TermRun& run) {
    return run.first < first_in_memory;
  });
  return older;
}

/// Changes of the membership that are committed as they are written.
class Decree {
 public:
  /// They follow `last` in a new term.
  Decree(GroupId group, EntryId last, MembershipPtr members)
      : members_(std::move(members)), last_{Term{last.term.value + 1}, last.index} {
    batch_.group = group;
  }

  [[nodiscard]] const Membership& members() const { return *members_; }

  Result<void> add(const MembershipChange& change) {
    ++last_.index;
    batch_.append.push_back({last_, EntryType::membership, encode(change)});
    auto after = core::after_entry(members_, batch_.append.back());
    if (!after) return std::move(after).error();
    members_ = *std::move(after);
    return {};
  }
  Result<void> add(MemberOperation operation, NodeId member) {
    MembershipChange change;
    change.steps.push_back({operation, {member, {}, {}, {}, {}}, true});
    return add(change);
  }

  PersistBatch take() {
    batch_.hard_state = HardState{last_.term, std::nullopt, last_.index};
    batch_.sync_hard_state = true;
    return std::move(batch_);
  }

 private:
  MembershipPtr members_;
  EntryId last_;
  PersistBatch batch_;
};

/// The membership after all that the log holds, committed or not.
struct NewestMembers {
  MembershipPtr members;
  bool is_committed = true;
  Member survivor;  // as it was last described
};

Result<NewestMembers> newest_members(LogStorage& log,
                                     GroupId group,
                                     const LoadedLog& loaded,
                                     const Member& survivor) {
  NewestMembers newest{loaded.snapshot.membership, true, survivor};
  MembershipPtr& members = newest.members;
  const auto follow = [&](const Entry& entry) -> Result<void> {
    if (entry.type == EntryType::normal) return {};
    if (entry.type == EntryType::membership && entry.id.index > loaded.hard_state.commit)
      newest.is_committed = false;
    if (const Member* known = members->find(survivor.id)) newest.survivor = *known;
    auto after = core::after_entry(members, entry);
    if (!after) return std::move(after).error();
    members = *std::move(after);
    return {};
  };
  auto walked = for_each_entry(log, group, loaded.snapshot.last.index + 1, loaded.last, follow);
  if (!walked) return std::move(walked).error();
  if (const Member* known = members->find(survivor.id)) newest.survivor = *known;
  return newest;
}

/// A data member's log need not hold a command yet. Then only its publication shows the role.
Result<void> check_published_role(const InitialState& initial, const core::WitnessRole& role) {
  return role.is_witness ? role.check(*after_entries(initial)) : Result<void>();
}

bool has_other_copy(const Membership& members, NodeId self) {
  return std::ranges::any_of(
      members.all(), [&](NodeId each) { return each != self && !members.is_witness(each); });
}

Result<void> check_repairable(const Error& damage,
                              const InitialState& initial,
                              const RecoverOptions& options) {
  const MembershipPtr members = after_entries(initial);
  const bool is_joining = members->voters.empty();
  // A member whose removal is not committed may stay.
  const bool has_source =
      is_joining || has_other_copy(*members, options.role.id) ||
      has_other_copy(*after_entries(initial, initial.hard_state.commit), options.role.id);
  if (options.may_repair && !options.role.is_witness && has_source) return {};
  return does_not_fit(damage.message(), *options.remedies);
}

/// A state machine may have had sessions before it began to show their clock, and earlier releases
/// have published nothing. So the commands in the log decide whether it may have them now.
Result<void> check_sessions(LogStorage& log,
                            const LoadedLog& found,
                            const Membership& members,
                            const RecoverOptions& options) {
  if (options.has_sessions && base::published_typed(members, options.role.id) == !options.is_typed)
    return base::differs_in_typing(options.is_typed);
  const bool has_sessions = options.has_sessions.value_or(false);
  const auto published = base::published_sessions(members, options.role.id);
  if (!options.has_sessions || published.value_or(false) == has_sessions) return {};
  if (!has_sessions) return base::differs_in_sessions(false);
  bool lacks_sessions = published.has_value();
  const auto look = [&](const Entry& entry) -> Result<void> {
    if (entry.type != EntryType::normal || entry.payload.empty()) return {};
    lacks_sessions = !entry.payload.view().starts_with(base::kSessionRequestMagic);
    return lacks_sessions ? Result<void>() : Errc::stopped;  // One request is proof enough.
  };
  static_cast<void>(for_each_entry(log, options.group, found.base.index + 1, found.last, look));
  return lacks_sessions ? base::differs_in_sessions(true) : Result<void>();
}

Result<Recovered> recover_whole(LogStorage& log,
                                const LoadedLog& found,
                                SnapshotStore& snapshots,
                                const RecoverOptions& options) {
  const auto start = find_start(found, snapshots, options);
  if (!start) return start.error();
  if (!start->restore && options.state_machine_applied > start->applied) {
    return Error(Errc::state_machine_failed,
                 "StateMachine::applied_index() is " + to_string(options.state_machine_applied) +
                     ", but kind() is in_memory, so these commands would be applied again. Return "
                     "StateMachineKind::on_disk from kind(), or start with an empty state machine");
  }

  Recovered recovered;
  recovered.snapshot = start->restore ? *start->restore : found.snapshot;
  recovered.restore = start->restore;
  recovered.members_since = recovered.snapshot.last.index;
  recovered.lacks_lineage = lacks_lineage(found.snapshot) || lacks_lineage(recovered.snapshot);
  InitialState& initial = recovered.initial;
  initial.hard_state = found.hard_state;
  initial.base = found.base;
  initial.applied = start->applied;
  initial.membership = recovered.snapshot.membership;

  // What the state machine already holds still has to be walked over for the membership as of that
  // index.
  const auto activate = [&](const Entry& entry) -> Result<void> {
    if (entry.id.index <= recovered.snapshot.last.index) return core::check_known(entry);
    recovered.applied_bytes += entry.size_bytes();
    if (auto fits = options.role.check(entry); !fits) return fits;
    if (entry.type == EntryType::normal) return {};
    auto after = core::after_entry(initial.membership, entry);
    if (!after) return std::move(after).error();
    if (!have_same_members(*initial.membership, **after)) recovered.members_since = entry.id.index;
    initial.membership = *std::move(after);
    return {};
  };
  auto walked =
      for_each_entry(log, options.group, found.snapshot.last.index + 1, start->applied, activate);
  if (!walked) return std::move(walked).error();

  const Index first_in_memory =
      std::min(start->applied + 1, std::max(found.last, found.base.index + 1));
  const auto keep = [&](Entry entry) -> Result<void> {
    if (auto known = core::check_known(entry); !known) return known;
    if (auto fits = options.role.check(entry); !fits) return fits;
    initial.entries.push_back(std::move(entry));
    return {};
  };
  walked = for_each_entry(log, options.group, first_in_memory, found.last, keep);
  note_publication(recovered, options.role.id);
  take_verdict(recovered);
  if (walked) walked = check_published_role(initial, options.role);
  if (walked) walked = check_sessions(log, found, *after_entries(initial), options);
  if (walked && start->damage) walked = check_repairable(*start->damage, initial, options);
  if (!walked) return std::move(walked).error();
  initial.older_terms = older_terms(found.terms, first_in_memory);

  const auto applied_term = term_of(found, start->applied);
  if (!applied_term) {
    return does_not_fit("the log begins after index " + to_string(found.base.index) +
                            ", but the state machine has applied only up to index " +
                            to_string(start->applied),
                        *options.remedies);
  }
  recovered.applied_id = {*applied_term, start->applied};
  recovered.damage = start->damage;
  recovered.lacks_empty_state = options.kind == StateMachineKind::in_memory &&
                                !options.role.is_witness && !start->restore && !start->damage &&
                                found.snapshot.last == kBootstrap;
  if (!recovered.damage) remove_others(snapshots, recovered.restore);
  return recovered;
}

/// Returns what a LogRepair starts with, or `refusal` if the log has no lost entries.
Result<Recovered> recover_intact_part(LogStorage& log,
                                      const LoadedLog& found,
                                      const RecoverOptions& options,
                                      const Error& refusal) {
  // The log is an older copy, and may lack a vote. A fetched state would hide that.
  if (options.state_machine_applied > found.last) return refusal;
  auto seen = survey(log, options.group, found, options.role.id);
  if (!seen || seen->lost.first == Index{0}) return refusal;
  const SnapshotMeta& intact = seen->intact;
  Recovered recovered;
  recovered.snapshot = intact;
  recovered.applied_id = recovered.initial.base = intact.last;
  recovered.initial.hard_state = found.hard_state;
  recovered.initial.hard_state.commit = recovered.initial.applied = intact.last.index;
  recovered.initial.membership = intact.membership;
  recovered.lost = std::move(seen->lost);
  note_publication(recovered, options.role.id);
  take_verdict(recovered);
  recovered.members_since = intact.last.index;
  if (!seen->has_unknown_member && !has_other_copy(*seen->newest, options.role.id) &&
      !has_other_copy(*seen->committed, options.role.id)) {
    return Error(Errc::corrupt_data,
                 refusal.message() +
                     ". The group has no other data member: keep this data directory, and start a "
                     "new cluster from its state or from a backup");
  }
  if (!options.may_repair)
    return Error(Errc::corrupt_data,
                 refusal.message() + ". Set max_repairs above 0, or " + options.remedies->replace);
  return recovered;
}

Result<void> begin_after(LogStorage& log, GroupId group, const SnapshotMeta& snapshot) {
  const PersistBatch batch = first_batch(group, snapshot);
  return log.write({&batch, 1});
}

/// A mark is its term's first entry, or follows an empty one.
std::optional<core::Mark> committed_mark(LogStorage& log, GroupId group, const LoadedLog& loaded) {
  const Index commit = std::min(loaded.hard_state.commit, loaded.last);
  auto mark = core::mark_at(loaded.snapshot.membership->lineage, loaded.snapshot.last.index);
  Index first;
  for (const TermRun& run : loaded.terms) {
    if (run.first <= commit) first = run.first;
  }
  if (first <= loaded.snapshot.last.index) return mark;
  // The start reports an entry that cannot be read.
  static_cast<void>(
      for_each_entry(log, group, first, std::min(first + 1, commit), [&](const Entry& entry) {
        if (const auto found = core::mark_of(entry)) mark = found;
        return Result<void>();
      }));
  return mark;
}

}  // namespace

std::optional<Term> term_of(const LoadedLog& loaded, Index index) {
  if (index == loaded.base.index) return loaded.base.term;
  std::optional<Term> term;
  for (const TermRun& run : loaded.terms) {
    if (run.first <= index) term = run.term;
  }
  return term;
}

Result<void> for_each_entry(LogStorage& log,
                            GroupId group,
                            Index first,
                            Index last,
                            const std::function<Result<void>(Entry)>& visit) {
  while (first <= last) {
    auto entries = log.read({.group = group,
                             .first = first,
                             .last = last,
                             .max_bytes = kReadBytes,
                             .accepts_lost = true});
    if (!entries) return std::move(entries).error();
    if (entries->empty() || entries->front().id.index != first) {
      return does_not_fit("the log has no entry " + to_string(first),
                          group == GroupId{0} ? kNodeRemedies : kHostRemedies);
    }
    first = entries->back().id.index + 1;
    for (Entry& entry : *entries) {
      if (auto visited = visit(std::move(entry)); !visited) return visited;
    }
  }
  return {};
}

PersistBatch first_batch(GroupId group, const SnapshotMeta& snapshot) {
  PersistBatch batch;
  batch.group = group;
  batch.snapshot = snapshot;
  batch.hard_state = HardState{snapshot.last.term, std::nullopt, snapshot.last.index};
  batch.sync_hard_state = true;
  return batch;
}

Result<void> save_seed(StateMachine& state_machine,
                       SnapshotStore& snapshots,
                       const SnapshotMeta& seed) {
  const SnapshotSteps steps(state_machine, StateMachineKind::in_memory, snapshots);
  const auto state = steps.capture(seed);
  if (state) return steps.write(**state, seed);
  if (state.error() != Errc::not_supported) return state.error();
  return Error(Errc::not_supported,
               "a state machine in memory needs capture() and restore() to start from a seed");
}

Result<void> bootstrap(LogStorage& log, GroupId group, const MembershipPtr& membership) {
  if (auto fits = core::check_growth({}, *membership); !fits) return fits;
  return begin_after(log, group, {kBootstrap, membership});
}

Result<void> check_seed(const SnapshotMeta& seed) {
  // Recovery takes a snapshot at kBootstrap for empty, and a leader would send a new member only
  // the log after it. The upper limit leaves the cluster room to count on.
  constexpr std::uint64_t limit = std::uint64_t{1} << 62;
  const auto [term, index] = seed.last;
  if (term < kBootstrap.term || index <= kBootstrap.index || term.value > limit ||
      index.value > limit) {
    return Error(Errc::invalid_argument,
                 "a seed cannot end at term " + to_string(term) + " and index " + to_string(index) +
                     ": the term must be from 1 to 2^62, and the index from 2 to 2^62");
  }
  if (seed.membership->has_witness()) {
    return Error(Errc::invalid_argument,
                 "a cluster that starts from existing data cannot have a witness among its initial "
                 "members: start it without one, and add the witness afterwards");
  }
  return core::check_growth({}, *seed.membership);
}

Result<void> check_installed(StateMachine& state_machine, Index expected) {
  if (state_machine.kind() != StateMachineKind::on_disk) return {};
  const auto applied = state_machine.applied_index();
  if (!applied) return applied.error();
  if (*applied == expected) return {};
  return Error(Errc::state_machine_failed,
               "after Seed::install the state machine is at index " + to_string(*applied) +
                   ", but it must store the index of the SnapshotMeta, which is " +
                   to_string(expected));
}

Result<void> check_empty(StateMachine& state_machine) {
  const auto applied = state_machine.applied_index();
  if (!applied) return applied.error();
  if (state_machine.kind() != StateMachineKind::on_disk || *applied <= kBootstrap.index) return {};
  return Error(Errc::corrupt_data,
               "the state machine has applied index " + to_string(*applied) +
                   ", but the log is new. A new member needs an empty state machine, or a seed");
}

Result<void> bootstrap_from_seed(LogStorage& log,
                                 SnapshotStore& snapshots,
                                 StateMachine& state_machine,
                                 const SnapshotMeta& seed,
                                 std::int64_t unix_seconds) {
  if (auto valid = check_seed(seed); !valid) return valid;
  if (state_machine.kind() == StateMachineKind::in_memory) {
    if (auto saved = save_seed(state_machine, snapshots, seed); !saved) return saved;
  }
  PersistBatch batch = first_batch({}, seed);
  batch.hard_state.value().term =
      first_term_after(seed.last.term, state_machine.clock_of_sessions() != nullptr, unix_seconds);
  return log.write({&batch, 1});
}

Result<void> begin_to_join(LogStorage& log, GroupId group) {
  return begin_after(log, group, {{}, std::make_shared<const Membership>()});
}

Result<Recovered> recover(LogStorage& log,
                          SnapshotStore& snapshots,
                          const RecoverOptions& options) {
  auto loaded = log.load(options.group);
  if (!loaded) return std::move(loaded).error();
  if (!*loaded) return Error(Errc::not_found, "the log was never written");
  const LoadedLog& found = **loaded;
  if (auto fits = options.role.check(*found.snapshot.membership); !fits)
    return std::move(fits).error();
  auto whole = recover_whole(log, found, snapshots, options);
  if (whole || whole.error() != Errc::corrupt_data || options.is_forced) return whole;
  return recover_intact_part(log, found, options, whole.error());
}

Result<std::optional<PersistBatch>> plan_to_survive(LogStorage& log,
                                                    GroupId group,
                                                    const Member& self,
                                                    const Survival& how) {
  const NodeId survivor = self.id;
  const auto loaded = log.load(group);
  if (!loaded) return loaded.error();
  if (!*loaded) return Error(Errc::not_found, "the log was never written");
  const auto newest = newest_members(log, group, **loaded, self);
  if (!newest) return newest.error();
  const Membership& members = *newest->members;
  if (self.is_witness || newest->survivor.is_witness) {
    return Error(Errc::is_witness,
                 "member " + to_string(survivor) +
                     " is a witness, which has no data to go on with: choose a data member");
  }
  if (members.voters.empty()) {
    return Error(Errc::invalid_argument,
                 "member " + to_string(survivor) +
                     " has never received the cluster's data: choose a member that has");
  }
  // If the change that left it alone is not committed, it would still wait for the others' votes.
  const bool is_alone =
      newest->is_committed && members.all() == std::vector{survivor} && members.is_voter(survivor);
  // An older copy of a log is alone too, but the members that have joined since must be kept out.
  if (is_alone && how.fence != Fence::by_era && !how.has_sessions &&
      !base::Verdict::in_vote((*loaded)->hard_state.voted_for))
    return std::optional<PersistBatch>();

  Term term = std::max((*loaded)->hard_state.term, Term{how.known_era << kEraShift});
  if (how.fence == Fence::by_era) term = next_era(term);
  Decree decree(group,
                {first_term_after(term, how.has_sessions, how.unix_seconds), (*loaded)->last},
                newest->members);
  Result<void> added;
  if (decree.members().is_joint()) added = decree.add(MembershipChange{});
  if (added && !decree.members().is_voter(survivor)) {
    // The log may have removed it: then this adds it again.
    const Member again{survivor, {}, newest->survivor.peer_urls, {}, {}, newest->survivor.host};
    added = decree.add({.steps = {{MemberOperation::make_voter, again, false}}});
  }
  // The witnesses go first, because they must stay a minority.
  std::vector<NodeId> others = decree.members().all();
  std::stable_partition(
      others.begin(), others.end(), [&](NodeId each) { return members.is_witness(each); });
  for (const NodeId member : others) {
    if (added && member != survivor) added = decree.add(MemberOperation::remove, member);
  }
  if (!added) return std::move(added).error();
  return std::optional(decree.take());
}

Result<MembershipPtr> newest_membership(LogStorage& log, GroupId group) {
  const auto loaded = log.load(group);
  if (!loaded) return loaded.error();
  const auto newest = newest_members(log, group, loaded->value(), {});
  if (!newest) return newest.error();
  return newest->members;
}

Result<bool> may_have_had_peers(LogStorage& log, GroupId group) {
  const auto loaded = log.load(group);
  if (!loaded) return loaded.error();
  if (!*loaded) return false;
  MembershipPtr members = (*loaded)->snapshot.membership;
  // The snapshot of a founding or a restore precedes the publication of the member.
  if (members->members.size() != 1 || members->members.front().store != StoreId{0}) return true;
  const auto follow = [&](const Entry& entry) -> Result<void> {
    if (entry.type == EntryType::normal || members->members.size() > 1) return {};
    auto after = core::after_entry(members, entry);
    if (!after) return std::move(after).error();
    members = *std::move(after);
    return {};
  };
  auto walked =
      for_each_entry(log, group, (*loaded)->snapshot.last.index + 1, (*loaded)->last, follow);
  if (!walked) return std::move(walked).error();
  return members->members.size() > 1;
}

Result<StoredMember> describe_stored(LogStorage& log, GroupId group, NodeId member) {
  const auto loaded = log.load(group);
  if (!loaded) return loaded.error();
  if (!*loaded) return Error(Errc::not_found, "the log was never written");
  const Membership& first = *(*loaded)->snapshot.membership;
  StoredMember stored{
      (*loaded)->hard_state, first.founding_digest, {}, committed_mark(log, group, **loaded)};
  if (first.is_voter(member)) {
    stored.is_witness = first.is_witness(member);
    return stored;
  }
  // Its addition, or its conversion into a witness, may be in the entries.
  const auto newest = newest_members(log, group, **loaded, {member});
  if (!newest) {
    const auto seen = survey(log, group, **loaded, member);
    if (!seen || seen->lost.first == Index{0}) return newest.error();
    stored.is_witness = seen->is_witness.value_or(seen->newest->is_witness(member));
    return stored;
  }
  if (newest->members->contains(member) || newest->survivor.store != StoreId{0})
    stored.is_witness = newest->survivor.is_witness;
  return stored;
}

}  // namespace raftkit::driver
