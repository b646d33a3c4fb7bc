// The members of a group, and which of them vote.
//
// Tier: extend.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

/// The attribute in which a member publishes where clients reach it: URLs with commas between them.
inline constexpr std::string_view kClientUrlsAttribute = "client_urls";

/// The attribute in which raftkit publishes the highest Membership::level that a member allows. It
/// is absent for 0.
inline constexpr std::string_view kMaxLevelAttribute = "raftkit_max_level";

/// The options of a member that the others depend on. raftkit fills them in when the member
/// publishes itself. They are 0 for a release before 0.5.0.
struct MemberSettings {
  /// The size of the largest command that the member can receive, or 0 if there is no limit.
  std::uint64_t max_payload_bytes = 0;
  /// How long after a heartbeat the member supports no other leader. It is 0 without
  /// NodeOptions::lease_reads.
  std::uint64_t promise_milliseconds = 0;
  /// Whether the member's state machine has a StateMachine::clock_of_sessions(). It is empty for a
  /// witness, and for a release before 0.8.0.
  std::optional<bool> has_sessions = {};
  /// Whether the member's state machine has typed requests (typed.hpp).
  bool is_typed = false;

  friend bool operator==(const MemberSettings&, const MemberSettings&) = default;
};

/// What the cluster knows about one member. Name, store and attributes are empty until the member
/// has published itself through the log, which it does at each start.
struct Member {
  NodeId id;
  /// The member's human-readable name.
  std::string name = {};
  /// The URLs at which the other members reach this one, in ascending order.
  std::vector<std::string> peer_urls = {};
  /// The ID of the member's data directory, or 0 while it is unknown.
  StoreId store = {};
  /// The attributes that the member has published, such as kClientUrlsAttribute.
  std::map<std::string, std::string> attributes = {};
  /// The ID of the Host on which the member runs; 0 if that is the member's own ID. It is set when
  /// the member is added, and never changes.
  NodeId host = {};
  /// Whether the member is a witness. A witness votes, but stores no commands, has no state machine
  /// and never leads. It is set in a founding membership or by MemberOperation::make_witness, and
  /// is never cleared.
  bool is_witness = false;
  /// The member's options that the others depend on.
  MemberSettings settings = {};

  /// Returns the ID of the member's host, which is `id` if `host` is 0.
  [[nodiscard]] NodeId host_id() const { return host == NodeId{0} ? id : host; }

  /// Compares all fields except `settings`, which the snapshots of older releases lack.
  friend bool operator==(const Member& left, const Member& right) {
    return left.id == right.id && left.name == right.name && left.peer_urls == right.peer_urls &&
           left.store == right.store && left.attributes == right.attributes &&
           left.host == right.host && left.is_witness == right.is_witness;
  }
};

/// Who takes part. All lists ascending, without repetition.
///
/// While `voters_outgoing` is not empty the membership is *joint*: elections and commits need a
/// majority of `voters` and a majority of `voters_outgoing` [thesis §4.3].
struct Membership {
  std::vector<NodeId> voters;
  std::vector<NodeId> voters_outgoing;
  std::vector<NodeId> learners;  ///< receive the log, decide nothing
  std::vector<NodeId>
      learners_next;            ///< outgoing voters that become learners when the joint phase ends
  bool auto_leave = false;      ///< the leader ends the joint phase by itself
  std::vector<Member> members;  ///< descriptions of all of the above, ascending by id
  /// The members with which the group began. Node::create() and Host set them. The list is empty in
  /// groups from before 0.4.0, and with launch(), whose cluster ID covers the initial members.
  std::vector<NodeId> founders = {};
  /// A digest of the IDs and roles of `founders`, by which initial members with different lists
  /// refuse each other. It is 0 if `founders` is empty.
  std::uint64_t founding_digest = 0;
  /// The newest version of the application's commands that the group may use; see CommandVersions.
  /// It rises at the entry after which all data members, learners included, allow a higher one. It
  /// never falls.
  std::uint32_t level = 0;
  /// The marks of the latest leaders (RaftOptions::mark_seed), in a format of raftkit's own.
  /// Members compare them to notice that they hold different histories.
  Bytes lineage = {};

  [[nodiscard]] bool is_joint() const { return !voters_outgoing.empty(); }
  /// In either half.
  [[nodiscard]] bool is_voter(NodeId node) const;
  [[nodiscard]] bool is_learner(NodeId node) const;
  /// Returns whether `node` is a witness. A witness is also a voter.
  [[nodiscard]] bool is_witness(NodeId node) const;
  /// Returns whether any member is a witness.
  [[nodiscard]] bool has_witness() const;
  /// Voter or learner.
  [[nodiscard]] bool contains(NodeId node) const;
  /// The description of a member, or nullptr.
  [[nodiscard]] const Member* find(NodeId node) const;
  /// Everybody in any of the four lists, ascending, each once.
  [[nodiscard]] std::vector<NodeId> all() const;

  /// Compares who takes part now, and not how the group began.
  friend bool operator==(const Membership& left, const Membership& right) {
    return left.voters == right.voters && left.voters_outgoing == right.voters_outgoing &&
           left.learners == right.learners && left.learners_next == right.learners_next &&
           left.auto_leave == right.auto_leave && left.members == right.members &&
           left.level == right.level;
  }
};

/// The size limit of an encoded Membership, which every snapshot carries. A change, or what a
/// member publishes about itself, is refused if it would make it larger.
inline constexpr std::size_t kMaxMembershipBytes = std::size_t{1} << 20;

/// Memberships change rarely and travel everywhere: they are shared and never altered.
using MembershipPtr = std::shared_ptr<const Membership>;

/// The bytes of a Membership or a Member in entries, snapshots and stores: protocol-buffer encoding
/// as `raftkit.proto` documents it, the same bytes for equal values on every node.
[[nodiscard]] Bytes encode(const Membership& membership);
[[nodiscard]] Bytes encode(const Member& member);
/// Errors: malformed.
[[nodiscard]] Result<Membership> decode_membership(const Bytes& bytes);
[[nodiscard]] Result<Member> decode_member(const Bytes& bytes);

}  // namespace raftkit
