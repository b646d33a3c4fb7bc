// The thread that runs bcrypt, and its queue.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio

#include "grpc/call.hpp"
#include "platform/thread_pool.hpp"

namespace kvstore {

/// Runs one job at a time, so that hashing takes at most one CPU. Client addresses take turns, so a
/// job waits for at most one job of each other address. Owner: the thread of `executor`.
class PasswordWorker : public std::enable_shared_from_this<PasswordWorker> {
 public:
  struct Job {
    std::function<void()> work;  ///< Runs on the worker's thread.
    /// Runs on the executor. `has_run` is false if the queue was full or the client has given up.
    std::function<void(bool has_run)> done;
    std::function<bool()> is_given_up;
  };

  static constexpr std::size_t kMaxJobsPerAddress = 1024;

  explicit PasswordWorker(Call::Executor executor) : executor_(std::move(executor)) {}

  void add(const std::string& address, Job job);

 private:
  void start_next();

  Call::Executor executor_;
  std::map<std::string, std::deque<Job>> queues_;  // None of them is empty.
  std::string last_address_;
  std::function<void(bool)> running_;  // The `done` of the running job.
  platform::ThreadPool thread_{"kvstore-bcrypt"};
};

}  // namespace kvstore
