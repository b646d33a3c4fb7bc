// Requests that need room in the store.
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

/// Measures the store and calls `done`, on any thread, with ok if there is room for `bytes` more.
/// Otherwise the alarm NOSPACE is raised first.
void async_check_quota(const ServiceContext& context,
                       std::size_t bytes,
                       const std::string& client,
                       std::function<void(const Status&)> done);

/// Raises NOSPACE at a member that grows beyond its quota by the writes of other members' clients.
/// Owner: one thread at a time.
class QuotaCheck {
 public:
  /// `context` must outlive it, and the readers' last read.
  explicit QuotaCheck(const ServiceContext& context) : context_(context) {}

  /// To be called about once a second. It measures the store if keys were put since the last time.
  void tick();

 private:
  const ServiceContext& context_;
  std::uint64_t puts_ = 0;
};

/// Calls `then` if there is room for `bytes` more, mostly at once, else refuses the call. What
/// bytes: state_machine/space.hpp.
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
