// The named timers of one replica.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "typed/rows.hpp"

namespace raftkit::typed {

/// The timers are rows. A search for the first one would pass the tombstones of those that have
/// ended, so this keeps the first ones in memory, and searches only behind them. No result depends
/// on what it keeps. Owner: the state machine's thread.
class Timers {
 public:
  static constexpr std::size_t kLoadedAtOnce = 1'024;

  void set(Rows& rows, std::string_view key, std::uint64_t at, std::string_view command);
  void cancel(Rows& rows, std::string_view key);
  /// Returns the time of the first timer.
  [[nodiscard]] std::optional<std::uint64_t> next(const Rows& rows);
  /// Ends the first timer and returns its command, if it is due.
  [[nodiscard]] std::optional<std::string> take_due(Rows& rows, std::uint64_t now);

 private:
  std::set<std::string> first_;  // the keys of all rows of the queue up to `known_up_to_`
  std::optional<std::string> known_up_to_ = std::string();  // Without a value, all are known.
};

}  // namespace raftkit::typed
