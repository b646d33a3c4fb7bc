// The state machine of the connection to one peer. Does no I/O.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "raftkit/transport.hpp"

#include "base/random.hpp"
#include "transport/protocol_versions.hpp"
#include "wire/notices.hpp"

namespace raftkit::transport {

using TimePoint = std::chrono::steady_clock::time_point;
using Milliseconds = std::chrono::milliseconds;

struct PeerLinkOptions {
  std::size_t max_bulk_bytes = std::size_t{64} << 20;    ///< queued; one message always fits
  std::size_t max_control_bytes = std::size_t{1} << 20;  ///< queued; one message always fits
  Milliseconds dial_timeout{2000};  ///< until connected, and again until welcomed
  Milliseconds backoff_min{50};
  Milliseconds backoff_max{1000};
  /// A connection that lived so long was a good one: after it the first attempt is made at once.
  Milliseconds stable_after{2000};
  Milliseconds linger{2000};  ///< how long a peer that was removed may still be sent what is queued
};

/// Where a peer that calls us may be called back.
struct CallbackUrls {
  std::vector<std::string> given;  ///< by itself
  bool is_move = false;            ///< the peer wants them recorded in place of its address

  friend bool operator==(const CallbackUrls&, const CallbackUrls&) = default;
};

/// Decides when to call a peer and under which of its URLs, holds what is to be sent, and says how
/// it goes. Does no I/O and reads no clock: whoever owns it connects, handshakes and writes, here
/// TCP, elsewhere a simulation. Equal inputs and seeds give equal behaviour.
///
///   any input -> poll() until it wants nothing -> take_reports() -> call poll() again at
///   deadline()
///
/// Owner: the transport's executor.
class PeerLink {
 public:
  /// Connect to this URL and shake hands; then opened(), established() or failed().
  struct Dial {
    std::string url;
  };
  /// Give up the attempt, or close the connection; without failed().
  struct HangUp {};
  using Action = std::variant<std::monostate, Dial, HangUp>;

  PeerLink(PeerAddress address, const PeerLinkOptions& options, std::uint64_t seed, TimePoint now);

  // What to do next.

  [[nodiscard]] Action poll(TimePoint now);
  /// When poll() must be called even if nothing else happens.
  [[nodiscard]] std::optional<TimePoint> deadline() const;
  [[nodiscard]] std::vector<PeerReport> take_reports();
  /// How many messages were dropped since the last call.
  [[nodiscard]] std::size_t take_dropped() { return std::exchange(dropped_, 0); }
  /// Nothing more to do, ever: the peer was removed and its connection is closed.
  [[nodiscard]] bool is_done() const { return std::holds_alternative<Done>(state_); }

  // What happened.

  void opened(TimePoint now);  ///< connected; the handshake begins
  /// The handshake succeeded, and chose this version of the protocol. `process` has answered it.
  void established(TimePoint now,
                   std::uint32_t version = kSupportedVersions.max,
                   std::uint64_t process = 0);
  /// The attempt, or the connection, ended. `why` is disconnected, refused or rejected, then `by`
  /// whom.
  void failed(PeerState why, Error error, TimePoint now, PeerReport::By by = PeerReport::By::us);
  /// The peer has just called us: it is there, so there is no point in waiting. `callback` is
  /// tried after the URLs of its address, but never with http if one of those is https.
  void nudge(TimePoint now, const CallbackUrls& callback = {});
  /// The peer has replaced a connection to us whose end we had not seen. Its host may have vanished
  /// with our connection, too.
  void peer_reconnected(TimePoint now);
  /// `process` calls as this peer. If another process has answered at the peer's address, the link
  /// calls there again to see whether that one still runs. Errors: overloaded (the caller must try
  /// again) · duplicate_member.
  [[nodiscard]] Result<void> admit_process(std::uint64_t process, TimePoint now);
  /// No URL of the peer's address has answered although the peer is connected at another one. If
  /// the peer has announced a move, this reports it.
  void address_failed();
  /// Everything handed out by next() is written.
  void drained();
  /// A message taken with next() cannot be sent.
  void refused_message(Error error);

  // What the node wants.

  /// Another address; also takes back remove().
  void set_address(PeerAddress address, TimePoint now);
  /// Send what is queued, then close.
  void remove(TimePoint now);
  /// Drops a message that needs groups unless carries_groups().
  void send(Envelope envelope);
  /// Queues notices among the control messages. Drops them unless carries_groups().
  void send(wire::Notices notices);

