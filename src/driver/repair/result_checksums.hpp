// The checksums of a replica's results over recent ranges of the log.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raftkit/types.hpp"

namespace raftkit::driver {

/// The checksums of three ranges that lie after `since`, and end at or shortly before `last`. Each
/// range is 64 times as long as the one before, so that members can compare them although one is
/// ahead. The low half of a checksum stands for the indexes of local results, and the high half for
/// the other results.
struct ResultReport {
  static constexpr std::size_t kRanges = 3;

  Index since;
  Index last;  ///< It is 0 if the sender has no checksums.
  std::array<std::uint64_t, kRanges> checksums = {};

  friend bool operator==(const ResultReport&, const ResultReport&) = default;
};

/// Keeps a running sum over the applied entries, and at most 3 KiB of its earlier values.
/// Owner: driver.
class ResultChecksums {
 public:
  /// The next entry is the one after `start`.
  explicit ResultChecksums(Index start);

  /// Returns what a command adds to the sum. `checksum` is that of its result.
  [[nodiscard]] static std::uint64_t term_of(Index index, std::uint32_t checksum, bool is_local);
  /// Adds the entry after last(). An entry that is no command adds 0.
  void add(std::uint64_t term);

  [[nodiscard]] Index start() const { return start_; }
  [[nodiscard]] Index last() const { return last_; }
  /// Returns the ranges that end with last(). `since` must not be before start().
  [[nodiscard]] ResultReport describe(Index since) const;
  /// Returns whether a range that both know has the same local results, and another checksum.
  [[nodiscard]] bool contradicts(const ResultReport& other) const;

 private:
  /// Returns nothing if the sum at one of the range's ends is unknown.
  [[nodiscard]] std::optional<std::uint64_t> checksum(std::size_t range,
                                                      Index since,
                                                      Index last) const;
  [[nodiscard]] std::optional<std::uint64_t> sum_at(std::size_t range, std::uint64_t step) const;

  Index start_;
  Index last_;
  std::uint64_t sum_ = 0;
  // Each is a ring of the sums at the multiples of a range's stride that lie after start_.
  std::array<std::vector<std::uint64_t>, ResultReport::kRanges> sums_;
};

}  // namespace raftkit::driver
