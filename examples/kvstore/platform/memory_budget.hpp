// How a member divides its memory limit among everything that grows with the load.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>

namespace kvstore::platform {

/// The parts of the limit, in 128ths. docs/kvstore/operations.md says what happens when one is used
/// up.
struct Share {
  static constexpr std::size_t kWhole = 128;

  static constexpr std::size_t kConnections = 40;
  static constexpr std::size_t kConnectionBuffers = 2;
  static constexpr std::size_t kLargeRequests = 4;
  /// What cannot be divided into pieces. Only a use that is larger than this is refused.
  static constexpr std::size_t kUndivided = 16;
  static constexpr std::size_t kUnaskedRequests = 8;
  static constexpr std::size_t kQueuedReads = 4;
  static constexpr std::size_t kResponsePieces = 12;
  static constexpr std::size_t kWatchers = 6;
  static constexpr std::size_t kUnreadEvents = 6;
  static constexpr std::size_t kOutdatedStages = 2;
  static constexpr std::size_t kUnappliedEntries = 6;
  static constexpr std::size_t kEntriesInFlight = 2;  ///< to each follower
  static constexpr std::size_t kBatch = 1;            ///< its changes, and again its events
  static constexpr std::size_t kWriteBuffer = 3;      ///< LevelDB has up to two
  static constexpr std::size_t kBlockCache = 3;
  static constexpr std::size_t kTableIndexes = 4;
  static constexpr std::size_t kKeyCache = 1;
  /// The log since the store's last sync. A start loads it before any client is served.
  static constexpr std::size_t kEntriesAtStart = 32;
};

struct MemoryBudget {
  static constexpr std::uint64_t kSmallestLimit = std::uint64_t{128} << 20;

  std::optional<std::uint64_t> limit_bytes = {};

  /// Returns that share of the limit, but at most `usual`, which also holds without a limit.
  [[nodiscard]] std::size_t bytes(
      std::size_t share, std::size_t usual = std::numeric_limits<std::size_t>::max()) const {
    return limit_bytes ? std::min<std::uint64_t>(usual, *limit_bytes / Share::kWhole * share)
                       : usual;
  }
  /// Lowers `option` to the share. The option counts things of `bytes_each`.
  void fit(std::size_t& option, std::size_t share, std::size_t bytes_each = 1) const {
    option = std::min(option, bytes(share) / bytes_each);
  }
};

}  // namespace kvstore::platform
