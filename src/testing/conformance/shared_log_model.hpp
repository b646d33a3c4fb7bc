// A simple model of a SharedLog, and a generator of valid calls for it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <vector>

#include "raftkit/log_storage.hpp"
#include "raftkit/shared_log.hpp"

namespace raftkit::testing {

/// Everything that a log knows about one group.
struct GroupContent {
  std::optional<NodeId> member;  ///< absent if the log does not hold the group
  HardState hard_state;
  EntryId snapshot;
  EntryId base;
  std::vector<Entry> entries;
  std::set<NodeId> erased;

  friend bool operator==(const GroupContent&, const GroupContent&) = default;
};
using LogContent = std::map<GroupId, GroupContent>;

/// Reads all of a log, which must be a SharedLog.
[[nodiscard]] Result<LogContent> content_of(LogStorage& log);

/// Whether each group in `found` is as in `before` or as in `after`.
[[nodiscard]] bool is_between(const LogContent& found,
                              const LogContent& before,
                              const LogContent& after);

/// One durable call. It names each group at most once.
struct SharedCall {
  enum class Kind : std::uint8_t { write, begin, compact, move, erase };

  Kind kind = Kind::write;
  std::vector<PersistBatch> batches;
  std::vector<NewReplica> begun;
  std::vector<LogCompaction> compactions;
  std::vector<GroupId> moved;
  std::vector<ReplicaId> erased;

  /// Errors: those of the call · invalid_argument: the log has skipped a group.
  [[nodiscard]] Result<void> run(LogStorage& log) const;
};

/// Makes random valid calls and applies them to its model. The first write creates group 0 without
/// begin(), as a single Node does. Owner: one test case.
class SharedCalls {
 public:
  /// Entries have up to `max_payload_bytes`.
  SharedCalls(std::uint64_t seed, std::uint64_t groups, std::size_t max_payload_bytes)
      : random_(seed), groups_(groups), max_payload_bytes_(max_payload_bytes) {}

  [[nodiscard]] SharedCall next(SharedCall::Kind kind);
  /// Chooses the kind, too.
  [[nodiscard]] SharedCall next();
  /// What a log holds after all calls so far.
  [[nodiscard]] const LogContent& content() const { return content_; }
  /// Continues from what a crash has left.
  void reset(LogContent content) { content_ = std::move(content); }

 private:
  void add(GroupId id, GroupContent& group, SharedCall& call);
  [[nodiscard]] PersistBatch next_batch(GroupId id, GroupContent& group);
  [[nodiscard]] LogCompaction next_compaction(GroupId id, GroupContent& group);
  [[nodiscard]] std::uint64_t below(std::uint64_t bound) { return random_() % bound; }

  std::mt19937_64 random_;
  std::uint64_t groups_;
  std::size_t max_payload_bytes_;
  std::uint64_t serial_ = 0;  // makes member IDs and payloads unique
  LogContent content_;
};

}  // namespace raftkit::testing
