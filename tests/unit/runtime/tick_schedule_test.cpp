// When a node ticks, by a clock that the test moves.
#include "runtime/tick_schedule.hpp"

#include <catch2/catch.hpp>

namespace raftkit::tick_schedule_test {
namespace {

using runtime::TickSchedule;
using std::chrono::milliseconds;

constexpr int kInterval = 100;

TickSchedule::Clock::time_point at(int time) {
  return TickSchedule::Clock::time_point(milliseconds(time));
}

/// A node with a punctual timer. Times are milliseconds since its start.
struct Clockwork {
  Clockwork() { schedule.start(at(0)); }

  void run_until(int time) {
    while (schedule.wake_at() <= at(time)) {
      ticks += schedule.on_timer(schedule.wake_at()).ticks;
      ++wake_ups;
    }
  }
  void hear_at(int time) {
    run_until(time);
    ticks += schedule.on_leader(at(time)).ticks;
  }
  /// The last message comes at 950.
  void follow() {
    for (int time = 50; time < 1000; time += kInterval)
      hear_at(time);
  }

  TickSchedule schedule{milliseconds(kInterval)};
  int ticks = 0;
  int wake_ups = 0;
};

TEST_CASE("Without messages the timer wakes a node for each tick", "[runtime][ticks]") {
  Clockwork node;
  node.run_until(1000);
  CHECK(node.ticks == 10);
  CHECK(node.wake_ups == 10);
}

TEST_CASE("A follower that hears heartbeats needs no timer for its ticks", "[runtime][ticks]") {
  Clockwork node;
  node.follow();
  CHECK(node.ticks == 9);
  CHECK(node.wake_ups == 1);
}

TEST_CASE("Each message finds as many ticks as intervals have passed", "[runtime][ticks]") {
  const int gap = GENERATE(1, 37, 99, 100, 101, 150, 199, 200, 201, 450);
  Clockwork node;
  for (int time = gap; time < 5000; time += gap) {
    node.hear_at(time);
    if (node.ticks != time / kInterval) FAIL(node.ticks << " ticks at " << time);
  }
  CHECK(node.ticks > 40);
}

TEST_CASE("When its leader falls silent a follower's ticks are punctual from the second on",
          "[runtime][ticks]") {
  Clockwork node;
  node.follow();
  for (int time = 1100; time < 2000; time += kInterval) {
    node.run_until(time);
    CHECK(node.ticks == time / kInterval);
  }
}

TEST_CASE("Other work finds the ticks that are due, and the next one is punctual",
          "[runtime][ticks]") {
  Clockwork node;
  node.follow();
  const int time = GENERATE(951, 999, 1000, 1099);
  node.ticks += node.schedule.stop_deferring(at(time)).ticks;
  CHECK(node.ticks == time / kInterval);

  const int next = (time / kInterval + 1) * kInterval;
  REQUIRE(node.schedule.wake_at() == at(next));
  const auto due = node.schedule.on_timer(at(next + 1));
  CHECK(due.ticks == 1);
  CHECK_FALSE(due.stall);
  CHECK(node.schedule.wake_at() == at(next + kInterval));
}

TEST_CASE("A timer that expired before a message took its ticks takes none", "[runtime][ticks]") {
  Clockwork node;
  node.follow();
  CHECK(node.schedule.on_leader(at(1101)).ticks == 2);
  CHECK(node.schedule.on_timer(at(1102)).ticks == 0);
}

TEST_CASE("A process that was stopped takes one tick, and tells for how long", "[runtime][ticks]") {
  Clockwork node;
  node.follow();
  const bool is_message_first = GENERATE(false, true);
  const auto due =
      is_message_first ? node.schedule.on_leader(at(9000)) : node.schedule.on_timer(at(9000));
  CHECK(due.ticks == 1);
  CHECK(due.stall == milliseconds(7900));
  CHECK(node.schedule.on_leader(at(9099)).ticks == 0);
  CHECK(node.schedule.wake_at() >= at(9100));
}

}  // namespace
}  // namespace raftkit::tick_schedule_test
