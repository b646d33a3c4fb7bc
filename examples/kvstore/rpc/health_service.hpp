// The grpc.health.v1.Health service, which load balancers and probes call.
#pragma once

#include <list>

#include "grpc/methods.hpp"

namespace kvstore {

/// A member that answers at all reports SERVING, unless Methods::is_out_of_service(). Owner: the
/// calls' thread.
class HealthService {
 public:
  /// `methods` must not be moved afterwards. This object must outlive their calls.
  void add_to(Methods& methods);
  /// Tells the watchers if the status has changed.
  void tick() const;

 private:
  class Watch;

  std::list<Watch*> watches_;
};

}  // namespace kvstore
