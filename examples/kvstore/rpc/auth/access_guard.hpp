// The guard that identifies the caller of every method and enforces the method's Rule.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "auth/policy_ptr.hpp"
#include "grpc/methods.hpp"
#include "rpc/auth/guarded_stream.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// It judges a unary call by the policy that this member has applied, so that Status and Defragment
/// work without a quorum. A handler that needs a quorum anyway must judge the call again after its
/// read round, and the state machine judges every command. Owner: the calls' thread.
class AccessGuard {
 public:
  /// `context` must outlive it.
  explicit AccessGuard(const ServiceContext& context);

  /// Wraps the methods. This object must outlive their calls.
  void guard(Methods& methods);
  /// Tells open streams that the policy has changed, and logs when authentication is enabled or
  /// disabled. To be called about once a second.
  void tick();

 private:
  void answer(const Method& method, std::shared_ptr<Call> call, std::string_view message) const;
  void log_change(const auth::Policy& now) const;

  const ServiceContext& context_;
  auth::PolicyPtr policy_ = auth::initial_policy();  // At the last tick.
  std::vector<std::weak_ptr<GuardedStream>> streams_;
};

}  // namespace kvstore
