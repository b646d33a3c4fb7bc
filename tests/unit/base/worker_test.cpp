#include "base/worker.hpp"

#include <future>

#include <catch2/catch.hpp>

namespace raftkit::base::worker_test {

TEST_CASE("Jobs that are added quietly come with the next one, or when the worker is woken",
          "[base]") {
  std::promise<std::vector<int>> taken;
  Worker<int> worker("test", [&](std::vector<int>& jobs) { taken.set_value(jobs); });
  worker.add_quietly(1);
  CHECK_FALSE(worker.is_idle());

  SECTION("the next one") {
    worker.add(2);
  }
  SECTION("woken") {
    worker.add_quietly(2);
    worker.wake();
  }
  CHECK(taken.get_future().get() == std::vector{1, 2});
}

TEST_CASE("A worker is not idle while it works", "[base]") {
  std::promise<bool> was_idle;
  FunctionWorker worker("test");
  CHECK(worker.is_idle());
  worker.add([&] { was_idle.set_value(worker.is_idle()); });
  CHECK_FALSE(was_idle.get_future().get());
}

TEST_CASE("A worker that ends does what is left, unless it was stopped", "[base]") {
  const bool is_stopped = GENERATE(false, true);
  bool is_done = false;
  {
    FunctionWorker worker("test");
    worker.add_quietly([&] { is_done = true; });
    if (is_stopped) worker.stop();
  }
  CHECK(is_done != is_stopped);
}

}  // namespace raftkit::base::worker_test
