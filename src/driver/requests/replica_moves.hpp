// The moves of replicas between hosts that callers of this node wait for.
#pragma once

#include <cstdint>
#include <list>
#include <vector>

#include "raftkit/detail/call.hpp"
#include "raftkit/membership_change.hpp"

#include "driver/driver_state.hpp"
#include "driver/proposals.hpp"

namespace raftkit::driver {

class MembershipRequests;
class ReportExchange;
class RequestPort;

struct MoveRequest {
  NodeId from;  ///< a host; 0: the group only gains a replica
  Member to;    ///< `host`, `peer_urls`, and a random `id`
  detail::CallPtr call = {};

  [[nodiscard]] bool is_given_up() const { return call != nullptr && call->has_ended(); }
};

/// Carries out Node::async_move_replica(). Each step follows from the membership alone, so any node
/// can continue a move that another one began. Owner: driver.
class ReplicaMoves {
 public:
  using Handler = base::UniqueFunction<void(error_code)>;

  ReplicaMoves(const DriverState& state,
               MembershipRequests& membership_requests,
               const ReportExchange& reports,
               RequestPort& requests)
      : state_(state),
        membership_requests_(membership_requests),
        reports_(reports),
        requests_(requests) {}

  void add(MoveRequest request, Handler handler);
  /// Returns whether an unfinished move from the host `from` has added `member`.
  [[nodiscard]] static bool is_successor(const Membership& membership, NodeId member, NodeId from);
  /// Returns whether an unfinished move from any other host has added `member`. It cannot tell if
  /// that move has already removed its source.
  [[nodiscard]] static bool succeeds_another(const Membership& membership,
                                             NodeId member,
                                             NodeId from);
  void tick();
  void fail_all();
  [[nodiscard]] bool is_empty() const { return moves_.empty(); }

 private:
  struct Move : MoveRequest {
    Handler handler;                  // empty once it is answered
    std::uint64_t began = 0;          // in ticks
    std::uint64_t last_progress = 0;  // in ticks
    bool is_busy = false;             // a handler refers to it
    bool has_seen_newcomer = false;
    bool has_placed = false;  // It has added the newcomer or set its address, and does so no more.
  };

  /// The learner of another move, which is in the way. It outlasts calls with a short timeout.
  struct Rival {
    NodeId id;
    Index goal;               // It has caught up when it has applied this.
    std::uint64_t since = 0;  // in ticks, as are the next two
    std::uint64_t last_progress = 0;
    std::uint64_t last_asked = 0;
  };

  void begin_step(Move& move);
  void take_step(Move& move);
  void add_newcomer(Move& move, const Member* source);
  void displace(Move& move, const Member& rival, const Member* source);
  [[nodiscard]] bool deserves_time(NodeId learner);
  void promote(Move& move, NodeId learner, const Member* source);
  void place(Move& move, MembershipChange change);
  [[nodiscard]] ProposeHandler after_change(Move& move);
  /// Ends a step. The next tick begins another one, unless `code` ends the move.
  void end_step(Move& move, error_code code);
  static void finish(Move& move, error_code code);

  const DriverState& state_;
  MembershipRequests& membership_requests_;
  const ReportExchange& reports_;
  RequestPort& requests_;
  std::list<Move> moves_;
  std::vector<Rival> rivals_;
};

}  // namespace raftkit::driver
