// A generator of values that do not compress and that differ between puts.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <random>
#include <string>

namespace raftkit::bench {

/// Owner: the thread that runs the load.
class RandomValues {
 public:
  [[nodiscard]] std::string next(std::size_t bytes) {
    std::string value(bytes, '\0');
    for (std::size_t done = 0; done < bytes; done += sizeof state_) {
      // One multiplication for eight bytes, because the load shares the CPUs with the servers.
      state_ = state_ * 6364136223846793005U + 1442695040888963407U;
      const std::uint64_t word = state_ ^ (state_ >> 32U);
      std::memcpy(&value[done], &word, std::min(sizeof word, bytes - done));
    }
    return value;
  }

 private:
  std::uint64_t state_ = std::random_device()();
};

}  // namespace raftkit::bench
