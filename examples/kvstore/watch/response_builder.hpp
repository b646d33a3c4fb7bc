// A builder of serialized WatchResponse messages that carry events.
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
#include "watch/large_revision.hpp"
#include "watch/message.hpp"
#include "watch/subscription.hpp"

namespace kvstore::watch {

/// An event serialized as part of a WatchResponse, with its previous version, without it, or both.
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

/// Builds messages that share one response header. Owner: one thread at a time.
class ResponseBuilder {
 public:
  /// The size of each message is added to `live_bytes` until its last receiver drops the message.
  /// `live_bytes` may be null.
  ResponseBuilder(const etcdserverpb::ResponseHeader& header,
                  std::size_t max_message_bytes,
                  SharedCount live_bytes = nullptr);

  /// Returns the messages for the `chosen` indexes of `events`. At least one event must be chosen.
  /// The builder reuses its last result for the same events and the same prev_kv and fragment
  /// options. The result is valid until the next call.
  [[nodiscard]] const Messages& build(std::span<const EncodedEvent> events,
                                      std::span<const std::uint32_t> chosen,
                                      const Subscription& subscription);
  /// Returns the message that stands for the `events` of `revision`.
  [[nodiscard]] Message build(LargeRevision revision, std::uint32_t events) const;
  /// The total size of the messages built so far.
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
  std::array<Built, 4> last_;  // one for each combination of prev_kv and fragment
};

/// The encoded field that marks a message as a fragment.
[[nodiscard]] const std::string& fragment_flag();

/// Returns `bytes` with the receiver's watch_id added.
[[nodiscard]] EncodedResponse address(const EncodedResponse& bytes, std::int64_t watch_id);

}  // namespace kvstore::watch
