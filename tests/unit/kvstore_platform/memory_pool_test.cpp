// The order in which work gets memory.
#include "platform/memory_pool.hpp"

#include <vector>

#include <catch2/catch.hpp>

namespace kvstore::test::memory_pool_test {

using platform::MemoryPool;
using platform::Reservation;

TEST_CASE("Work gets memory in the order of asking, as soon as it is free", "[kvstore][memory]") {
  const auto pool = MemoryPool::make(10);
  Reservation first = pool->try_take(6);
  std::vector<Reservation> served;
  for (const std::size_t bytes : {8U, 1U, 20U})
    pool->async_take(bytes, [&](Reservation granted) { served.push_back(std::move(granted)); });

  CHECK(served.empty());
  CHECK(pool->try_take(1) == nullptr);

  first->resize(2);
  CHECK(served.size() == 1);
  first.reset();
  CHECK(served.size() == 2);
  std::exchange(served, {});
  REQUIRE(served.size() == 1);
  CHECK(served.front()->bytes() == 20);
}

TEST_CASE("A waiter that has given up leaves at the next tick, and those behind it are served",
          "[kvstore][memory]") {
  const auto pool = MemoryPool::make(10);
  const Reservation held = pool->try_take(5);
  bool is_given_up = false;
  std::vector<Reservation> served;
  const auto note = [&](Reservation granted) { served.push_back(std::move(granted)); };
  pool->async_take(10, note, [&] { return is_given_up; });
  pool->async_take(5, note);
  pool->tick({});
  REQUIRE(served.empty());

  is_given_up = true;
  pool->tick({});

  REQUIRE(served.size() == 2);
  CHECK(served.front()->bytes() == 5);
  CHECK(served.back() == nullptr);
}

TEST_CASE("A holder is reminded only for time in which others have waited", "[kvstore][memory]") {
  const auto pool = MemoryPool::make(10);
  Reservation held = pool->try_take(10);
  held->on_contention([&] { held.reset(); });
  std::chrono::steady_clock::time_point now;
  const auto tick = [&](int times, int seconds) {
    for (int count = 0; count < times; ++count)
      pool->tick(now += std::chrono::seconds(seconds));
  };
  tick(100, 1);
  bool is_served = false;
  pool->async_take(1, [&](const Reservation&) { is_served = true; });

  tick(1, 60);  // The process was paused.
  tick(3, 1);
  CHECK_FALSE(is_served);
  tick(1, 1);
  CHECK(is_served);
}

}  // namespace kvstore::test::memory_pool_test
