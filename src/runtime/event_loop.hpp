// An engine's strand, timers, clocks and random numbers: those of the system, or of a simulation.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <typeinfo>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "base/scheduler.hpp"
#include "driver/peers/era.hpp"
#include "runtime/asio.hpp"
#include "runtime/boot_clock.hpp"
#include "runtime/driver_options.hpp"
#include "runtime/strand.hpp"

namespace raftkit::runtime {

/// Stands in for the operating system. Owner: the simulation.
class SimulatedSystem : public base::Scheduler {
 public:
  /// Handlers run in the order of these calls.
  virtual void post(base::UniqueFunction<void()> handler) = 0;
  virtual void post_at(std::chrono::nanoseconds time, base::UniqueFunction<void()> handler) = 0;
  [[nodiscard]] virtual std::chrono::nanoseconds now() const = 0;
  [[nodiscard]] virtual std::uint64_t draw_number() = 0;

  [[nodiscard]] std::int64_t unix_seconds() const {
    return driver::kFirstSecond + now() / std::chrono::seconds(1);
  }
};

/// Runs handlers in the event loop of a simulated system, and must not be used after that.
struct SimulatedExecutor {
  using Never = boost::asio::execution::blocking_t::never_t;

  SimulatedSystem* system;

  friend bool operator==(const SimulatedExecutor&, const SimulatedExecutor&) = default;

  [[nodiscard]] static boost::asio::execution_context& query(
      boost::asio::execution::context_t /*property*/) {
    static boost::asio::execution_context context;  // Asio keeps its service for strands here.
    return context;
  }
  [[nodiscard]] static constexpr Never query(
      boost::asio::execution::blocking_t /*property*/) noexcept {
    return {};
  }

  template <class Handler>
  void execute(Handler handler) const {
    system->post(std::move(handler));
  }
};

/// Returns null outside a simulation.
[[nodiscard]] inline SimulatedSystem* system_of(const boost::asio::any_io_executor& executor) {
  return executor.target_type() == typeid(SimulatedExecutor)
             ? executor.target<SimulatedExecutor>()->system
             : nullptr;
}

/// Whatever the runtime decides must depend on the system only through this class and through
/// base::Worker. Otherwise a seed would not repeat its simulation. Thread-safe.
class EventLoop {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// Owner: the strand.
  class Timer {
   public:
    explicit Timer(const EventLoop& loop) : system_(loop.system_) {
      if (system_ == nullptr) real_.emplace(loop.strand());
    }

    /// Replaces the previous wait, whose handler may still run if it was due already.
    template <class Handler>
    void wait_until(Time time, Handler handler) {
      if (system_ != nullptr) {
        return system_->post_at(time.time_since_epoch(), [this, handler, wait = ++waits_] {
          if (wait == waits_) handler();
        });
      }
      real_->expires_at(time);
      real_->async_wait([handler = std::move(handler)](error_code code) {
        if (!code) handler();
      });
    }

    void cancel() {
      ++waits_;
      if (real_) real_->cancel();
    }

   private:
    SimulatedSystem* system_;
    std::optional<boost::asio::steady_timer> real_;
    std::uint64_t waits_ = 0;
  };

  /// `system` is null outside a simulation.
  EventLoop(const boost::asio::any_io_executor& executor, SimulatedSystem* system)
      : system_(system) {
    if (system == nullptr && executor.target_type() == typeid(Strand::Inner)) {
      own_strand_ = std::make_shared<Strand>(*executor.target<Strand::Inner>());
    } else {
      asio_strand_.emplace(executor);
    }
  }

  /// These four are as in Strand.
  void post(Strand::Handler handler) const {
    if (enqueue(std::move(handler))) schedule();
  }
  [[nodiscard]] bool enqueue(Strand::Handler handler) const {
    if (own_strand_ != nullptr) return own_strand_->enqueue(std::move(handler));
    system_ != nullptr ? system_->post(std::move(handler))
                       : boost::asio::post(*asio_strand_, std::move(handler));
    return false;
  }
  void schedule() const { own_strand_->schedule(); }
  void defer(Strand::Handler handler) const {
    own_strand_ != nullptr ? own_strand_->defer(std::move(handler)) : post(std::move(handler));
  }

  [[nodiscard]] boost::asio::any_io_executor strand() const {
    return own_strand_ != nullptr ? own_strand_->executor()
                                  : boost::asio::any_io_executor(*asio_strand_);
  }
  [[nodiscard]] Time now() const {
    return system_ != nullptr ? Time(system_->now()) : Time::clock::now();
  }
  [[nodiscard]] std::uint64_t boot_nanoseconds() const {
    return system_ != nullptr ? static_cast<std::uint64_t>(system_->now().count())
                              : boot_clock_nanoseconds();
  }
  [[nodiscard]] std::int64_t unix_seconds() const {
    return system_ != nullptr
               ? system_->unix_seconds()
               : std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds(1);
  }
  [[nodiscard]] std::uint64_t draw_number() const {
    return system_ != nullptr ? system_->draw_number() : runtime::draw_number();
  }

 private:
  std::shared_ptr<Strand> own_strand_;  // for the plain executor of an io_context
  std::optional<boost::asio::strand<boost::asio::any_io_executor>> asio_strand_;  // for any other
  SimulatedSystem* system_;
};

}  // namespace raftkit::runtime
