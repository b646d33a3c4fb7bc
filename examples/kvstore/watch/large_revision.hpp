// The events of one revision for one watcher, read from the history while they are sent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "mvcc/views/kept_views.hpp"
#include "responses/streamed_message.hpp"
#include "watch/change_cursor.hpp"
#include "watch/subscription.hpp"

namespace kvstore::watch {

/// It takes the place of a message for which there is no memory. Immutable.
struct LargeRevision {
  std::shared_ptr<mvcc::KeptView> view;
  std::int64_t oldest = -1;  ///< as in History
  std::int64_t revision = 0;
  std::shared_ptr<const Subscription> subscription;
  ChangeCursor::Surveys surveys = {};  ///< They are shared by all watchers of a batch.
  std::size_t max_message_bytes = 0;   ///< as in DispatcherOptions

  /// Returns the source of the fragments, or of the only message. Each begins with `head`, which is
  /// an encoded WatchResponse without events.
  [[nodiscard]] MessageSource messages(std::string head) const;
};

}  // namespace kvstore::watch
