// Client sessions: a command that is proposed again is applied once. [thesis §6.3]
//
// A client opens a session, numbers its commands, and may then propose a command under the same
// number as often as it likes, through any member: the first copy in the log is applied, the others
// are answered as the first one was. SessionStateMachine keeps the answers; raftkit's `Session`
// (session_client.hpp) is a client in the same process as a Node, and the requests and answers
// below are for clients that reach the members by a protocol of the embedder's.
//
// Tier: start.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <variant>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

namespace runtime {
class GroupClock;
}

/// The ID of a session, from 1 to below 2^53. The leader draws it, so another group or a later
/// cluster answers that the session has expired. It is no secret: a server must check by its own
/// means that a session belongs to the client that names it.
struct SessionId : detail::StrongInt<SessionId> {
  using StrongInt::StrongInt;
};

/// What a session is granted. Travels in the entry that opens it, so that all members agree, and
/// members with different settings may serve the same cluster.
struct SessionOptions {
  /// A session that nobody uses for so long is forgotten; in cluster time (see ClusterClock). From
  /// 1 s to 30 days.
  std::chrono::milliseconds timeout{60'000};
  /// How far the sequence numbers may run ahead of the oldest one that still waits for its answer.
  /// From 1 to 1024.
  std::uint32_t max_unanswered = 64;
  /// Of what the state machine answered, and the client has not acknowledged. When they are so
  /// many, only the oldest command that waits is taken. From 0 to 64 MiB; exceeded by up to two
  /// answers.
  std::uint64_t max_answer_bytes = std::uint64_t{256} << 10;
  /// Of the cluster: to open one more, the sessions that were used least recently are forgotten.
  /// From 1 to 100,000. The leader replaces it with 100,000, so no caller can lower the limit.
  std::uint32_t max_sessions = 100'000;

  friend bool operator==(const SessionOptions&, const SessionOptions&) = default;

  /// Errors: invalid_option, naming the field, the value and the bound.
  [[nodiscard]] Result<void> validate() const;
};

/// A command outside of any session: applied as often as it is in the log.
struct PlainCommand {
  Bytes command;  ///< at least one byte
};

struct OpenSession {
  SessionOptions options;
  SessionId id = {};  ///< Leave it 0, because the leader draws it.
};

struct SessionCommand {
  SessionId session;
  std::uint64_t sequence = 1;  ///< of this session's commands, from 1 on
  /// The client has the answers to all commands before this one, and will not ask for them again:
  /// they are forgotten. At most `sequence`.
  std::uint64_t first_unanswered = 1;
  Bytes command;  ///< at least one byte
};

struct KeepSessionAlive {
  SessionId session;
  std::uint64_t first_unanswered = 1;  ///< as in a command
};

/// Forgets the session, and that it ever was.
struct CloseSession {
  SessionId session;
};

/// What SessionStateMachine understands: every command that is proposed to it must be one of these.
using SessionRequest =
    std::variant<PlainCommand, OpenSession, SessionCommand, KeepSessionAlive, CloseSession>;

/// The command to be proposed; at most 64 bytes longer than the command within. `cluster_time` is
/// what ClusterClock::now() says on the member that proposes it, anew for each attempt. A leader
/// whose state machine has a clock replaces it with its own time.
/// Errors: invalid_option, invalid_argument: a number out of its bounds, or an empty command.
/// Threads: any.
[[nodiscard]] Result<Bytes> encode_session_request(const SessionRequest& request,
                                                   std::uint64_t cluster_time);

/// Encodes a PlainCommand from its fields, as encode_session_request() does.
[[nodiscard]] Result<Bytes> encode_plain_command(Bytes command, std::uint64_t cluster_time);
/// Encodes a SessionCommand from its fields, as encode_session_request() does.
[[nodiscard]] Result<Bytes> encode_session_command(SessionId session,
                                                   std::uint64_t sequence,
                                                   std::uint64_t first_unanswered,
                                                   Bytes command,
                                                   std::uint64_t cluster_time);

struct StampedSessionRequest {
  SessionRequest request;
  std::uint64_t cluster_time = 0;
};

/// The way back. A command within shares the payload's memory.
/// Errors: malformed · not_supported: written by a later release. Threads: any.
[[nodiscard]] Result<StampedSessionRequest> decode_session_request(const Bytes& payload);

/// Returns `versions` with a function `of` that looks inside session requests. A state machine with
/// StoredSessions returns this from command_versions(). SessionStateMachine does so by itself.
[[nodiscard]] CommandVersions in_sessions(CommandVersions versions);

/// Part of the log's meaning: never reuse a value.
enum class SessionStatus : std::uint8_t {
  applied = 1,  ///< by this entry or, in a session, by an earlier one
  opened = 2,
  alive = 3,
  closed = 4,   ///< also if there was none
  expired = 5,  ///< no such session any more: this entry did nothing; an earlier copy may have
  stale = 6,    ///< the client has said that it has the answer: this entry did nothing
  /// Too far ahead, or too many answers are kept: this entry did nothing, but another copy may be
  /// applied. Propose it again when older commands are answered.
  refused = 7,
  malformed = 8,  ///< no request, or with impossible numbers: did nothing
};

struct SessionAnswer {
  SessionStatus status = SessionStatus::malformed;
  Index index;     ///< applied: where; opened: the session's id; else 0
  Bytes response;  ///< applied: what the wrapped state machine answered

