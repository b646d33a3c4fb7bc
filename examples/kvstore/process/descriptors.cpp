#include "process/descriptors.hpp"

#include <algorithm>
#include <limits>
#include <sys/resource.h>
#include <utility>

namespace kvstore {

namespace {

constexpr int kKeptBack = 150;  // as in etcd
// Of small limits, a quarter is kept back and a quarter may be files that are read.
constexpr int kQuarter = 4;

}  // namespace

int raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return std::numeric_limits<int>::max();
  const rlim_t before = std::exchange(limit.rlim_cur, limit.rlim_max);
  if (::setrlimit(RLIMIT_NOFILE, &limit) != 0) limit.rlim_cur = before;
  constexpr rlim_t most = std::numeric_limits<int>::max();
  return static_cast<int>(std::min(limit.rlim_cur, most));
}

DescriptorBudget::DescriptorBudget(int limit)
    : limit_(limit),
      kept_back_(std::min(kKeptBack, limit / kQuarter)),
      max_reading_(limit / kQuarter) {}

bool DescriptorBudget::is_enough_left(int accepted) const {
  const int not_yet_taken = max_reading_ - reading_;
  return accepted < limit_ - kept_back_ - not_yet_taken;
}

bool DescriptorBudget::take_for_reading() {
  if (reading_++ < max_reading_) return true;
  --reading_;
  return false;
}

}  // namespace kvstore
