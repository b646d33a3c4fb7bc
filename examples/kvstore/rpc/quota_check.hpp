// Checks of writes and of the store's size against the storage quota.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "rpc/service_context.hpp"
#include "rpc/status.hpp"

namespace kvstore {

/// Measures the store and calls `done`, on any thread, with ok if `bytes` more fit in the quota.
/// Otherwise it raises the NOSPACE alarm before it calls `done` with the error.
void async_check_quota(const ServiceContext& context,
                       std::size_t bytes,
                       const std::string& client,
                       std::function<void(const Status&)> done);

/// Raises NOSPACE when writes through other members grow this member's store beyond its quota.
/// Owner: one thread at a time.
class QuotaCheck {
 public:
  /// `context` must outlive this object and the readers' last read.
  explicit QuotaCheck(const ServiceContext& context) : context_(context) {}

  /// To be called about once a second. It measures the store if keys were put since the last time.
  void tick();

 private:
  const ServiceContext& context_;
  std::uint64_t puts_ = 0;
};

/// Calls `then`, usually at once, if `bytes` more fit in the quota. Otherwise refuses the call.
/// state_machine/space.hpp computes `bytes` for a request.
template <class Call, class Then>
void if_within_quota(const ServiceContext& context,
                     std::size_t bytes,
                     const std::shared_ptr<Call>& call,
                     Then then) {
  if (bytes == 0 || context.quota->admits(bytes)) return then();
  async_check_quota(
      context, bytes, call->client(), [call, then = std::move(then)](const Status& status) {
        status.is_ok() ? then() : call->finish(status);
      });
}

}  // namespace kvstore
