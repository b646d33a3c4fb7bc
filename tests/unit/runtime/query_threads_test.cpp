// How the groups share the threads for parallel queries.
#include "runtime/query_threads.hpp"

#include <future>
#include <latch>

#include <catch2/catch.hpp>

namespace raftkit::test::query_threads {

TEST_CASE("Slow queries of one group leave threads to all quick ones of the others") {
  const std::ptrdiff_t slow = GENERATE(1, 20);
  std::promise<void> release;
  std::latch quick_ended(64);
  std::latch slow_ended(slow);
  runtime::QueryThreads threads(nullptr, true);
  const auto wait = [&slow_ended, released = release.get_future().share()] {
    released.wait();
    slow_ended.count_down();
  };
  for (std::ptrdiff_t each = 0; each < slow; ++each)
    REQUIRE(threads.add(GroupId{0}, wait));

  for (std::uint64_t each = 0; each < 64; ++each)
    REQUIRE(threads.add(GroupId{1 + each % 2}, [&] { quick_ended.count_down(); }));
  threads.wake();

  quick_ended.wait();
  CHECK_FALSE(slow_ended.try_wait());
  release.set_value();
  slow_ended.wait();
  threads.stop();
}

}  // namespace raftkit::test::query_threads
