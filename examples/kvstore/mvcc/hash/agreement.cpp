#include "mvcc/hash/agreement.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace kvstore::mvcc {

namespace {

enum class Standing { behind, level, ahead };

Standing standing(const HashQuestion& question, const HashReport& other) {
  if (other.revision < question.own.revision || other.compacted < question.own.compacted)
    return Standing::behind;
  const View::Position& most = question.afterwards;
  if (other.revision > most.revision || other.compacted > most.compacted) return Standing::ahead;
  return Standing::level;
}

}  // namespace

Agreement compare(const HashQuestion& question, std::span<const HashReport> others) {
  // Members of one group hold the same, as far as can be told: by their hashes, if they have one.
  using Group = std::tuple<Standing, bool, std::uint32_t>;
  const Group own{Standing::level, question.own.hash.has_value(), question.own.hash.value_or(0)};
  std::map<Group, std::vector<std::uint64_t>> groups;
  groups[own].push_back(question.own.member);
  Agreement agreement;
  for (const HashReport& other : others) {
    const Standing where = standing(question, other);
    if (where != Standing::level) {
      groups[{where, false, 0}].push_back(other.member);
    } else if (other.compacted == question.own.compacted && other.hash) {
      groups[{where, true, *other.hash}].push_back(other.member);
    } else {
      agreement.undecided.push_back(other.member);
    }
  }

  const auto is_majority = [&](const auto& group) {
    return 2 * group.second.size() > question.member_count;
  };
  auto right = std::find_if(groups.begin(), groups.end(), is_majority);
  agreement.is_majority = right != groups.end();
  if (!agreement.is_majority) right = groups.find(own);
  for (auto group = groups.begin(); group != groups.end(); ++group) {
    if (group == right) continue;
    agreement.differing.insert(
        agreement.differing.end(), group->second.begin(), group->second.end());
  }
  std::sort(agreement.differing.begin(), agreement.differing.end());
  return agreement;
}

}  // namespace kvstore::mvcc