  friend bool operator==(const SessionAnswer&, const SessionAnswer&) = default;
};

/// Of what async_propose() completes with. The response shares its memory.
/// Errors: malformed. Threads: any.
[[nodiscard]] Result<SessionAnswer> decode_session_answer(const Bytes& result);

/// One replica's view of the cluster time, which counts the milliseconds for which its group has
/// been running. Give each replica a clock of its own, and return it from
/// StateMachine::clock_of_sessions(). The leader then stamps every request as it appends it, and
/// the other replicas follow the leader's clock.
///
/// - Between two commands, the time never advances by more than has passed on the fastest member's
///   monotonic clock, plus 1 ms. It never goes back, and it knows no time of day.
/// - It goes on through sleep, restarts and moves while a replica runs that has the last command
///   and can reach the next leader. Each change of the leader loses the time that a message takes.
/// - It stands still while no such replica runs, and after 30 days without a command. When all
///   replicas stop, it returns to the last command. While a timer is pending, that loses at most
///   half of the idle time, or 2 seconds.
///
/// The time also passes while no command can be committed. So an outage that is longer than a
/// session's timeout ends the session before its client can use it again.
///
/// Thread-safe.
class ClusterClock {
 public:
  /// `local_time`: milliseconds, of a clock that never goes back; called on any thread, on several
  /// at once.
  explicit ClusterClock(std::function<std::uint64_t()> local_time);

  /// The state that this member has applied is of this time.
  void observe(std::uint64_t cluster_time);
  /// Returns the cluster time as this replica knows it, or 0 if it knows none yet. A query may use
  /// it, but apply() must not. It is never before the last command that was applied, and never
  /// fast. But it can go back towards that command's time, as while the replica catches up.
  [[nodiscard]] std::uint64_t now() const;

 private:
  friend class runtime::GroupClock;
  struct Base {
    std::uint64_t cluster_time = 0;
    std::uint64_t local_time = 0;
  };
  [[nodiscard]] std::uint64_t at(std::uint64_t local_time) const;
  /// Also goes back, but not behind the state, and not if several replicas share the clock.
  void set(std::uint64_t cluster_time);

