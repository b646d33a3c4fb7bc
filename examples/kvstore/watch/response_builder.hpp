// Messages with events, encoded.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "mvcc/observer.hpp"
#include "proto/rpc.pb.h"
#include "watch/event_matcher.hpp"
#include "watch/message.hpp"
#include "watch/subscription.hpp"

namespace kvstore::watch {

/// An event as a part of a WatchResponse, in the forms that are needed.
class EncodedEvent {
 public:
  EncodedEvent() = default;
  EncodedEvent(const mvcc::Event& event, const Forms& forms);

  [[nodiscard]] std::int64_t revision() const { return revision_; }
  [[nodiscard]] const std::string& bytes(bool with_previous) const {
    return with_previous ? with_previous_ : without_previous_;
  }

 private:
  std::int64_t revision_ = 0;
  std::string without_previous_;
  std::string with_previous_;
};

using SharedCount = std::shared_ptr<std::atomic<std::size_t>>;

/// Makes messages that have one header. Owner: one thread at a time.
class ResponseBuilder {
 public:
  /// `live_bytes` counts each message until its last receiver has dropped it; it may be null.
  ResponseBuilder(const etcdserverpb::ResponseHeader& header,
                  std::size_t max_message_bytes,
                  SharedCount live_bytes = nullptr);

  /// With those of `events` that are `chosen`, one at least. Made anew only if the one before for
  /// such a subscription had others. Valid until the next call.
  [[nodiscard]] const Messages& build(std::span<const EncodedEvent> events,
                                      std::span<const std::uint32_t> chosen,
                                      const Subscription& subscription);
  /// Of all messages so far.
  [[nodiscard]] std::size_t built_bytes() const { return built_bytes_; }

 private:
  struct Built {
    std::vector<std::uint32_t> chosen;
    Messages messages;
  };

  std::string header_;
  std::size_t max_message_bytes_;
  SharedCount live_bytes_;
  std::size_t built_bytes_ = 0;
  std::array<Built, 4> last_;  // by what the subscription wants
};

/// `bytes` with the watch_id of a receiver.
[[nodiscard]] EncodedResponse address(const EncodedResponse& bytes, std::int64_t watch_id);

}  // namespace kvstore::watch
