// What the alarm CORRUPT does to the member that it names.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// While the alarm stands, this member serves no keys, leases or locks, and does not lead. It still
/// votes, replicates, and answers operators. Owner: the calls' thread.
class Quarantine {
 public:
  /// `context` must outlive it.
  explicit Quarantine(const ServiceContext& context) : context_(context) {}

  /// From now on it guards those of `methods` that serve data. It must outlive their calls.
  void guard(Methods& methods);
  /// To be called about once a second. A leader also ends the alarms of members that were removed.
  void tick();

 private:
  /// False: the call was refused.
  [[nodiscard]] bool admit(Call& call) const;
  void hand_over_leadership();
  void end_alarms_of_removed_members() const;

  const ServiceContext& context_;
  std::vector<std::weak_ptr<Call>> lasting_calls_;
  bool is_logged_ = false;
  std::size_t transfers_tried_ = 0;
};

}  // namespace kvstore
