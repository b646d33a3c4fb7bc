#include "mvcc/values/victims.hpp"

#include <algorithm>
#include <vector>

namespace kvstore::mvcc {

std::set<std::uint32_t> choose_victims(const Usage& usage, const CollectionGoal& goal) {
  struct Candidate {
    std::uint32_t number;
    std::uint64_t garbage_bytes;
    double live_share;
  };
  std::vector<Candidate> candidates;
  std::uint64_t live = 0;
  std::uint64_t garbage = 0;
  for (const auto& [number, file] : usage) {
    const std::uint64_t bytes = std::max({file.bytes, file.live_bytes, goal.least_file_bytes});
    live += file.live_bytes;
    if (bytes == file.live_bytes) continue;
    garbage += bytes - file.live_bytes;
    candidates.push_back({number,
                          bytes - file.live_bytes,
                          static_cast<double>(file.live_bytes) / static_cast<double>(bytes)});
  }
  std::stable_sort(
      candidates.begin(), candidates.end(), [](const Candidate& left, const Candidate& right) {
        return left.live_share < right.live_share;
      });
  std::set<std::uint32_t> victims;
  std::uint64_t moved = 0;
  for (const Candidate& each : candidates) {
    moved += usage.at(each.number).live_bytes;
    if (garbage * 100 <= live * goal.garbage_percent || moved > goal.most_moved_bytes) break;
    victims.insert(each.number);
    garbage -= each.garbage_bytes;
  }
  return victims;
}

}  // namespace kvstore::mvcc
