// etcd's "require leader" option for streams and blocking calls.
#pragma once

#include <chrono>
#include <memory>
#include <vector>

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Finishes the calls whose clients sent the metadata `hasleader`, so that the clients can continue
/// at another member. This happens when this member has had no leader for three election timeouts,
/// as in etcd, or has been unable to follow the log for ten. Owner: the calls' thread.
class RequiredLeader {
 public:
  using Clock = LeaderAbsence::Clock;

  /// `context` must outlive it.
  explicit RequiredLeader(const ServiceContext& context) : context_(context) {}

  /// Wraps every method of `methods` that streams or blocks, to track its calls. A new stream that
  /// would be finished at once is refused. This object must outlive the methods' calls.
  void guard(Methods& methods);
  /// To be called about once a second.
  void tick(Clock::time_point now);

 private:
  void track(Call& call);
  [[nodiscard]] bool is_cut_off(Clock::time_point now) const;

  const ServiceContext& context_;
  std::vector<std::weak_ptr<Call>> calls_;
  Clock::time_point last_able_ = Clock::now();  // When this member was last able to write.
};

}  // namespace kvstore
