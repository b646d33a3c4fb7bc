// A strand for an io_context that costs less than Asio's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/io_context.hpp>

#include "base/unique_function.hpp"

namespace raftkit::runtime {

/// Runs one handler at a time, in order, on the threads of the io_context. It differs from Asio's
/// strand in two ways. Its executor fits into an any_io_executor, so a socket's operations allocate
/// no copies of it. And what a handler posts runs right after it, without a poll of the sockets.
///
/// Thread-safe.
class Strand : public std::enable_shared_from_this<Strand> {
 public:
  using Inner = boost::asio::io_context::executor_type;
  using Handler = base::UniqueFunction<void()>;

  explicit Strand(Inner inner) : inner_(std::move(inner)) {}

  [[nodiscard]] boost::asio::any_io_executor executor();
  void post(Handler handler) {
    if (enqueue(std::move(handler))) schedule();
  }
  /// The two halves of post(), for a caller that must not wake a thread while it holds a mutex.
  /// schedule() must follow if enqueue() returns true.
  [[nodiscard]] bool enqueue(Handler handler);
  void schedule();
  /// Lets the io_context's other work go first. Later handlers may overtake this one.
  void defer(Handler handler);

 private:
  template <bool NeverBlocks, bool TracksWork>
  class Executor;
  enum class State : std::uint8_t { idle, busy, abandoned };

  template <class Function>
  void dispatch(Function function);
  [[nodiscard]] bool enter();
  /// Calls `first` and then the queued handlers. The caller must have the strand to itself.
  template <class Function>
  void run(Function& first);
  [[nodiscard]] bool take_queue();
  void abandon();

  const Inner inner_;
  // Only the thread that runs the strand uses these two.
  std::vector<Handler> taken_;
  std::size_t next_ = 0;
  std::mutex mutex_;  // guards what follows
  std::vector<Handler> queue_;
  State state_ = State::idle;
};

}  // namespace raftkit::runtime
