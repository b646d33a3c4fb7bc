// A slower clock for runs under Callgrind, in which timers would otherwise expire far too often.
#pragma once

namespace raftkit::bench {

inline constexpr int kClockSlowdown = 30;

/// From now on, the steady clocks and Asio's timers run kClockSlowdown times slower, in this
/// process and in all that it has forked.
void slow_down_clock();

}  // namespace raftkit::bench
