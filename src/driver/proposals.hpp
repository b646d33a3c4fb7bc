// Everybody who waits for a proposal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "raftkit/detail/call.hpp"
#include "raftkit/raw_node.hpp"
#include "raftkit/result.hpp"

#include "base/unique_function.hpp"
#include "driver/ports.hpp"

namespace raftkit::driver {

/// What a proposal came to.
struct Proposed {
  Index index;
  Bytes result;  ///< of the state machine
};

using ProposeHandler = base::UniqueFunction<void(error_code, Proposed)>;

/// The conditions under which a proposal may be appended.
struct ProposalTerms {
  /// The proposal is appended by this node as the leader of that term, or answered with
  /// `not_leader`.
  std::optional<Term> only_in = {};
  std::uint32_t version = 0;  ///< the level that the group must have
  detail::CallPtr call = {};  ///< if set, it must not have been interrupted
  /// For so long, the proposal does not time out once it is in a leader's log, because a copy could
  /// only queue up behind it.
  std::uint32_t patience_ticks = 0;
  /// A copy would do no harm. The proposal then ends with `commit_unknown` when another member
  /// leads before the leader has acknowledged its receipt.
  bool is_repeatable = false;
  /// For a change of the membership. Once it is forwarded, nothing else is until it is answered.
  bool is_barrier = false;
};

/// Each proposal is answered exactly once: with its result; as dropped, when it certainly never
/// commits; or as unknown. Its way: queued -> appended here, or forwarded and then bound to its
/// place in the leader's log -> applied here. Nothing that may have been appended is ever proposed
/// again.
///
/// Owner: driver.
class Proposals {
 public:
  struct Limits {
    std::size_t pending_bytes = 0;    ///< in memory, of all that are not answered
    std::size_t batch_bytes = 0;      ///< per propose call
    std::uint32_t timeout_ticks = 0;  ///< until a proposal is answered one way or the other
    std::uint64_t incarnation = 0;    ///< of this node's process, part of forwarded proposals
    bool may_share_urls = false;      ///< as in DriverOptions
  };

  explicit Proposals(Limits limits) : limits_(limits) {}

  /// Takes a proposal. Answers with `overloaded` at once if too many wait. Commands count apart
  /// from the rest, so that a group can change its members under overload.
  void add(Proposal proposal, ProposeHandler handler, const ProposalTerms& terms = {});
  /// Proposals above the group's level wait outside the queue.
  void set_level(std::uint32_t level);
  [[nodiscard]] bool awaits_level() const { return !above_level_.empty(); }
  void refuse_above_level(Errc reason);
  /// Larger proposals are answered with command_too_large, and no batch is larger.
  void set_payload_limit(std::size_t bytes) { payload_limit_ = bytes; }
  [[nodiscard]] bool fits(const Bytes& payload) const { return payload.size() <= payload_limit_; }

  /// A leader passes each proposal to `stamp` right before it appends it.
  void set_stamp(std::function<void(Proposal&)> stamp) { stamp_ = std::move(stamp); }

  /// Answers one that is not even taken.
  void refuse(ProposeHandler handler, error_code code);

  /// Hands what is queued to the core, as far as it takes it. Nothing is forwarded to a leader that
  /// is not among `connected`: it would be lost, and its fate unknown.
  void submit(RawNode& node, const std::set<NodeId>& connected);

  /// Whether this node, as a leader, gets a forwarded batch for the first time.
  [[nodiscard]] bool is_new(NodeId from, const ForwardTag& tag);
  /// A leader's answer to a forwarded batch.
  void on_response(const ProposeResponse& response);
  /// What the old leader refused may be offered to this one.
  void on_leader_changed(std::optional<NodeId> leader);
  /// What was forwarded to this node and not answered may or may not have arrived.
  void on_disconnected(NodeId leader);

  /// Answers everybody whose place in the log has been applied.
  void on_applied(const ApplyBatch& batch);
  /// The state machine jumped over these places: what they held is not known here.
  void on_skipped(Index to);

