#include "driver/repair/result_checksums.hpp"

#include <algorithm>

#include "base/random.hpp"
#include "driver/recovered.hpp"

namespace raftkit::driver {

namespace {

// These numbers are part of the peer protocol.
constexpr std::uint64_t kStridesPerRange = 64;
constexpr std::array<std::uint64_t, ResultReport::kRanges> kStrides = {1, 64, 4'096};
constexpr std::uint64_t kLocalHalf = 0xffff'ffff;

// A member can still compare a range when it is ahead by the range's length.
constexpr std::uint64_t kKeptSums = 2 * kStridesPerRange;

}  // namespace

/// The first entry is no command, and index 0 is a multiple of every stride.
ResultChecksums::ResultChecksums(Index start)
    : start_(start <= kBootstrap.index ? Index{0} : start), last_(start_) {}

std::uint64_t ResultChecksums::term_of(Index index, std::uint32_t checksum, bool is_local) {
  if (is_local) return base::Random(index.value).next() & kLocalHalf;
  return base::Random(index.value ^ (std::uint64_t{checksum} << 32U)).next() & ~kLocalHalf;
}

void ResultChecksums::add(std::uint64_t term) {
  sum_ += term;
  ++last_;
  for (std::size_t range = 0; range < kStrides.size(); ++range) {
    const std::uint64_t stride = kStrides.at(range);
    if (last_.value % stride != 0) return;
    std::vector<std::uint64_t>& ring = sums_.at(range);
    const std::uint64_t slot = (last_.value / stride - start_.value / stride - 1) % kKeptSums;
    if (slot == ring.size()) ring.emplace_back();
    ring.at(slot) = sum_;
  }
}

std::optional<std::uint64_t> ResultChecksums::sum_at(std::size_t range, std::uint64_t step) const {
  const std::uint64_t stride = kStrides.at(range);
  if (step * stride == start_.value) return 0;
  const std::uint64_t before_first = start_.value / stride;
  const std::uint64_t newest = last_.value / stride;
  if (step <= before_first || step > newest || newest - step >= kKeptSums) return std::nullopt;
  return sums_.at(range).at((step - before_first - 1) % kKeptSums);
}

std::optional<std::uint64_t> ResultChecksums::checksum(std::size_t range,
                                                       Index since,
                                                       Index last) const {
  const std::uint64_t stride = kStrides.at(range);
  const std::uint64_t to = last.value / stride;
  const std::uint64_t from =
      std::max(to - std::min(to, kStridesPerRange), (since.value + stride - 1) / stride);
  if (from >= to) return 0;
  const auto before = sum_at(range, from);
  const auto after = sum_at(range, to);
  return before && after ? std::optional(*after - *before) : std::nullopt;
}

ResultReport ResultChecksums::describe(Index since) const {
  ResultReport own{since, last_};
  for (std::size_t range = 0; range < kStrides.size(); ++range)
    own.checksums.at(range) = checksum(range, since, last_).value_or(0);
  return own;
}

bool ResultChecksums::contradicts(const ResultReport& other) const {
  for (std::size_t range = 0; range < kStrides.size(); ++range) {
    const std::uint64_t given = other.checksums.at(range);
    const std::uint64_t difference =
        given ^ checksum(range, other.since, other.last).value_or(given);
    if (difference != 0 && (difference & kLocalHalf) == 0) return true;
  }
  return false;
}

}  // namespace raftkit::driver
