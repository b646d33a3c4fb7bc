// The run-time switch for the mutations that tests/mutants/sweep.py inserts.
// `mistake::is(N)` is true if the program runs with MISTAKE=N.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdlib>

namespace mistake {

inline constexpr std::size_t kPlaces = 1 << 15;

/// The places that were reached.
inline std::array<std::atomic<bool>, kPlaces>& reached() {
  static std::array<std::atomic<bool>, kPlaces> all;
  return all;
}

inline std::size_t made() {
  static const std::size_t number = [] {
    const char* text =
        std::getenv("MISTAKE");  // NOLINT(concurrency-mt-unsafe): no thread changes it
    return text == nullptr ? kPlaces : std::strtoul(text, nullptr, 10);
  }();
  return number;
}

inline bool look(std::size_t place) {
  std::atomic<bool>& is_reached = reached()[place];
  if (!is_reached.load(std::memory_order_relaxed))
    is_reached.store(true, std::memory_order_relaxed);
  return place == made();
}

constexpr bool is(std::size_t place) {
  if (__builtin_is_constant_evaluated()) return false;
  return look(place);
}

}  // namespace mistake
