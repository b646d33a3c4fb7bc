// A pool of named threads.
#pragma once

#include <cstddef>
#include <thread>
#include <utility>
#include <vector>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>

namespace kvstore::platform {

/// Like Asio's thread pool, with a name that `top -H`, perf and debuggers show. Asio's own pool
/// cannot be destroyed if only some of its threads have started. Thread-safe, except for join().
class ThreadPool : public boost::asio::io_context {
 public:
  /// `name` can have at most 15 characters. Throws std::system_error if a thread cannot start.
  explicit ThreadPool(const char* name, std::size_t threads = 1);
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;
  ThreadPool(ThreadPool&&) = delete;
  ThreadPool& operator=(ThreadPool&&) = delete;
  ~ThreadPool();  // drops the jobs that have not begun

  /// Waits until there is no more work, and ends the threads.
  void join();

 private:
  ThreadPool() = default;

  boost::asio::executor_work_guard<executor_type> work_{get_executor()};
  std::vector<std::thread> threads_;
};

}  // namespace kvstore::platform
