// How long a leader may be sure that no other node leads.
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "raftkit/message.hpp"

#include "driver/ports.hpp"

namespace raftkit::driver {

/// A voter that answers a heartbeat supports no other node for an election timeout; so once a
/// quorum has answered, no other leader can exist for a little less than that, counted from the
/// moment before the heartbeat left. [thesis §6.4.1]
///
/// Times are nanoseconds of the embedder's clock, which must never go back, and must go on while
/// the machine sleeps.
///
/// Owner: driver.
class Lease {
 public:
  /// 0: there are no leases.
  explicit Lease(std::uint64_t length) : length_(length) {}

  [[nodiscard]] bool is_used() const { return length_ > 0; }

  /// Call it before the messages leave: a lease that begins too early only ends too early.
  void sending(const std::vector<Envelope>& envelopes, std::uint64_t now) {
    std::uint64_t round = 0;
    for (const Envelope& envelope : envelopes) {
      const auto* heartbeat = std::get_if<HeartbeatRequest>(&envelope.message);
      if (heartbeat != nullptr) round = std::max(round, heartbeat->read_round);
    }
    if (round == 0) return;
    while (!rounds_.empty() && now - rounds_.front().sent >= length_)
      rounds_.pop_front();
    if (rounds_.empty() || rounds_.back().number < round) rounds_.push_back({round, now});
  }

  /// A quorum has answered those up to this round.
  void confirmed(std::uint64_t round) {
    for (; !rounds_.empty() && rounds_.front().number <= round; rounds_.pop_front())
      since_ = rounds_.front().sent;
  }

  /// The voters allow only so much. What they have confirmed before may rest on other promises.
  void limit_to(std::uint64_t length) {
    if (std::exchange(limit_, std::min(length, length_)) != std::min(length, length_)) revoke();
  }

  /// Leader, term or members are others: what was sent before counts no more.
  void revoke() {
    rounds_.clear();
    since_.reset();
  }

  [[nodiscard]] bool is_held(std::uint64_t now) const { return since_ && now - *since_ < limit_; }

 private:
  struct Round {
    std::uint64_t number = 0;
    std::uint64_t sent = 0;
  };

  std::uint64_t length_;
  std::uint64_t limit_ = length_;
  std::list<Round> rounds_;  // sent and not confirmed, ascending
  std::optional<std::uint64_t> since_;
};

/// The other side of a lease: to answer a heartbeat is to promise to support no other node for an
/// election timeout, by this node's ticks. It holds when the leader is forgotten over a higher
/// term, too, and over a restart: perhaps the answer was the last that this node did before.
///
/// Owner: driver.
class Promise {
 public:
  /// `was_made`: an earlier process of this node may have made one.
  Promise(std::uint32_t election_timeout_ticks, bool was_made)
      : ticks_(std::uint64_t{election_timeout_ticks} + 1), until_(was_made ? ticks_ : 0) {}

  void renew(std::uint64_t now) { until_ = now + ticks_; }
  /// An earlier process of this node has promised more than this one does, until that time of the
  /// clock in nanoseconds.
  void inherit(std::uint64_t until) { inherited_until_ = until; }

  /// The core refuses a request of an earlier term than `term` itself, and may say so.
  [[nodiscard]] static bool concerns(const Envelope& envelope, Term term) {
    const auto* request = std::get_if<VoteRequest>(&envelope.message);
    return request != nullptr && request->kind != VoteKind::transfer && envelope.term >= term;
  }
  [[nodiscard]] bool binds(std::uint64_t now) const { return now < until_; }
  /// While this holds, the node must not campaign either.
  [[nodiscard]] bool is_inherited(const Ports& clock) const {
    return inherited_until_ != 0 && clock.now() < inherited_until_;
  }

 private:
  std::uint64_t ticks_;  // one more than the timeout: the first may pass at once
  std::uint64_t until_;
  std::uint64_t inherited_until_ = 0;
};

}  // namespace raftkit::driver