  std::function<std::uint64_t()> local_time_;
  mutable std::mutex mutex_;  // guards what follows: the apply worker and the strand write it
  std::optional<Base> base_;
  std::uint64_t state_time_ = 0;
  std::optional<GroupId> group_;  // whose time it has
  ClusterId cluster_;
  std::size_t replicas_ = 0;
};

/// A state machine in memory and, in front of it, the sessions of its clients: they are part of its
/// state, of its snapshots, and of nothing else. The wrapped state machine sees the commands within
/// the requests, each at the index of its entry, and need not know of sessions; `results` are
/// encoded SessionAnswers. Use it from a cluster's first command on, or start a new cluster from
/// a backup. The proposal of anything but a request fails with `malformed`. A
/// request of a later release stops the node, with state_machine_failed: update it.
///
/// Memory: per session some hundred bytes, and the answers that SessionOptions allow, each with
/// some hundred bytes of its own. A snapshot copies the table, but for the answers themselves,
/// before it is written. A digest does not cover the sessions.
///
/// Threads: as StateMachine; clock() on any.
class SessionStateMachine final : public StateMachineWrapper {
 public:
  /// `machine` must outlive this. `clock` is this replica's own. If it is null, the proposers'
  /// stamps count. Errors: not_supported: `machine` is on_disk. Such a one keeps its applied index
  /// atomically with its data, which the sessions, in memory, would not be part of: after a restart
  /// a command could be applied again.
  [[nodiscard]] static Result<std::unique_ptr<SessionStateMachine>> create(
      StateMachine& machine, std::shared_ptr<ClusterClock> clock);
  /// Does the same, and owns `machine`.
  ///
  ///     LaunchOptions options;
  ///     options.state_machine = [](const StateMachineHome&) {
  ///       auto counter = std::make_unique<Counter>();
  ///       return SessionStateMachine::create(std::move(counter), make_cluster_clock()).value();
  ///     };
  [[nodiscard]] static Result<std::unique_ptr<SessionStateMachine>> create(
      std::unique_ptr<StateMachine> machine, std::shared_ptr<ClusterClock> clock);

  ~SessionStateMachine() override;

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override;
  /// Errors: those of the wrapped one.
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override;
  /// Errors, from here or from the sink: those of the wrapped one · corrupt_data: the table is cut
  /// short, fails a checksum, contradicts itself, or belongs to another snapshot · not_supported:
  /// written by a later release.
  [[nodiscard]] Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override;
  /// Returns the command versions of the wrapped state machine, adapted with in_sessions().
  [[nodiscard]] CommandVersions command_versions() const override {
    return in_sessions(machine().command_versions());
  }
  /// Returns false, because a snapshot begins with the sessions.
  [[nodiscard]] bool has_file_snapshots() const override { return false; }

  [[nodiscard]] const std::shared_ptr<ClusterClock>& clock() const { return clock_; }
  /// Returns the clock of the sessions.
  [[nodiscard]] std::shared_ptr<ClusterClock> clock_of_sessions() const override { return clock_; }

 private:
  class Impl;
  SessionStateMachine(StateMachineWrapper wrapped, std::shared_ptr<ClusterClock> clock);

  std::shared_ptr<ClusterClock> clock_;
  std::unique_ptr<Impl> impl_;
};

/// A cluster clock on this process' steady clock.
[[nodiscard]] std::shared_ptr<ClusterClock> make_cluster_clock();

/// The options of a Session.
struct SessionClientOptions {
  /// The timeout and the limits with which the session is opened.
  SessionOptions session = {};
  /// How long an operation goes on proposing; from 0 to 30 days. The last attempt is waited for:
  /// see NodeOptions::request_timeout. A command that has its place in the log is not repeated in
  /// the same term, however slowly it reaches the other members.
  std::chrono::milliseconds retry_for{30'000};
  /// In a session that opens itself, commands beyond SessionOptions::max_unanswered wait instead of
  /// failing with `overloaded`, while they take less memory than this. Each counts its size and 512
  /// bytes. In a Service, each group has such a session. With 0, no command waits.
  std::size_t max_waiting_bytes = std::size_t{64} << 20;

  /// Checks the options, and changes none.
  ///
  /// Errors:
  /// - invalid_option: The message names the field, its value and the bound.
  [[nodiscard]] Result<void> validate() const;
};

}  // namespace raftkit
