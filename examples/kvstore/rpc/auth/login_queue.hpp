// The queue of login attempts, which slows down password guessing without locking any account.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace kvstore {

/// The attempts of one address for one user form a *lane*, and run one at a time. After a few
/// failures a lane pauses after each further one. Other lanes are not affected, so nobody can lock
/// a user out from another address.
///
/// Even an attempt that needs no hashing must wait for its turn. Otherwise a client could send many
/// guesses at once, and tell the right one by its quick answer.
///
/// Owner: one thread.
class LoginQueue : public std::enable_shared_from_this<LoginQueue> {
 public:
  using Clock = std::chrono::steady_clock;
  /// Must be called exactly once, at once or later, with false if the attempt was a new wrong
  /// guess.
  using Done = std::function<void(bool has_succeeded)>;
  struct Attempt {
    std::function<void(Done)> run;
    std::function<void()> refuse;  ///< Called instead of `run` if too many attempts wait.
    /// If true, the attempt is refused without counting as a failure.
    std::function<bool()> is_given_up;
    /// Attempts with the same name and password have the same text here, and count as one guess.
    /// Empty if it is unknown.
    std::string guess = {};
  };
  struct Time {
    std::function<Clock::time_point()> now;
    /// Calls its second argument after the given time.
    std::function<void(Clock::duration, std::function<void()>)> after;
  };

  static constexpr int kFreeFailures = 3;
  static constexpr std::chrono::milliseconds kFirstPause{250};
  static constexpr std::chrono::milliseconds kLongestPause{2000};
  /// A lane's failures are forgotten after this long without another one.
  static constexpr std::chrono::minutes kMemory{1};
  static constexpr std::size_t kMaxWaitingPerAddress = 4096;
  /// The most different guesses that wait in a lane that pauses.
  static constexpr std::size_t kMaxWaitingWhenSlowed = 4;
  /// Further users of an address share one lane, and further addresses share their lanes.
  static constexpr std::size_t kMaxLanesPerAddress = 16;
  static constexpr std::size_t kMaxAddresses = 10'000;

  explicit LoginQueue(Time time) : time_(std::move(time)) {}

  void add(const std::string& address, const std::string& user, Attempt attempt);

 private:
  struct Lane {
    std::deque<Attempt> waiting;
    int failures = 0;
    Clock::time_point last_failure;
    bool is_busy = false;  // An attempt is running, or the lane pauses.
    bool is_advancing = false;
    /// Too many guesses have come during this pause. If the lane still admitted a repeated one, a
    /// client could find the waiting passwords by trying.
    bool is_closed = false;

    [[nodiscard]] bool is_slowed() const { return failures >= kFreeFailures; }
  };
  using LanePtr = std::shared_ptr<Lane>;
  /// By the hash of the user name, which the client can make as long as it likes.
  using Lanes = std::map<std::size_t, LanePtr>;

  [[nodiscard]] Lanes& lanes_of(const std::string& address);
  [[nodiscard]] LanePtr lane_of(Lanes& lanes, const std::string& user) const;
  void forget_idle(Lanes& lanes) const;
  void advance(const LanePtr& lane);
  void on_done(const LanePtr& lane, bool has_succeeded);
  static void drop_given_up(Lane& lane);
  static void drop_surplus_guesses(Lane& lane);

  Time time_;
  std::map<std::string, Lanes> addresses_;
  Clock::time_point last_sweep_;
};

/// Returns the part of an IP address that one client controls: all of an IPv4 address, or the /64
/// network of an IPv6 address.
[[nodiscard]] std::string network_of(const std::string& address);

}  // namespace kvstore
