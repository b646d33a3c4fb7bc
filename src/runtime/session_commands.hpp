// The commands of one session's client: their numbers, and how many of them are under way.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/session_attempts.hpp"

namespace raftkit::runtime {

/// Whether a command may share its entry with others. Only a typed machine can take that.
enum class Bundling : std::uint8_t { never, allowed };

/// Sends only as many commands as the session can keep answers for, judged by the latest answers.
/// The others wait in their order, and each answer lets more of them go. Owner: the link's strand,
/// unless a method says otherwise.
class SessionCommands : public std::enable_shared_from_this<SessionCommands> {
 public:
  /// With the ID 0, it opens a session whenever it needs one.
  SessionCommands(std::shared_ptr<SessionLink> link,
                  const SessionClientOptions& options,
                  SessionId id);

  // Any thread may make these calls.
  [[nodiscard]] SessionId id() const { return id_; }
  [[nodiscard]] const SessionLink& link() const { return *link_; }
  void close(detail::Completion<error_code> done);

  void propose(Bytes command,
               std::optional<std::uint32_t> version,
               SessionRoute::Done done,
               Bundling bundling = Bundling::never);
  /// Returns whether the next command would open another session.
  [[nodiscard]] bool is_outdated(std::chrono::steady_clock::time_point at) const {
    return opens_itself() && at > link_->last_use + options_.session.timeout / 2;
  }
  /// Sends a keep-alive when a third of the timeout has passed without use, but not before
  /// `earliest`.
  void arm_keep_alive(std::chrono::steady_clock::time_point earliest = {});

 private:
  using Clock = std::chrono::steady_clock;

  struct Request {
    Bytes command;
    std::optional<std::uint32_t> version;
    SessionRoute::Done done;
    Clock::time_point give_up_at;
    bool is_repeated = false;  // in a second session
    bool may_be_applied = false;
    std::uint64_t sent_behind = 0;  // the first unanswered command when this one was last sent
    std::size_t waiting_bytes = 0;  // which it counts while it waits beyond the window
    bool may_bundle = false;
  };
  /// The sequence numbers of one session on the members.
  struct Numbers {
    SessionId id;
    std::uint64_t first_unanswered = 1;
    std::deque<bool> are_answered = {};             // from first_unanswered on
    std::map<std::uint64_t, Request> refused = {};  // They wait for the answer to an older one.

    [[nodiscard]] std::uint64_t next() const { return first_unanswered + are_answered.size(); }
    void on_answer(std::uint64_t sequence);
  };
  using NumbersPtr = std::shared_ptr<Numbers>;

  [[nodiscard]] Clock::time_point now() const { return link_->route->now(); }
  [[nodiscard]] bool opens_itself() const { return id_ == SessionId{0}; }
  [[nodiscard]] bool is_full();
  [[nodiscard]] bool has_room(const Numbers& numbers,
                              std::uint64_t sequence,
                              const Request& request) const;
  void admit(Request request);
  Request take_waiting();
  /// In the middle of a burst of calls, a bundle should wait for the rest of them.
  enum class Burst : std::uint8_t { may_go_on, is_over };
  void send_waiting(Burst burst = Burst::may_go_on);
  // session_bundles.cpp has these five.
  [[nodiscard]] static bool fits_into_bundle(const Bytes& command);
  /// Returns whether the waiting commands had better wait for more.
  [[nodiscard]] bool is_gathering(Burst burst) const;
  void maybe_send_after_burst();
  /// Takes the first waiting command, together with those that can share its entry.
  Request take_bundle();
  void settle_parts(std::vector<Request> parts, error_code code, ProposeResult all);
  void send_refused(const NumbersPtr& numbers);
  void send(const NumbersPtr& numbers, std::uint64_t sequence, Request request);
  void settle(const NumbersPtr& numbers,
              Request request,
              error_code code,
              const SessionAnswer& answer);
  void open();
  void keep_alive();

  const std::shared_ptr<SessionLink> link_;
  const SessionClientOptions options_;
  const SessionId id_;
  std::optional<boost::asio::steady_timer> keep_alive_timer_;
  NumbersPtr open_;  // null: the next command opens a session
  std::deque<Request> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::size_t answer_bytes_ = 0;  // what the next answer is expected to take
  bool is_opening_ = false;
  bool awaits_end_of_burst_ = false;
  bool is_over_ = false;  // closed, or expired
};

}  // namespace raftkit::runtime
