// The lease timer, which tracks on the leader when each lease expires.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

#include "lease/deadlines.hpp"
#include "state_machine/kv_state_machine.hpp"
#include "state_machine/lease_observer.hpp"

namespace kvstore::lease {

/// The remaining time of a lease, in whole seconds, rounded down.
struct Remaining {
  std::int64_t seconds = 0;
  std::int64_t granted = 0;  ///< the full TTL
  bool is_ending = false;    ///< the lease has expired, and its revocation is proposed
  bool has_checkpoint = false;
};

/// Expired leases. The caller proposes a LeaseRevoke for each, with `term` as expired_in_term.
struct Expired {
  raftkit::Term term;
  std::vector<std::int64_t> ids;
};

/// An entry of the command LeaseCheckpoints.
struct Checkpoint {
  std::int64_t id = 0;
  std::int64_t seconds = 0;

  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

/// Under a stable leader, a lease gets a checkpoint when it has not been renewed for this long.
inline constexpr std::chrono::minutes kCheckpointInterval{5};

/// Counters for metrics, since the start of the process.
struct LeaseCounts {
  std::uint64_t granted = 0;
  std::uint64_t revoked = 0;  ///< including expired leases
  std::uint64_t renewed = 0;  ///< by this member
  std::uint64_t expired = 0;  ///< while this member led
};

struct LessorOptions {
  /// A new leader extends leases by this time.
  std::chrono::milliseconds election_timeout{1000};
  std::size_t max_expired_per_second = 1000;
  std::function<Clock::time_point()> now = Clock::now;
  /// Called on any thread when next_expiry() has moved earlier.
  std::function<void()> on_earlier_expiry = [] {};
};

/// Tracks the leases of this member's state machine and, while the member leads, their expiry
/// times. A lease may expire late, but never early. Only a log entry removes a lease. Thread-safe.
class Lessor final : public LeaseObserver, public std::enable_shared_from_this<Lessor> {
 public:
  /// Called once, on any thread, possibly before renew() returns.
  using RenewDone = std::function<void(const raftkit::Result<std::int64_t>&)>;

  explicit Lessor(LessorOptions options) : options_(std::move(options)) {}  // use open()
  /// Creates a lessor and loads all leases. `machine` keeps the lessor alive, and only has to
  /// outlive this call. Errors: io_error, corrupt_data.
  [[nodiscard]] static raftkit::Result<std::shared_ptr<Lessor>> open(KvStateMachine& machine,
                                                                     LessorOptions options);

  /// Reports that this member leads in `term`, and restarts every lease with its full TTL. Call it
  /// for each such term, even if the member also led in the previous one. A second call for the
  /// same term does nothing.
  void lead(raftkit::Term term);
  /// Shortens the leases that have not been renewed since lead(`term`) to the time in their
  /// checkpoints. Call it once this member has applied all entries of earlier terms.
  void resume_checkpoints(raftkit::Term term);
  /// Returns up to `most` checkpoints to propose now, for the leases that expire first. Leases that
  /// a client keeps renewing at this leader get none. The result is empty before
  /// resume_checkpoints().
  [[nodiscard]] std::vector<Checkpoint> due_checkpoints(std::size_t most) const;
  /// Reports that this member is no longer the leader.
  void follow();
  /// Returns the term in which this member leads, or nothing if it does not lead.
  [[nodiscard]] std::optional<raftkit::Term> term() const;

  /// Restarts lease `id` with its full TTL and passes that TTL in seconds to `done`. It passes 0 if
  /// this member has no such lease. If the lease's revocation has been proposed, `done` is called
  /// when that is applied. The result is not yet safe to send to a client: see async_renew().
  /// Errors: not_leader.
  void renew(std::int64_t id, RenewDone done);
  /// Returns nothing if this member has no such lease. Errors: not_leader.
  [[nodiscard]] raftkit::Result<std::optional<Remaining>> remaining(std::int64_t id) const;
  /// Returns the full TTL, also on a follower; 0 for a lease that this member does not know.
  [[nodiscard]] std::chrono::seconds granted(std::int64_t id) const;
  /// Returns the IDs of all leases, earliest expiry first. A follower does not see renewals, so it
  /// computes each expiry from the grant.
  [[nodiscard]] std::vector<std::int64_t> ids_by_expiry() const;

  /// Returns the expired leases, whose revocation the caller must propose at once. Each lease is
  /// returned once, and again only after expiry_failed(). The result is empty while this member
  /// does not lead.
  [[nodiscard]] Expired take_expired();
  /// Reports that the revocation of `id` was refused or has an unknown outcome. take_expired() will
  /// return the lease again soon.
  void expiry_failed(std::int64_t id);
  /// Returns when take_expired() will next have a lease, or nothing if no expiry is scheduled.
  [[nodiscard]] std::optional<Clock::time_point> next_expiry();

  [[nodiscard]] LeaseCounts counts() const;

  void on_changes(std::span<const LeaseChange> changes) override;
  [[nodiscard]] raftkit::Result<void> on_replaced(const mvcc::View& view) override;

 private:
  struct Entry {
    std::int64_t ttl = 0;
    Clock::time_point promised;  // no client relies on the lease beyond this time
    Clock::time_point expires;   // can be later than `promised` after a leader change
    bool is_inherited = false;   // not granted or renewed since this member became leader
  };
  /// A lease that take_expired() has returned.
  struct Ending {
    bool is_proposed = true;  // false: the proposal has failed and will be repeated
    std::vector<RenewDone> waiting;
  };

  // These functions require mutex_.
  [[nodiscard]] raftkit::Result<void> load(const mvcc::View& view);
  void put(const mvcc::Lease& lease);
  [[nodiscard]] std::vector<RenewDone> erase(std::int64_t id);
  void restart_all();
  void rebuild_deadlines();
  [[nodiscard]] std::vector<RenewDone> take_waiting();
  [[nodiscard]] std::optional<Deadline> first_deadline();
  [[nodiscard]] std::optional<Clock::time_point> find_next_expiry();

  const LessorOptions options_;
  /// Guards everything below. It stays locked while all leases are read from the store, at startup
  /// and after a snapshot.
  mutable std::mutex mutex_;
  std::unordered_map<std::int64_t, Entry> leases_;
  // The remaining seconds of each lease that has a checkpoint.
  std::unordered_map<std::int64_t, std::int64_t> checkpoints_;
  std::optional<raftkit::Term> term_;  // the term in which this member leads
  Clock::time_point term_began_;
  bool has_resumed_ = false;  // resume_checkpoints() has run in this term
  Deadlines deadlines_;       // filled only while this member leads
  std::map<std::int64_t, Ending> ending_;
  // The rate limit of take_expired(): the start of the current second, and the leases returned in
  // it.
  Clock::time_point second_;
  std::size_t taken_ = 0;
  LeaseCounts counts_;
};

}  // namespace kvstore::lease
