#include "platform/thread_pool.hpp"

#include <filesystem>
#include <fstream>
#include <future>
#include <string>

#include <boost/asio/post.hpp>
#include <catch2/catch.hpp>

namespace kvstore::platform::thread_pool_test {
namespace {

int threads_named(const std::string& wanted) {
  int count = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream file(task.path() / "comm");
    std::string name;
    if (std::getline(file, name) && name == wanted) ++count;
  }
  return count;
}

TEST_CASE("Every thread of a pool has the pool's name, and runs jobs", "[platform]") {
  ThreadPool pool("pool-under-test", 3);

  CHECK(threads_named("pool-under-test") == 3);

  std::promise<int> result;
  boost::asio::post(pool, [&result] { result.set_value(7); });
  CHECK(result.get_future().get() == 7);
  pool.join();
}

}  // namespace
}  // namespace kvstore::platform::thread_pool_test
