// The file that tells a changed --initial-advertise-peer-urls from one that is merely left over.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/node.hpp"

namespace raftkit::assembly {

/// The file holds the last value of the option that the membership has had. A member that is
/// started with that value again announces no move, so an update of its peer URLs stands however
/// often it restarts. A missing or unreadable file only makes the value count as new.
///
/// Immutable.
struct AdvertisedUrls {
  storage::Disk* disk = nullptr;
  std::string path;
  std::vector<std::string> urls;  ///< of this start

  /// Whether the file holds anything but `urls`.
  [[nodiscard]] bool are_new() const;
  /// Writes `urls` to the file; durable on return.
  [[nodiscard]] Result<void> save() const;
  /// Calls save() on `executor` once the node's membership has one of `urls` or is updated, and at
  /// once if there is no file. The disk is not used after the result has been destroyed.
  Subscription save_when_recorded(Node& node,
                                  const boost::asio::any_io_executor& executor,
                                  std::shared_ptr<LogSink> log) const;
};

}  // namespace raftkit::assembly
