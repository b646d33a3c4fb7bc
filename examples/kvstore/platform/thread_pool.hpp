// A pool of named threads.
#pragma once

#include <cstddef>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/thread_pool.hpp>

namespace kvstore::platform {

/// Asio's thread pool, with a name that `top -H`, perf and debuggers show. Thread-safe.
class ThreadPool : public boost::asio::thread_pool {
 public:
  /// Returns after every thread has been named. `name` can have at most 15 characters.
  explicit ThreadPool(const char* name, std::size_t threads = 1);
};

}  // namespace kvstore::platform
