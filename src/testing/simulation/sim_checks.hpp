// The safety checks of a running simulation.
// They compare each node's promises with its state, and all nodes with each other.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "raftkit/sessions.hpp"
#include "raftkit/transport.hpp"

#include "driver/ports.hpp"
#include "driver/recovery.hpp"
#include "testing/checks/cluster_oracle.hpp"
#include "testing/history/list_machine.hpp"

namespace raftkit::testing {

/// The first bytes in quotation marks, with unprintable ones escaped.
[[nodiscard]] std::string quote(const Bytes& bytes);

/// Throws CheckFailed. Owner: the simulation.
class SimChecks {
 public:
  enum class Workload : std::uint8_t { lists, lists_in_sessions, embedders, embedders_in_sessions };

  explicit SimChecks(const SnapshotMeta& bootstrap) : bootstrap_(bootstrap), oracle_(bootstrap) {}

  /// What will be proposed; before anything is.
  void expect(Workload workload) { workload_ = workload; }
  /// Makes commands() available. Call it before anything is proposed.
  void keep_commands() { keeps_commands_ = true; }
  /// Some nodes will be witnesses. Call it before anything is written.
  void expect_witnesses() { expects_witnesses_ = true; }
  /// The cluster starts from a backup, in which the built-in lists have these values.
  void start_from_backup(const Lists& lists);

  // What a node does.

  /// With a log that says `beginning`.
  void added(NodeId node, const SnapshotMeta& beginning);
  /// The checks read each hollow entry of this node as the entry that it stands for.
  void runs_as_witness(NodeId node) { at(node).is_witness = true; }
  /// The node joins with `founders`, which are not those of the group.
  void has_other_founders(NodeId node, MembershipPtr founders) {
    at(node).other_founders = std::move(founders);
  }
  /// From now on, nothing that a node does is recorded or checked.
  void switch_off() { is_off_ = true; }
  [[nodiscard]] bool is_off() const { return is_off_; }
  void let_in(NodeId node, const Introduction& peer);
  [[nodiscard]] bool has_let_in(NodeId node, NodeId peer, StoreId store) const {
    return let_in_.contains({node, peer, store});
  }
  void started(NodeId node, const driver::Recovered& recovered);
  /// Handed to the log; `state` and `members` as they are then.
  void wrote(NodeId node,
             const PersistBatch& batch,
             const SoftState& state,
             const MembershipPtr& members);
  void became_durable(NodeId node, const PersistBatch& batch);
  void members_changed(NodeId node, const MembershipPtr& members);
  void compacted(NodeId node, const SnapshotMeta& snapshot, Index keep_from);
  void sent(NodeId node, const Envelope& envelope);
  void acknowledged_change(NodeId id, Index index);
  void leads(NodeId node, Term term);
  /// With the results.
  void applied(NodeId node, const driver::ApplyBatch& batch);
  /// Checks only the results.
  void answered(NodeId id, const driver::ApplyBatch& batch);
  void restored(NodeId node, const SnapshotMeta& snapshot);
  /// A forced recovery has committed all that the node's log holds.
  void forced(NodeId node);
  /// What a ListMachine holds after `index`.
  void holds(NodeId node, Index index, const Lists& lists) const;

  // What clients are told.

  /// This number was refused for good: it must never be appended.
  void refused(std::uint64_t number);
  /// `node` has given up because it is no member any more.
  void dismissed(NodeId node) const;
  /// A read of `key` at `index` saw `value`.
  void saw(std::uint8_t key, Index index, const ListValue& value) const;

  /// The data directory of `member`, if `node` has applied what that published.
  [[nodiscard]] std::optional<StoreId> known_store(NodeId node, NodeId member) const;
  /// And will after a crash.
  [[nodiscard]] bool remembers_store(NodeId node, NodeId member) const;
  /// Some log holds a membership change that nobody knows to be committed.
  [[nodiscard]] bool remembers_newest_members(NodeId node) const;
  [[nodiscard]] bool has_pending_change() const;

  [[nodiscard]] bool was_applied(std::uint64_t number) const { return numbers_.contains(number); }
  [[nodiscard]] const ClusterOracle& oracle() const { return oracle_; }
  [[nodiscard]] Index applied_index(NodeId node) const { return nodes_.at(node).applied; }
  [[nodiscard]] const LogImage& durable_log(NodeId node) const { return nodes_.at(node).durable; }
  [[nodiscard]] const LogImage& written_log(NodeId node) const { return nodes_.at(node).written; }
  [[nodiscard]] Lists lists_at(Index index) const;
  /// The commands that any node has applied, in the order of the log.
  [[nodiscard]] const std::vector<Command>& commands() const { return commands_; }

 private:
  struct Node {
    explicit Node(const SnapshotMeta& bootstrap) : durable(bootstrap), written(bootstrap) {}

    LogImage durable;  // what a crash leaves
    LogImage written;  // with all writes that were handed out
    bool lacks_entries = false;
    bool is_witness = false;
    MembershipPtr other_founders;
    std::uint64_t life = 0;
    Term leads;  // the term that it leads, if it does
    Index commit;
    Index applied;
    std::vector<MembershipPtr> members;  // since the last time that something was committed
  };
  struct Version {
    Index index;
    ListValue value;
  };

  Node& at(NodeId node) { return nodes_.at(node); }
  void check_acknowledgement(NodeId id, const Node& node, const Envelope& envelope) const;
  [[nodiscard]] HistoryHash installed(const PersistBatch& batch) const;
  /// Returns a witness's batch with whole entries.
  [[nodiscard]] PersistBatch filled(NodeId witness, PersistBatch batch) const;
  void check_log_repair(NodeId id, const Node& node, const PersistBatch& batch) const;
  void check_changes(NodeId id, const Node& node, const PersistBatch& batch) const;
  void commit(NodeId id, Node& node, const HardState& hard, const SoftState& state);
  void check_result(NodeId node, const Command& command, const Bytes& result);
  void check_request(Index index, const Bytes& payload, const Bytes& result);
  void check_in_session(Index index, const SessionCommand& command, const SessionAnswer& answer);
  void check_list(Index index, const Bytes& payload, const Bytes& result);
  [[nodiscard]] ListValue value_at(std::uint8_t key, Index index) const;

  SnapshotMeta bootstrap_;
  Workload workload_ = Workload::lists;
  bool is_off_ = false;
  bool keeps_commands_ = false;
  std::vector<Command> commands_;
  bool expects_witnesses_ = false;
  std::map<EntryId, Entry> whole_entries_;  // that have been durable on a data member
  ClusterOracle oracle_;
  std::map<NodeId, Node> nodes_;
  std::map<Index, std::pair<NodeId, Bytes>> results_;  // of the first node that applied it
  std::array<std::vector<Version>, kLists> versions_;
  std::map<std::uint64_t, Index> numbers_;  // that were appended
  std::set<std::uint64_t> refused_;
  std::set<std::tuple<NodeId, NodeId, StoreId>> let_in_;  // who let in whom, not knowing better
  std::map<std::pair<SessionId, std::uint64_t>, SessionAnswer> answers_;  // of commands in sessions
};

}  // namespace raftkit::testing
