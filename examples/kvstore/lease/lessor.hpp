// How long leases still last: the leader's time.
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

/// What is left of a lease, in whole seconds, rounded down.
struct Remaining {
  std::int64_t seconds = 0;
  std::int64_t granted = 0;  ///< its whole TTL
  bool is_ending = false;    ///< it has expired, and its end is proposed
  bool has_checkpoint = false;
};

/// Leases to be ended by a LeaseRevoke each, with `term` as expired_in_term.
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

/// Under a stable leader, a lease gets a checkpoint when it has not been renewed for so long.
inline constexpr std::chrono::minutes kCheckpointInterval{5};

/// Since the start.
struct LeaseCounts {
  std::uint64_t granted = 0;
  std::uint64_t revoked = 0;  ///< also because they have expired
  std::uint64_t renewed = 0;  ///< by this member
  std::uint64_t expired = 0;  ///< while this member led
};

struct LessorOptions {
  /// Leases last longer by this after a change of leader.
  std::chrono::milliseconds election_timeout{1000};
  std::size_t max_expired_per_second = 1000;
  std::function<Clock::time_point()> now = Clock::now;
  /// next_expiry() has become earlier. Called on any thread.
  std::function<void()> on_earlier_expiry = [] {};
};

/// Knows the leases of this member's state machine and, while it leads, when they expire: late
/// perhaps, never early. Only the log ends a lease. Thread-safe.
class Lessor final : public LeaseObserver, public std::enable_shared_from_this<Lessor> {
 public:
  /// Called once, on any thread, perhaps within the call.
  using RenewDone = std::function<void(const raftkit::Result<std::int64_t>&)>;

  explicit Lessor(LessorOptions options) : options_(std::move(options)) {}  // for open()
  /// Reads all leases. `machine` keeps it alive, and must outlive this call only. Errors: io_error
  /// · corrupt_data.
  [[nodiscard]] static raftkit::Result<std::shared_ptr<Lessor>> open(KvStateMachine& machine,
                                                                     LessorOptions options);

  /// This member leads in `term`: all leases begin anew, with their whole TTL. To be called for
  /// each such term, also if it led in the one before; again for the same one it does nothing.
  void lead(raftkit::Term term);
  /// Shortens the leases that have not been renewed since lead(`term`) to what their checkpoints
  /// say. To be called once this member has applied all entries of earlier terms.
  void resume_checkpoints(raftkit::Term term);
  /// The checkpoints to propose now, at most `most`, of the leases that end first. Leases that a
  /// client renews at this leader get none. Nothing before resume_checkpoints().
  [[nodiscard]] std::vector<Checkpoint> due_checkpoints(std::size_t most) const;
  /// This member does not lead any more.
  void follow();
  /// In which it leads.
  [[nodiscard]] std::optional<raftkit::Term> term() const;

  /// Gives `id` its whole TTL again, and tells `done` how many seconds that is; 0: there is no such
  /// lease here. If its end has been proposed, `done` is called when that is applied. This is not
  /// yet what a client may be told: see async_renew(). Errors: not_leader.
  void renew(std::int64_t id, RenewDone done);
  /// Empty: there is no such lease here. Errors: not_leader.
  [[nodiscard]] raftkit::Result<std::optional<Remaining>> remaining(std::int64_t id) const;
  /// All leases, the one that ends first in front. A follower hears of no renewals, and orders them
  /// by their grants.
  [[nodiscard]] std::vector<std::int64_t> ids_by_expiry() const;

  /// What has expired, to be proposed at once: each lease once, and again only after
  /// expiry_failed(). Nothing while this member does not lead.
  [[nodiscard]] Expired take_expired();
  /// The proposal was refused, or its outcome is not known: `id` is handed out again soon.
  void expiry_failed(std::int64_t id);
  /// When take_expired() will have something; empty: not as things are.
  [[nodiscard]] std::optional<Clock::time_point> next_expiry();

  [[nodiscard]] LeaseCounts counts() const;

  void on_changes(std::span<const LeaseChange> changes) override;
  [[nodiscard]] raftkit::Result<void> on_replaced(const mvcc::View& view) override;

 private:
  struct Entry {
    std::int64_t ttl = 0;
    Clock::time_point promised;  // no client counts on it for longer
    Clock::time_point expires;   // later than that after a change of leader
    bool is_inherited = false;   // neither granted nor renewed since this member leads
  };
  /// A lease that was handed out by take_expired().
  struct Ending {
    bool is_proposed = true;  // else the proposal has failed, and there will be another one
    std::vector<RenewDone> waiting;
  };

  // All with mutex_ held.
  [[nodiscard]] raftkit::Result<void> load(const mvcc::View& view);
  void put(const mvcc::Lease& lease);
  [[nodiscard]] std::vector<RenewDone> erase(std::int64_t id);
  void restart_all();
  void rebuild_deadlines();
  [[nodiscard]] std::vector<RenewDone> take_waiting();
  [[nodiscard]] std::optional<Deadline> first_deadline();
  [[nodiscard]] std::optional<Clock::time_point> find_next_expiry();

  const LessorOptions options_;
  /// Guards everything below. Held while all leases are read, at a start and after a snapshot.
  mutable std::mutex mutex_;
  std::unordered_map<std::int64_t, Entry> leases_;
  std::unordered_map<std::int64_t, std::int64_t>
      checkpoints_;                    // seconds left, of those that have one
  std::optional<raftkit::Term> term_;  // in which this member leads
  Clock::time_point term_began_;
  bool has_resumed_ = false;  // its checkpoints, in this term
  Deadlines deadlines_;       // of all leases, while it does
  std::map<std::int64_t, Ending> ending_;
  Clock::time_point second_;  // in which the last were handed out: when it began, and how many
  std::size_t taken_ = 0;
  LeaseCounts counts_;
};

}  // namespace kvstore::lease
