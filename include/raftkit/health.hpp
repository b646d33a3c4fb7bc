// Damage to a replica: how it is noticed, and how far its repair has come.
//
// Tier: extend.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "raftkit/result.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

/// Whether a replica's state can be used. A replica that is not healthy still votes and stores the
/// log. It applies no commands, answers its callers with Errc::damaged, sends no snapshots, and
/// avoids the leadership.
enum class ReplicaHealth : std::uint8_t {
  /// The replica applies commands and serves its callers.
  sound,
  /// The replica waits for Node::repair(), because its digest differs from the majority's, or it
  /// cannot tell which copy is right.
  suspended,
  /// The replica asks the other members for their state, or installs one.
  repairing,
};

/// What a replica does between Node::repair_damage() and the arrival of another member's state.
enum class UntilRepaired : std::uint8_t {
  /// The replica applies no commands, and answers its callers with Errc::damaged.
  stop_serving,
  /// The replica stays healthy until another member's state has arrived whole, however long there
  /// is no source. This is for a state machine that verifies all that it reads, and so never gives
  /// a wrong answer.
  keep_serving,
};

/// A state machine throws this, or returns Errc::damaged, when its stored data fail a checksum. The
/// message should name the file.
class StateDamaged : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// StateMachine::apply() throws this when its disk is full. The replica then pauses: it refuses
/// proposals, serves reads of what it has applied, and calls apply() again with the remaining
/// commands after growing pauses. Any other call that has lost nothing may throw it too, and is
/// repeated later.
class DiskFull : public std::runtime_error {
 public:
  /// The first `applied` commands of the call have taken effect and have their results. The others
  /// must have left no trace, not even in StoredSessions.
  explicit DiskFull(const std::string& message, std::size_t applied = 0)
      : std::runtime_error(message), applied_(applied) {}

  /// Returns the number of commands that have taken effect.
  [[nodiscard]] std::size_t applied() const { return applied_; }

 private:
  std::size_t applied_;
};

/// Computes the digest of one captured state, while later commands are applied. The node uses it on
/// the thread that saves snapshots, and may destroy it on any thread. Owner: one thread at a time.
class DigestSource {
 public:
  DigestSource() = default;
  DigestSource(const DigestSource&) = delete;
  DigestSource(DigestSource&&) = delete;
  DigestSource& operator=(const DigestSource&) = delete;
  DigestSource& operator=(DigestSource&&) = delete;
  virtual ~DigestSource() = default;

  /// Reads about `bytes` more of the state, and returns the digest once it has read all. The errors
  /// damaged and corrupt_data start a repair. After any other, the replica is only not compared.
  [[nodiscard]] virtual Result<std::optional<std::uint64_t>> step(std::size_t bytes) = 0;
};

/// Returns a source for a digest that is known already.
[[nodiscard]] std::unique_ptr<DigestSource> make_digest_source(std::uint64_t digest);
/// Returns a source that hashes the bytes of `content`. The hash is the same in all releases.
[[nodiscard]] std::unique_ptr<DigestSource> make_digest_source(
    std::unique_ptr<SnapshotSource> content);

/// The result of comparing the digests of a group's replicas. Members that gave no digest, or one
/// of another version, are in neither list.
struct DigestComparison {
  /// The index at which the states were compared.
  Index index;
  /// More than half of the data voters have the same digest, and the `differing` are suspended.
  bool has_majority = false;
  /// The members whose digests agree.
  std::vector<NodeId> agreeing = {};
  /// The members whose digest differs from the majority's. Without a majority, any difference puts
  /// all compared members here.
  std::vector<NodeId> differing = {};

  /// Returns whether the digests differ and no majority shows which is right.
  [[nodiscard]] bool is_disputed() const { return !has_majority && !differing.empty(); }
  friend bool operator==(const DigestComparison&, const DigestComparison&) = default;
};

}  // namespace raftkit