  /// One tick passed: answers those whose time is up. `has_leader` tells why the queued ones
  /// waited.
  void tick(bool has_leader);

  /// Answers those that nobody has appended or passed on.
  void refuse_queued(Errc reason);
  /// Answers everybody: the queued with `queued`, the others with commit_unknown.
  void fail_all(Errc queued);

  [[nodiscard]] std::size_t pending() const { return pending_; }
  [[nodiscard]] bool has_queued() const { return !queue_.empty(); }
  /// Returns whether a command is in a leader's log, or on its way there.
  [[nodiscard]] bool has_commands_under_way(bool has_leader) const;
  [[nodiscard]] bool awaits_result_up_to(Index last) const {
    return !placed_.empty() && placed_.begin()->first <= last;
  }
  /// A leader takes no proposal, here or forwarded, before it has applied an entry of its term.
  [[nodiscard]] bool awaits_apply_of(EntryId last) const {
    return awaits_result_up_to(last.index) || last.term != applied_term_;
  }
  /// Returns the memory of the pending proposals, and of the entries that they have yet to become.
  /// Without the latter, a burst that was admitted would double its size when it is appended.
  [[nodiscard]] std::size_t held_bytes() const { return 2 * pending_bytes_ - placed_bytes_; }
  /// Those answered with an error since the last call.
  [[nodiscard]] std::size_t take_failed() { return std::exchange(failed_, 0); }

 private:
  /// What a proposal takes beside its payload, measured: its place here, in the core and in the
  /// log, its handler, and what the allocator adds to each.
  static constexpr std::size_t kMemoryBytes = 400;
  struct Waiter {
    ProposeHandler handler;
    std::size_t bytes = 0;  // that count as pending
    std::uint64_t deadline = 0;
    std::uint64_t patient_until = 0;
    bool is_command = false;
    bool is_placed = false;
    bool bars_others = false;
  };
  struct Queued {
    Proposal proposal;
    Waiter waiter;
    ProposalTerms terms;
  };
  struct Forwarded {
    NodeId leader;
    std::vector<Queued> batch;
    std::size_t bytes = 0;
  };
  static constexpr std::size_t kThinLinkBytesPerTick = 16 << 10;
  static constexpr std::size_t kMaxForwardedBytes = std::size_t{8} << 20;
  static constexpr std::uint64_t kLongestPause = 4;  // ticks, so well below an election timeout
  struct Placed {
    Term term;
    Waiter waiter;
  };

  void enqueue(Queued queued);
  void refuse_other_terms(const RawNode& node);
  std::vector<Queued> take_batch(bool is_leader);
  void put_back(std::vector<Queued> batch);
  void place(EntryId first, std::vector<Queued> batch);
  void answer(Waiter& waiter, error_code code, Proposed proposed = {});

  Limits limits_;
  std::function<void(Proposal&)> stamp_;
  std::uint64_t now_ = 0;
  std::uint64_t next_sequence_ = 1;
  std::size_t pending_ = 0;
  std::size_t failed_ = 0;
  std::size_t pending_bytes_ = 0;
  std::size_t command_bytes_ = 0;  // the part of those that are commands
  std::size_t placed_bytes_ = 0;   // the part of those that has its place in the log
  std::list<Queued> queue_;
  std::list<Queued> above_level_;
  std::uint32_t level_ = 0;
  std::size_t payload_limit_ = std::numeric_limits<std::size_t>::max();
  std::optional<Term> oldest_only_in_;  // at most the least `only_in` in the queue, if it has any
  std::map<std::uint64_t, Forwarded> forwarded_;  // by sequence
  std::size_t forwarded_bytes_ = 0;
  bool is_barred_ = false;
  std::map<NodeId, ForwardTag> last_taken_;  // of those that others forwarded to this node
  std::uint64_t refused_until_ = 0;          // by the leader
  std::uint64_t pause_ = 1;                  // after its next refusal, in ticks
  std::multimap<Index, Placed> placed_;
  Index settled_;      // whatever was placed up to here has been answered
  Term applied_term_;  // No later entry can have an earlier term.
};

}  // namespace raftkit::driver
