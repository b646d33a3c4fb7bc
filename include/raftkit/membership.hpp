// Who belongs to the cluster, and who of them decides.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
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
  std::uint64_t max_payload_bytes = 0;  ///< the largest command that it can receive; 0: any
  /// For so long after a heartbeat it supports no other leader. 0 without NodeOptions::lease_reads.
  std::uint64_t promise_milliseconds = 0;

  friend bool operator==(const MemberSettings&, const MemberSettings&) = default;
};

/// What the cluster knows about one member. Name, store and attributes are empty until the member
/// has published itself through the log, which it does at each start.
struct Member {
  NodeId id;
  std::string name = {};
  std::vector<std::string> peer_urls = {};  ///< where the other members reach it; ascending
  StoreId store = {};                       ///< its data directory; 0 while unknown
  std::map<std::string, std::string> attributes = {};  ///< the embedder's
  /// The ID of the Host on which the member runs; 0 if that is the member's own ID. It is set when
  /// the member is added, and never changes.
  NodeId host = {};
  /// A witness votes, but stores no commands, has no state machine and never leads. It is set in a
  /// founding membership or by MemberOperation::make_witness, and is never cleared.
  bool is_witness = false;
  MemberSettings settings = {};

  [[nodiscard]] NodeId host_id() const { return host == NodeId{0} ? id : host; }

  /// Does not compare `settings`, which the snapshots of older releases lack.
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
  /// The members with which the group began, and a digest of their IDs and roles. Node::create()
  /// and Host set both, so that founders with different lists refuse each other. They are empty in
  /// groups from before 0.4.0, and with launch(), whose cluster ID serves that purpose.
  std::vector<NodeId> founders = {};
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
  /// A witness is also a voter.
  [[nodiscard]] bool is_witness(NodeId node) const;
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

/// What an encoded Membership may have at most: every snapshot carries one. A change, or what a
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
