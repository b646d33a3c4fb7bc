// Sends streamed messages as fast as the client reads them.
#pragma once

#include <functional>
#include <memory>

#include "mvcc/views/kept_views.hpp"
#include "responses/streamed_message.hpp"
#include "rpc/kv/scan.hpp"

namespace kvstore {

struct Sending {
  MessageSource source;
  /// The view for `source`. By default it is the newest one when the first message is read.
  std::shared_ptr<mvcc::KeptView> view = nullptr;
  /// Returns the status with which an error finishes the call. RequestError::compacted also means
  /// that the view was taken away.
  std::function<Status(const raftkit::Error&)> status_of = nullptr;
  /// Runs on the call's thread after the last piece. By default the call is finished.
  std::function<void()> then = nullptr;
};

/// Runs the source as `first`, whose `read` is ignored, and each later pass as a scan of its own. A
/// client that does not read thus holds no thread, and little memory. Threads: any.
void send_messages(const ServiceContext& context, Scan first, Sending sending);

}  // namespace kvstore
