#include "runtime/strand.hpp"

#include <boost/asio/execution.hpp>
#include <boost/asio/post.hpp>

namespace raftkit::runtime {

namespace execution = boost::asio::execution;

namespace {

/// Tells which strand this thread runs, for as long as it lives.
class InStrand {
 public:
  explicit InStrand(const Strand* strand) : outer_(std::exchange(current(), strand)) {}
  InStrand(const InStrand&) = delete;
  InStrand(InStrand&&) = delete;
  InStrand& operator=(const InStrand&) = delete;
  InStrand& operator=(InStrand&&) = delete;
  ~InStrand() { current() = outer_; }

  static const Strand*& current() {
    thread_local const Strand* strand = nullptr;
    return strand;
  }

 private:
  const Strand* outer_;
};

}  // namespace

/// The properties are template arguments, because an any_io_executor has room only for the pointer.
template <bool NeverBlocks, bool TracksWork>
class Strand::Executor {
 public:
  explicit Executor(std::shared_ptr<Strand> strand) noexcept : strand_(std::move(strand)) {
    if (TracksWork && strand_ != nullptr) strand_->inner_.on_work_started();
  }
  Executor(const Executor& other) noexcept : Executor(other.strand_) {}
  Executor(Executor&&) noexcept = default;
  Executor& operator=(const Executor&) = delete;
  Executor& operator=(Executor&&) = delete;
  ~Executor() {
    if (TracksWork && strand_ != nullptr) strand_->inner_.on_work_finished();
  }

  [[nodiscard]] boost::asio::execution_context& query(
      execution::context_t /*unused*/) const noexcept {
    return strand_->inner_.context();
  }
  [[nodiscard]] static constexpr execution::blocking_t query(
      execution::blocking_t /*unused*/) noexcept {
    if (NeverBlocks) return execution::blocking_t::never_t();
    return execution::blocking_t::possibly_t();
  }
  [[nodiscard]] Executor<true, TracksWork> require(
      execution::blocking_t::never_t /*unused*/) const {
    return Executor<true, TracksWork>(strand_);
  }
  [[nodiscard]] Executor<false, TracksWork> require(
      execution::blocking_t::possibly_t /*unused*/) const {
    return Executor<false, TracksWork>(strand_);
  }
  [[nodiscard]] Executor<NeverBlocks, true> require(
      execution::outstanding_work_t::tracked_t /*unused*/) const {
    return Executor<NeverBlocks, true>(strand_);
  }
  [[nodiscard]] Executor<NeverBlocks, false> require(
      execution::outstanding_work_t::untracked_t /*unused*/) const {
    return Executor<NeverBlocks, false>(strand_);
  }

  template <class Function>
  void execute(Function function) const {
    NeverBlocks ? strand_->post(std::move(function)) : strand_->dispatch(std::move(function));
  }

  bool operator==(const Executor& other) const noexcept { return strand_ == other.strand_; }

 private:
  std::shared_ptr<Strand> strand_;
};

boost::asio::any_io_executor Strand::executor() {
  return Executor<false, false>(shared_from_this());
}

template <class Function>
void Strand::dispatch(Function function) {
  if (InStrand::current() == this) return function();
  if (!inner_.running_in_this_thread() || !enter()) return post(std::move(function));
  const auto self = shared_from_this();  // The handler may destroy the executor.
  auto once = [&function] { Function(std::move(function))(); };
  run(once);
}

bool Strand::enter() {
  const std::lock_guard lock(mutex_);
  if (state_ != State::idle) return false;
  state_ = State::busy;
  return true;
}

bool Strand::enqueue(Handler handler) {
  const std::lock_guard lock(mutex_);
  if (state_ == State::abandoned) return false;
  queue_.push_back(std::move(handler));
  return std::exchange(state_, State::busy) == State::idle;
}

void Strand::defer(Handler handler) {
  boost::asio::post(inner_, [self = shared_from_this(), handler = std::move(handler)]() mutable {
    self->dispatch(std::move(handler));
  });
}

/// The handlers may own this object, so they must end with an io_context that never runs them.
void Strand::schedule() {
  struct Abandon {
    std::shared_ptr<Strand> owner;
    void operator()(Strand* strand) const { strand->abandon(); }
  };
  std::unique_ptr<Strand, Abandon> unless_run(this, {shared_from_this()});
  boost::asio::post(inner_, [unless_run = std::move(unless_run)]() mutable {
    const auto nothing = [] {};
    unless_run.release()->run(nothing);
  });
}

void Strand::abandon() {
  // They are destroyed outside the lock, because a handler's destructor may post.
  const std::vector<Handler> taken = std::exchange(taken_, {});
  std::vector<Handler> queued;
  const std::lock_guard lock(mutex_);
  queued.swap(queue_);
  state_ = State::abandoned;
}

template <class Function>
void Strand::run(Function& first) {
  constexpr int most_generations = 4;  // Then the io_context's other work goes first.
  const InStrand marker(this);
  try {
    first();
    for (int generation = 0; generation < most_generations; ++generation) {
      while (next_ < taken_.size())
        taken_[next_++]();
      if (!take_queue()) return;
    }
  } catch (...) {
    schedule();  // The application may call io_context::run() again.
    throw;
  }
  schedule();
}

/// Leaves the strand, and returns false, if the queue is empty.
bool Strand::take_queue() {
  taken_.clear();
  next_ = 0;
  const std::lock_guard lock(mutex_);
  taken_.swap(queue_);
  if (taken_.empty()) state_ = State::idle;
  return state_ == State::busy;
}

}  // namespace raftkit::runtime
