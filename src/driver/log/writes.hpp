// Writes in flight, and the messages that wait for them.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "raftkit/ready.hpp"
#include "raftkit/types.hpp"

namespace raftkit::driver {

/// Tracks the log writes in flight and the actions that follow once each is durable. It also tracks
/// the durable term, and holds back messages of later terms.
///
/// Owner: driver.
class Writes {
 public:
  struct Write {
    PersistId id;
    bool is_on_disk = false;  // else it only waits for those before it
    Term term;                // durable once this write is
    std::vector<Envelope> send_after;
    std::optional<SnapshotMeta> restore;
    std::vector<Entry> apply = {};  // committed entries that wait for this write
  };

  explicit Writes(Term durable) : durable_term_(durable), written_term_(durable) {}

  /// Remembers the membership changes among `entries` that come after `commit`.
  void note_changes(const std::vector<Entry>& entries, Index commit);
  /// Call it for every batch, before its messages are sent and before add(). It makes the batch
  /// sync if its commit index passes a membership change. `membership` is the one in effect.
  ///
  /// Node 1 removes node 2, acknowledges that and loses power. Without the commit index it would
  /// start with two voters again, and wait for the vote of a node that has been shut down.
  void sync_committed_changes(PersistBatch& batch, const MembershipPtr& membership);
  /// The changes up to `last` have taken effect.
  void on_dispatched(Index last) { changes_.erase(changes_.begin(), changes_.upper_bound(last)); }
  /// Returns what the changes in the log make of the membership `now`, which is the one in effect.
  [[nodiscard]] MembershipPtr membership_to_come(MembershipPtr now) const;
  [[nodiscard]] bool is_syncing_change() const { return syncing_change_.has_value(); }
  /// While that sync runs, returns the membership that the other members may have applied.
  /// Otherwise returns null.
  [[nodiscard]] MembershipPtr membership_being_synced() const {
    return syncing_change_ ? syncing_change_->after : nullptr;
  }
  /// While such a sync runs, takes over the committed entries and returns true. They are returned
  /// later in Write::apply.
  [[nodiscard]] bool postpone(std::vector<Entry>& entries);

  /// Registers a write and moves its follow-up actions out of `batch`. Returns false if there is
  /// nothing to sync.
  [[nodiscard]] bool add(PersistBatch& batch, std::optional<SnapshotMeta> restore);
  [[nodiscard]] bool is_idle() const { return writes_.empty(); }
  /// Returns true, and forgets the write, if `id` is the next of the writes that carry only a
  /// commit index. Nothing waits for those.
  [[nodiscard]] bool take_unawaited(PersistId id);
  /// Whether `id` is the next one to complete.
  [[nodiscard]] bool is_next(PersistId id) const {
    return !writes_.empty() && writes_.front().id == id;
  }
  /// Returns whether the next write is already complete because it had nothing to sync.
  [[nodiscard]] bool is_next_done() const {
    return !writes_.empty() && !writes_.front().is_on_disk;
  }
  /// Removes and returns the next write, and records its term as durable.
  [[nodiscard]] Write complete();

  [[nodiscard]] Term durable_term() const { return durable_term_; }
  /// Returns whether a message must wait until its term, or the commit index that it carries, is
  /// durable.
  [[nodiscard]] bool must_wait(const Envelope& envelope) const;
  void withhold(Envelope envelope);
  /// Removes and returns all withheld messages. Some may have to wait again.
  [[nodiscard]] std::vector<Envelope> take_withheld();
  /// Drops the messages withheld for `peer` after its connection broke, just as those in flight are
  /// lost.
  void drop_withheld(NodeId peer);
  void drop_withheld() { withheld_.clear(); }

 private:
  static constexpr std::size_t kMostWithheld = 1'000;

  /// The newest write in flight that commits a membership change.
  struct SyncingChange {
    PersistId id;
    MembershipPtr after;
  };

  Term durable_term_;
  Term written_term_;  // durable once all writes in flight are
  std::list<Write> writes_;
  std::list<PersistId> unawaited_;
  std::vector<Envelope> withheld_;
  std::map<Index, Entry> changes_;  // that have not taken effect
  Index committed_change_;          // the last of them whose commit index was given to the log
  std::optional<SyncingChange> syncing_change_;
};

}  // namespace raftkit::driver
