// A measurement of the heap memory that a piece of code retains.
#pragma once

#include <cstddef>
#include <malloc.h>

namespace raftkit::test {

/// The bytes that `act` leaves allocated, and a few freed blocks that malloc keeps at hand. Always
/// 0 with a sanitizer, which has its own heap.
template <class Act>
std::size_t heap_growth(Act act) {
  const auto allocated = [] {
    const auto heap = mallinfo2();
    return heap.uordblks + heap.hblkhd;
  };
  const std::size_t before = allocated();
  act();
  const std::size_t after = allocated();
  return after > before ? after - before : 0;
}

}  // namespace raftkit::test
