#include "platform/thread_pool.hpp"

#include "platform/thread_name.hpp"

namespace kvstore::platform {

// It delegates, so that the destructor runs if a thread cannot start.
ThreadPool::ThreadPool(const char* name, std::size_t threads) : ThreadPool() {
  while (threads_.size() < threads)
    set_thread_name(threads_.emplace_back([this] { run(); }), name);
}

ThreadPool::~ThreadPool() {
  stop();
  join();
}

void ThreadPool::join() {
  work_.reset();
  for (std::thread& thread : std::exchange(threads_, {}))
    thread.join();
}

}  // namespace kvstore::platform
