// The attempts to get one request of a session answered.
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
  /// errors are those of Node::async_propose().
  virtual void propose(const boost::asio::any_io_executor& strand,
                       const SessionRequest& request,
                       const Terms& terms,
                       OnOutcome on_outcome) = 0;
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

  /// Asks the application for the version of a request, so only its own threads call this.
  [[nodiscard]] Result<std::uint32_t> version_of(const SessionRequest& request) const;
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

struct SessionAttempts {
  SessionRequest request;
  std::chrono::steady_clock::time_point give_up_at = {};
  std::optional<std::uint32_t> version = 0;
  detail::CallPtr call = {};
  bool may_be_applied = false;  ///< An earlier copy has got no answer.
  /// If set, each copy of a command takes its value, because more answers may have arrived.
  const std::uint64_t* first_unanswered = nullptr;
};

/// With an error, the answer is the one that has caused it, if there was any.
using SessionDone = base::UniqueFunction<void(error_code, const SessionAnswer&)>;

/// Proposes a request until the session answers or refuses it, or the time is up. One copy is under
/// way at a time, so that the last one's answer is about all of them. `done` runs on the strand.
void attempt(std::shared_ptr<SessionLink> link, SessionAttempts attempts, SessionDone done);

}  // namespace raftkit::runtime
