// A deterministic pseudo-random number generator: the same seed gives the same sequence.
#pragma once

#include <cstdint>

namespace raftkit::base {

/// SplitMix64. Unlike the standard library's distributions, it gives the same numbers on every
/// platform. It is not cryptographically secure. Owner: one thread at a time.
class Random {
 public:
  explicit Random(std::uint64_t seed) : state_(seed) {}

  std::uint64_t next() {
    state_ += 0x9e3779b97f4a7c15;
    std::uint64_t mixed = state_;
    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111eb;
    return mixed ^ (mixed >> 31);
  }

  /// Returns a number in [0, bound). `bound` must not be 0.
  std::uint32_t below(std::uint32_t bound) {
    return static_cast<std::uint32_t>(((next() >> 32) * bound) >> 32);
  }

 private:
  std::uint64_t state_;
};

/// Returns a random element of `choices`, which must not be empty.
template <class Choices>
[[nodiscard]] const auto& any_of(Random& random, const Choices& choices) {
  return choices[random.below(static_cast<std::uint32_t>(choices.size()))];
}

}  // namespace raftkit::base