  /// The next message to write, if there is one and no notices come before it.
  [[nodiscard]] std::optional<Envelope> next(MessageClass message_class);
  /// The next control message to write, if it consists of notices.
  [[nodiscard]] std::optional<wire::Notices> next_notices();

  [[nodiscard]] bool is_established() const {
    return std::holds_alternative<Established>(state_) || std::holds_alternative<Draining>(state_);
  }
  [[nodiscard]] bool carries_groups() const {
    return is_established() && version_ >= kGroupVersion;
  }
  [[nodiscard]] bool is_removed() const {
    return std::holds_alternative<Draining>(state_) || is_done();
  }
  [[nodiscard]] const PeerAddress& address() const { return address_; }
  /// The URL of the connection, or of the next attempt; the peer must have one.
  [[nodiscard]] const std::string& url() const { return urls_[url_]; }
  /// All that are tried.
  [[nodiscard]] const std::vector<std::string>& urls() const { return urls_; }
  /// Whether url() belongs to the address that the node was told.
  [[nodiscard]] bool is_at_its_address() const;
  /// The peer has called us, and was called back in vain again and again.
  [[nodiscard]] bool is_one_way() const { return calls_back_ >= kManyRounds * urls_.size(); }
  [[nodiscard]] std::size_t queued_bytes(MessageClass message_class) const {
    return queues_[static_cast<std::size_t>(message_class)].bytes;
  }
  [[nodiscard]] std::size_t queued_messages(MessageClass message_class) const {
    return queues_[static_cast<std::size_t>(message_class)].messages.size();
  }
  [[nodiscard]] std::size_t queued_bytes() const { return queues_[0].bytes + queues_[1].bytes; }

 private:
  struct Waiting {
    TimePoint until;
  };
  struct Dialing {
    TimePoint deadline;
  };
  struct ShakingHands {
    TimePoint deadline;
  };
  struct Established {
    TimePoint since;
  };
  struct Draining {
    TimePoint until;
  };
  struct Done {};
  static constexpr std::size_t kManyRounds = 5;

  struct Queued {
    template <class Kind>
    Queued(Kind&& what, std::size_t size) : message(std::forward<Kind>(what)), bytes(size) {}

    std::variant<Envelope, wire::Notices> message;
    std::size_t bytes = 0;
  };
  struct Queue {
    std::deque<Queued> messages;
    std::size_t bytes = 0;
  };

  [[nodiscard]] Queue& queue(MessageClass message_class) {
    return queues_[static_cast<std::size_t>(message_class)];
  }
  [[nodiscard]] std::vector<std::string> callback_urls() const;
  void update_urls(TimePoint now);
  /// Returns false, and reports a dropped message, if `size` more bytes do not fit the queue.
  [[nodiscard]] bool reserve(MessageClass kind, std::size_t size);
  template <class Kind>
  [[nodiscard]] std::optional<Kind> take(MessageClass message_class);
  void drop_queued();
  void wait_before_next_attempt(bool was_stable, TimePoint now);
  [[nodiscard]] Milliseconds jittered(Milliseconds delay);
  void report(PeerState state,
              Error error = Error(error_code{}),
              PeerReport::By by = PeerReport::By::us);
  void report_dropping(Error error);

  PeerLinkOptions options_;
  base::Random random_;
  PeerAddress address_;
  CallbackUrls callback_;
  std::vector<std::string> urls_;  ///< all of both, each once

  std::variant<Waiting, Dialing, ShakingHands, Established, Draining, Done> state_;
  std::size_t url_ = 0;       ///< the one to call next, or the one called
  std::size_t failures_ = 0;  ///< attempts since the last good connection
  /// Attempts since the peer called us; empty: it has not since the last connection.
  std::optional<std::size_t> calls_back_;
  bool hang_up_ = false;
  std::uint32_t version_ = 0;  ///< of the protocol, on the last connection

  std::uint64_t process_ = 0;  ///< that has answered on the last connection
  /// Processes that have called before the present connection, or attempt, began.
  std::vector<std::uint64_t> earlier_callers_;
  bool is_checking_ = false;  ///< the present attempt shows who runs at the address
  std::array<Queue, 2> queues_;
  bool dropping_ = false;
  std::size_t dropped_ = 0;

  std::vector<PeerReport> reports_;
  std::optional<std::tuple<PeerState, error_code, PeerReport::By>> last_report_;
};

}  // namespace raftkit::transport
