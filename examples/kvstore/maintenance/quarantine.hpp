// The quarantine of a member for which the CORRUPT alarm is raised.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <vector>

#include "grpc/methods.hpp"
#include "rpc/alarms.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// While the alarm is active, this member serves no keys, leases or locks, and does not lead. It
/// still votes, replicates, and answers operators. Its clients are sent to the other members.
/// Owner: the calls' thread.
class Quarantine {
 public:
  /// `context` must outlive it.
  explicit Quarantine(const ServiceContext& context) : context_(context) {}

  /// Wraps those of `methods` that serve data, so that they refuse calls during a quarantine. This
  /// object must outlive their calls.
  void guard(Methods& methods);
  /// Must be called about once a second. A member that has met damage has its node repair the
  /// store, and raises its own alarm for as long as another member can serve in its place. A leader
  /// also clears the alarms of removed members.
  void tick();
  /// Ends the streams and waiting calls if the member is in quarantine.
  void end_lasting_calls();

 private:
  /// Returns false if it has refused the call.
  [[nodiscard]] bool admit(Call& call) const;
  [[nodiscard]] bool has_stand_in(const raftkit::NodeStatus& status) const;
  [[nodiscard]] bool has_other_copy() const;
  [[nodiscard]] Status refusal() const;
  void hand_over_leadership();
  void name_self();
  void start_repair();
  void prove_repair();
  void verify_store();
  void end_alarms_of_removed_members() const;

  const ServiceContext& context_;
  std::vector<std::weak_ptr<Call>> lasting_calls_;
  /// The leader's answer to the last poll.
  std::shared_ptr<std::atomic<bool>> does_leader_serve_ = std::make_shared<std::atomic<bool>>(true);
  bool is_logged_ = false;
  bool has_named_self_ = false;
  bool awaits_own_alarm_ = false;
  bool has_reported_damage_ = false;
  bool has_verified_ = false;         // since the alarm was raised
  std::weak_ptr<void> verification_;  // alive while one runs
  std::chrono::steady_clock::time_point next_verification_;
  bool may_be_repaired_ = is_named_corrupt(context_);  // in this run, or just before it
  std::uint64_t unproven_ticks_ = 0;
  std::size_t transfers_tried_ = 0;
};

/// A witness, or a member that has never started, holds no data.
[[nodiscard]] std::size_t data_member_count(const raftkit::Membership& membership);

/// Whether so many members may be out of service: never half of the cluster or more, and never all
/// data members. Witnesses count, because they keep the others serving.
[[nodiscard]] bool may_quarantine(std::size_t count, const raftkit::Membership& membership);

}  // namespace kvstore
