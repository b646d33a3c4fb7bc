// The grpc.health.v1.Health service, which load balancers and probes call.
#pragma once

#include <functional>
#include <list>

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// A member that answers at all reports SERVING, unless its clients should use the others because
/// of its damage or its full disk. Owner: the calls' thread.
class HealthService {
 public:
  /// `methods` must not be moved afterwards. This object and `context` must outlive their calls.
  void add_to(Methods& methods, const ServiceContext& context);
  /// Tells the watchers if the status has changed.
  void tick() const;

 private:
  class Watch;

  std::list<Watch*> watches_;
  std::function<bool()> is_serving_;
};

}  // namespace kvstore
