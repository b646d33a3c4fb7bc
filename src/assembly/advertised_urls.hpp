// The saved copy of --initial-advertise-peer-urls, used to detect that the option has changed.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/node.hpp"

namespace raftkit::assembly {

/// The file holds the last value of the option that the membership recorded. A member that restarts
/// with the same value announces no new address, so an update of its peer URLs survives any number
/// of restarts. If the file is missing or unreadable, the value is treated as new.
///
/// Immutable.
struct AdvertisedUrls {
  storage::Disk* disk = nullptr;
  std::string path;
  std::vector<std::string> urls;  ///< of this start

  /// Returns whether the file's content differs from `urls`.
  [[nodiscard]] bool are_new() const;
  /// Returns the URLs in the file; none if it is missing or unreadable.
  [[nodiscard]] std::vector<std::string> saved() const;
  /// Writes `urls` to the file; durable on return.
  [[nodiscard]] Result<void> save() const;
  /// Calls save() on `executor` once the node's membership contains one of `urls` or is updated.
  /// A sole member updates it itself. Saves immediately if there is no file. The disk is not used
  /// after the returned subscription has been destroyed.
  Subscription save_when_recorded(Node& node,
                                  const boost::asio::any_io_executor& executor,
                                  std::shared_ptr<LogSink> log) const;
};

}  // namespace raftkit::assembly
