// Streams and waiting calls of clients that want to be told when their member is cut off.
#pragma once

#include <chrono>
#include <memory>
#include <vector>

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Ends the calls whose clients have sent `hasleader` once this member has known no leader for
/// three election timeouts, as etcd does, or has been unable to follow the log for ten: they go on
/// at another member. Owner: the calls' thread.
class RequiredLeader {
 public:
  using Clock = LeaderAbsence::Clock;

  /// `context` must outlive it.
  explicit RequiredLeader(const ServiceContext& context) : context_(context) {}

  /// From now on it watches over every method of `methods` that streams or waits, and refuses the
  /// streams that it would end. It must outlive the methods' calls.
  void guard(Methods& methods);
  /// To be called about once a second.
  void tick(Clock::time_point now);

 private:
  void track(Call& call);
  [[nodiscard]] bool is_cut_off(Clock::time_point now) const;

  const ServiceContext& context_;
  std::vector<std::weak_ptr<Call>> calls_;
  Clock::time_point last_able_ = Clock::now();  // to write
};

}  // namespace kvstore
