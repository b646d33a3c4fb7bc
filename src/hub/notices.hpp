// The messages that hosts send each other about their groups, and their encoding.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

#include "driver/repair/result_checksums.hpp"

namespace raftkit::hub {

/// On the wire: never reuse a value. A host ignores kinds that it does not know.
enum class NoticeKind : std::uint8_t {
  /// From a leader whose log ends at `index`, all of it committed: it stops sending heartbeats.
  sleep = 1,
  /// The sender is awake. A leader tells all members, and a follower tells its leader.
  wake = 2,
  /// The sender has no leader. It knows the membership up to `index`.
  introduce = 3,
  /// Answers `introduce`: the sender does not accept that replica, because of `error`.
  refused = 4,
  /// The member that `from` names does not run on the sending host. That is not a removal. If it
  /// has failed, `error` says why.
  absent = 5,
  /// The sender outranks its leader and asks to take over.
  claim = 6,
  /// Answers an `introduce` that asks for it: the sender accepts that replica.
  welcome = 7,
  /// Answers `absent`: the leader's membership has that member, which was added to the running
  /// group.
  invite = 8,
  /// To all hosts, with `to` 0: is `from` still a member? It knows that `index` is committed.
  inquire = 9,
  /// Answers `inquire`: a linearizable read has shown that the member was removed.
  dismiss = 10,
  /// From a leader: its entry at `index` is of its own term, and committed. It takes the place of
  /// an empty append, and of the reply to that.
  commit = 11,
};

/// A notice from one member of a group to another.
struct Notice {
  NoticeKind kind = NoticeKind::wake;
  GroupId group;
  NodeId from;
  NodeId to;
  Term term = {};
  Index index = {};
  Errc error = {};
  std::uint64_t founding_digest = 0;  ///< of `introduce`, `welcome` and `inquire`
  bool wants_welcome = false;         ///< of `introduce`
  bool is_witness = false;            ///< of `invite`
  bool is_newcomer =
      false;  ///< of `invite`: the member has promised nothing, so it may begin with no data
  /// Of `inquire`: the sender's history has the mark with this number in force at `marked_index`.
  /// That is 0 if it knows no mark, and from raftkit 0.6.0.
  std::uint32_t mark = 0;
  Index marked_index = {};
  std::uint64_t time = 0;             ///< of `sleep`: the leader's cluster time, or 0
  driver::ResultReport results = {};  ///< of `sleep`

  friend bool operator==(const Notice&, const Notice&) = default;
};

/// One message between hosts. Without notices it is a *beat*, which only shows that the sender is
/// alive. A receiver that sees another epoch, or a gap in the numbers, may have missed notices.
struct Notices {
  /// So many fit into the 256 KiB that a transport carries.
  static constexpr std::size_t kMost = 1'800;

  std::uint64_t epoch = 0;
  std::uint64_t number = 0;
  std::vector<Notice> notices;
  bool wants_beats = false;          ///< the sender has a group with a member on the receiving host
  bool cannot_write = false;         ///< the sender's disk is full or hangs
  std::uint64_t ticket = 0;          ///< the sender wants to send a snapshot; see SnapshotTickets
  std::uint64_t granted_ticket = 0;  ///< the receiver may send one
  std::uint32_t beat_milliseconds = 0;  ///< the sender's heartbeat interval
  std::uint64_t origin = 0;             ///< the random ID of the sender's placed cluster, if any

  friend bool operator==(const Notices&, const Notices&) = default;
};

/// Protocol-buffer encoding, as docs/protocol.md describes it.
[[nodiscard]] Bytes encode(const Notices& notices);
/// Errors: malformed.
[[nodiscard]] Result<Notices> decode_notices(const Bytes& bytes);

}  // namespace raftkit::hub
