#include "platform/thread_pool.hpp"

#include <future>

#include <boost/asio/post.hpp>

#include "platform/thread_name.hpp"

namespace kvstore::platform {

ThreadPool::ThreadPool(const char* name, std::size_t threads) : boost::asio::thread_pool(threads) {
  // Asio does not expose its threads. Each job keeps its thread busy until all jobs have run, so
  // every thread runs exactly one.
  std::promise<void> all_named;
  const std::shared_future<void> finished = all_named.get_future().share();
  for (std::size_t each = 0; each < threads; ++each) {
    std::promise<void> named;
    const std::future<void> is_named = named.get_future();
    boost::asio::post(*this, [name, finished, named = std::move(named)]() mutable {
      name_this_thread(name);
      named.set_value();
      finished.wait();
    });
    is_named.wait();
  }
  all_named.set_value();
}

}  // namespace kvstore::platform
