// The responses to commands whose keys are read only after the commands have been applied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "raftkit/bytes.hpp"

#include "mvcc/views/kept_views.hpp"
#include "state_machine/result.hpp"

namespace kvstore {

/// What it takes to complete a response from the store's history.
struct DeferredResponse {
  raftkit::Bytes command;
  raftkit::Bytes outline;  ///< The result, in which keys are missing.
  std::int64_t revision_before = 0;
  std::shared_ptr<mvcc::KeptView> view;  ///< It includes the command.
};

/// Every member applies a command, but at most one has a client for its response. A deferred
/// response therefore lives only as long as the command's result. Thread-safe.
class DeferredResponses : public std::enable_shared_from_this<DeferredResponses> {
 public:
  /// Returns the refusal RequestError::omitted_response, for which remove() returns `response`.
  [[nodiscard]] raftkit::Bytes add(DeferredResponse response) {
    const raftkit::Bytes refusal = encode_refusal(RequestError::omitted_response);
    const std::shared_ptr<const void> owner(
        refusal.data(),
        [self = shared_from_this(), refusal](const void*) { (void)self->remove(refusal); });
    const std::lock_guard lock(mutex_);
    responses_.emplace(refusal.data(), std::move(response));
    return raftkit::Bytes::aliasing(owner, refusal.span());
  }

  /// Returns the response that belongs to `result`, once. Its view is null if there is none.
  [[nodiscard]] DeferredResponse remove(const raftkit::Bytes& result) {
    const std::lock_guard lock(mutex_);
    auto found = responses_.extract(result.data());
    return found ? std::move(found.mapped()) : DeferredResponse();
  }

 private:
  std::mutex mutex_;  // guards responses_
  std::map<const std::byte*, DeferredResponse> responses_;
};

}  // namespace kvstore
