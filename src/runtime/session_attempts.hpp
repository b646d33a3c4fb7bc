// The attempts to get one call answered.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "raftkit/detail/completion.hpp"
#include "raftkit/sessions.hpp"

#include "base/interface.hpp"
#include "base/unique_function.hpp"
#include "runtime/asio.hpp"

namespace raftkit::runtime {

class Group;

/// A state machine without sessions answers a routed OpenSession with this ID. Its commands are
/// then proposed as they are, and not repeated if they may have been applied.
inline constexpr SessionId kNoSession{~std::uint64_t{0}};

/// Takes the requests of a session to its group. Thread-safe.
class SessionRoute : public base::Interface {
 public:
  /// driver::ProposalTerms explains the fields.
  struct Terms {
    std::optional<std::uint32_t> version = {};  ///< If it is empty, the replica's host finds it.
    std::chrono::milliseconds patience{0};
    detail::CallPtr call = {};
    bool is_repetition = false;  ///< An earlier copy may be applied.
  };
  using Done = detail::Completion<error_code, ProposeResult>;
  using OnOutcome = base::UniqueFunction<void(error_code, const ProposeResult&)>;

  /// Stamps and proposes one copy. `on_outcome` runs on `strand`, and never inside this call. The
  /// errors are those of Node::async_propose(), or message_too_large if the answer cannot be sent.
  /// With an error, the result is empty, or gives the cause in words.
  virtual void propose(const boost::asio::any_io_executor& strand,
                       const SessionRequest& request,
                       const Terms& terms,
                       OnOutcome on_outcome) = 0;
  /// Returns whether no further request can reach the group on this route.
  [[nodiscard]] virtual bool is_closed() const { return false; }
  /// A simulation has a clock of its own.
  [[nodiscard]] virtual std::chrono::steady_clock::time_point now() const {
    return std::chrono::steady_clock::now();
  }
  /// Calls `then` on `strand` after at least `pause`.
  virtual void after(const boost::asio::any_io_executor& strand,
                     std::chrono::milliseconds pause,
                     std::function<void()> then);
};

/// The route through a replica in this process.
class LocalRoute final : public SessionRoute {
 public:
  LocalRoute(std::weak_ptr<Group> group, std::shared_ptr<ClusterClock> clock)
      : group_(std::move(group)), clock_(std::move(clock)) {}

  /// As Group::check().
  [[nodiscard]] Result<std::uint32_t> check(const SessionRequest& request) const;
  [[nodiscard]] bool is_closed() const override;
  void propose(const boost::asio::any_io_executor& strand,
               const SessionRequest& request,
               const Terms& terms,
               OnOutcome on_outcome) override;

 private:
  std::weak_ptr<Group> group_;
  std::shared_ptr<ClusterClock> clock_;
};

/// What all requests of one client share. Owner: its strand.
struct SessionLink {
  const boost::asio::any_io_executor executor;
  const boost::asio::any_io_executor strand;
  const std::shared_ptr<SessionRoute> route;
  /// The start of the latest attempt that has certainly used the session.
  std::chrono::steady_clock::time_point last_use = {};
};

inline constexpr std::chrono::milliseconds kLongestSessionPause{500};

/// Decides whether and when a command or a query is sent again. Owner: the link's strand.
class Repetition {
 public:
  static constexpr std::chrono::milliseconds kShortestPause{10};

  Repetition(std::chrono::steady_clock::time_point give_up_at,
             detail::CallPtr call,
             std::chrono::milliseconds first_pause)
      : give_up_at_(give_up_at), call_(std::move(call)), pause_(first_pause) {}

  /// Returns whether another attempt may fare better than one that has ended with `code`.
  [[nodiscard]] static bool may_pass(error_code code);
  /// Tells `then` after a pause whether to send again, or at once that the time is up.
  void after_pause(const SessionLink& link, std::function<void(bool)> then);

 private:
  std::chrono::steady_clock::time_point give_up_at_;
  detail::CallPtr call_;
  std::chrono::milliseconds pause_;
};

struct SessionAttempts {
  SessionRequest request;
  std::chrono::steady_clock::time_point give_up_at = {};
  std::optional<std::uint32_t> version = 0;
  detail::CallPtr call = {};
  bool may_be_applied = false;  ///< An earlier copy has got no answer.
  /// If set, each copy of a command takes its value, because more answers may have arrived.
  const std::uint64_t* first_unanswered = nullptr;
};

/// With an error, the answer is the one that has caused it, if there was any. Its response then is
/// empty, or gives the cause in words.
using SessionDone = base::UniqueFunction<void(error_code, const SessionAnswer&)>;

/// Proposes a request until the session answers or refuses it, or the time is up. One copy is under
/// way at a time, so that the last one's answer is about all of them. `done` runs on the strand.
void attempt(std::shared_ptr<SessionLink> link, SessionAttempts attempts, SessionDone done);

}  // namespace raftkit::runtime
