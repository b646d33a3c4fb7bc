// Coverage marks: named counters of the rare situations that a simulation should reach.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "raftkit/event.hpp"
#include "raftkit/message.hpp"

#include "driver/driver.hpp"
#include "testing/simulation/sim_clock.hpp"

namespace raftkit::testing {

/// Sorted, so that they can be looked up.
inline constexpr auto kMarks = std::to_array<std::string_view>({
    "acknowledgement to a node that leads no more",
    "append carries entries of several terms",
    "append carries nothing",
    "append from an old term",
    "append goes beyond the log's end",
    "append of entries that are there",
    "append read from the disk",
    "append refused for another term at its place",
    "campaign: election timeout",
    "candidate: election timeout",
    "candidate: leadership transfer",
    "candidate: won the pre-vote",
    "commit of older terms by an entry of the own term",
    "commit unknown to the client",
    "compaction: crash between its steps",
    "compaction: entries gone that a follower wanted",
    "compaction: log compacted",
    "compaction: log replaced by a snapshot",
    "compaction: snapshot over entries that nobody committed",
    "connection: as much is on its way as may be",
    "connection: caller that is no peer hung up on",
    "connection: corrupted bytes noticed",
    "connection: frame of an earlier one refused",
    "connection: handshake refused",
    "connection: lost",
    "connection: message over the limit refused",
    "connection: messages dropped",
    "connection: nobody listens",
    "connection: nothing is taken any more",
    "connection: repeated frame refused",
    "connection: silent caller given up",
    "connection: stranger let in",
    "crash: a snapshot being installed",
    "crash: a snapshot being restored",
    "crash: a snapshot being saved",
    "crash: acknowledgement not yet durable",
    "crash: again while the stores recover",
    "crash: again within a second",
    "crash: candidate",
    "crash: committed entries not applied",
    "crash: leader",
    "crash: leader hands over",
    "crash: member in a joint phase",
    "crash: nobody is left",
    "crash: replacement of entries not yet durable",
    "crash: snapshot on its way to a follower",
    "crash: some of the unfinished writes survive",
    "crash: unfinished writes are lost",
    "crash: vote not yet durable",
    "damage: entries are lost",
    "damage: entries are replaced by a state",
    "damage: entries are sent again",
    "damage: found at the start",
    "damage: found by a running node",
    "damage: member replaced",
    "damage: no copy is left",
    "damage: of nothing that the start needs",
    "damage: of the newest writes, and nobody can tell",
    "diagnosis: a fault is seen",
    "disk: commit index without a sync",
    "disk: full leader hands over",
    "disk: full, and has room again",
    "disk: full, and still when it is tried again",
    "disk: hung leader hands over",
    "disk: several writes in one sync",
    "disk: write finished in a later term",
    "disk: writes fail, and the node stops",
    "excuse: a blocked leader in a joint phase",
    "excuse: a call meets a fault of a host or a path",
    "excuse: a called group has no leader",
    "excuse: a caller's slow host at its memory limit",
    "excuse: a change waits for the other site",
    "excuse: a copy of a sole voter",
    "excuse: a damaged log has lost a newcomer",
    "excuse: a fault has cost a ticket",
    "excuse: a fault is worse than a host that is down",
    "excuse: a founder has never run",
    "excuse: a group without a quorum holds the log",
    "excuse: a lagging newcomer is down",
    "excuse: a lost vote has split intact members",
    "excuse: a member's limit has changed",
    "excuse: a message may predate a witness",
    "excuse: a move is not yet reported",
    "excuse: a repair with tiny windows",
    "excuse: a site is lost under unusual conditions",
    "excuse: a slow leader at its memory limit",
    "excuse: a witness has never taken part",
    "excuse: a witness stays a learner",
    "excuse: an entry exceeds a member's limit",
    "excuse: an injected fault ends a start",
    "excuse: any commit counts beside a slow member",
    "excuse: leaders are not stable",
    "excuse: limits that others share",
    "excuse: no check-quorum",
    "excuse: no host lists the caller",
    "excuse: no pre-vote",
    "excuse: nobody serves after a verdict",
    "excuse: only a member that cannot lead is up to date",
    "excuse: small disks",
    "excuse: the checks of rest run without timers",
    "excuse: the leader's quorum has a failing member",
    "excuse: the only apply thread is blocked",
    "excuse: the operator enlarges a disk",
    "excuse: the operator raises a limit",
    "excuse: the witness is ahead",
    "follower: a member of higher priority campaigns",
    "follower: another node leads this term",
    "follower: higher term seen",
    "follower: leader forgotten",
    "follower: learned who the leader is",
    "follower: lost contact with a quorum",
    "follower: lost the election",
    "follower: no message from the leader within the election timeout",
    "follower: not a voter any more",
    "follower: told to step down",
    "forwarded proposal at a node that leads no more",
    "heartbeat from an old term",
    "heartbeat round confirmed late",
    "host: another one is silent",
    "host: disk is hung",
    "host: entries moved",
    "host: erased replica refused",
    "host: group forced",
    "host: log is held",
    "host: message for an erased replica",
    "host: notices lost",
    "host: replica erased",
    "identity: another data directory refused",
    "identity: member replaced whose disk was lost",
    "images: disk cloned",
    "images: disks rolled back",
    "images: founders wiped",
    "images: growth forgotten",
    "images: intact quorum serves",
    "images: only copy kept",
    "images: own disks back",
    "images: proof of a loss without reports",
    "images: side chosen",
    "images: voters changed since",
    "lasting: a busy group has moved",
    "leader: elected during a joint phase",
    "leader: elected with committed entries not applied",
    "leader: elected with entries that nobody committed",
    "leader: must keep its term",
    "leader: of an old term is told",
    "leader: two at once",
    "leader: was no voter when it started",
    "leader: won the election",
    "leadership handed over",
    "log: suffix replaced",
    "log: suffix replaced, which held a membership change",
    "membership: change refused: the cluster is not in a joint configuration",
    "membership: change refused: the cluster must leave the joint configuration first",
    "membership: change refused: the previous membership change may not have been applied yet",
    "membership: joint phase begun",
    "membership: joint phase ended by another leader",
    "membership: joint phase ended by the leader that began it",
    "membership: leader removed",
    "membership: leader removed during a joint phase",
    "membership: learner promoted",
    "membership: removed member stops",
    "membership: taken from a snapshot",
    "membership: taken from a snapshot, in a joint phase",
    "membership: voter demoted",
    "move: asked of two members at once",
    "move: called off",
    "move: interrupted",
    "move: mistakes corrected",
    "move: of a data member",
    "move: of a witness",
    "move: redirected",
    "owner: invited replica started",
    "owner: notice repeated",
    "owner: replica erased after an inquiry",
    "owner: replica erased after its removal",
    "placement: a call is answered in time beside a bad disk",
    "placement: a cordon is refused",
    "placement: a cordoned host is stopped",
    "placement: a cut divides a chain of commands",
    "placement: a cut fails",
    "placement: a group writes into the reserve",
    "placement: a move has its cause checked",
    "placement: a move to a small disk is checked",
    "placement: a state is fetched for a backup",
    "placement: every host must serve during a fault",
    "placement: hosts lost for good",
    "placement: moves are held back",
    "placement: no host has room",
    "pre-vote given: log is up to date",
    "pre-vote refused: already voted or following a leader",
    "pre-vote refused: the candidate's log is behind",
    "pre-vote refused: the candidate's priority is lower",
    "pre-vote refused: the current leader is still active",
    "progress: caught up by a snapshot",
    "progress: probing",
    "progress: several snapshots for one follower",
    "progress: waits for a probe",
    "progress: waits for a snapshot",
    "progress: window full",
    "proposal forwarded and answered",
    "proposal refused",
    "proposal refused for want of a leader",
    "read answered across a change of leaders",
    "read answered by a follower",
    "read answered by a leader",
    "read asked of a node that leads no more",
    "read refused",
    "read refused for want of a leader",
    "results: a difference is disputed",
    "results: a replica is suspended",
    "returns: a founder's name resolves late",
    "returns: a host of another service",
    "returns: a quorum of founders is empty",
    "returns: a recovery is refused across a cut",
    "returns: a replica is set aside",
    "returns: a twin is founded",
    "returns: after a recovery",
    "returns: after a restore",
    "returns: after the removal of a group",
    "returns: after two restores of one backup",
    "returns: at swapped addresses",
    "returns: empty",
    "returns: from an earlier cluster",
    "returns: the list is restored",
    "returns: to an old image",
    "snapshot: accepted",
    "snapshot: accepted in the first term after a start",
    "snapshot: damaged on its way, and refused",
    "snapshot: followed by a newer one before it was restored",
    "snapshot: needed",
    "snapshot: no newer than what is there",
    "snapshot: transfer failed",
    "snapshot: transfer finished after leadership was lost",
    "start: entries that nobody knows to be committed",
    "start: entries to apply again",
    "start: in a joint phase",
    "start: nothing but a snapshot",
    "start: voted in the newest term",
    "take over at once",
    "take over at once, from an old term",
    "time: kept through restarts",
    "timer: checked in an idle group",
    "transfer aborted: a transfer to another target was requested",
    "transfer aborted: leadership lost",
    "transfer aborted: the target did not take over in time",
    "transfer aborted: the target is no longer a voter",
    "transfer begun",
    "vote answers an election that is over",
    "vote given: log is up to date",
    "vote refused: already voted or following a leader",
    "vote refused: the candidate's log is behind",
    "vote refused: the candidate's priority is lower",
    "vote refused: the current leader is still active",
    "watch: answered after a long wait",
    "witness: added as a learner",
    "witness: installs a snapshot",
    "witness: invalid change refused",
    "witness: leader falls asleep while it relies on it",
    "witness: leader relies on it",
    "witness: leader stops relying on it",
    "witness: voters change while the leader relies on it",
});

/// Counts. Owner: the simulation.
class SimMarks {
 public:
  /// One of kMarks, checked by the compiler.
  class Mark {
   public:
    // NOLINTNEXTLINE(google-explicit-constructor): a name is meant to be enough
    consteval Mark(const char* name) : place_(find(name)) {
      if (kMarks[place_] != std::string_view(name)) throw "no such mark";
    }

   private:
    friend class SimMarks;
    std::size_t place_;
  };

  void hit(Mark mark) { ++counts_[mark.place_]; }
  void hit_if(bool condition, Mark mark) {
    if (condition) hit(mark);
  }
  /// Returns `holds`, and counts it. Every check that makes an exception for raftkit says so here.
  [[nodiscard]] bool excuses(bool holds, Mark mark) {
    hit_if(holds, mark);
    return holds;
  }
  /// "kind: detail" must be one of them: fails otherwise.
  void hit(std::string_view kind, std::string_view detail);

  // What nodes do.

  void started(NodeId node, SimTime now, const driver::Recovered& recovered);
  /// Before its driver gets it.
  void received(const Envelope& envelope, const driver::Driver& by);
  void sent(const Envelope& envelope, const driver::Driver& by);
  void happened(NodeId node, const Event& event);
  void reported(const PeerReport& report);
  void members_changed(NodeId node, const driver::Driver& driver, const MembershipPtr& members);
  /// To the log.
  void wrote(NodeId node, const PersistBatch& batch, const driver::Driver& driver);
  void finished(NodeId node, const PersistBatch& batch, const Result<void>& outcome);
  /// After whatever the driver did.
  void looked(NodeId node, const driver::Driver& driver);
  void crashed(SimTime now, const driver::Driver& driver);

  // What clients are told.

  void refused(bool is_read, error_code code);

  [[nodiscard]] std::span<const std::uint64_t> counts() const { return counts_; }

 private:
  struct Node {
    bool is_up = false;
    SimTime started{0};
    bool began_as_voter = false;
    Role role = Role::follower;
    Term term;
    Term first_term;  // since the start
    Index commit;
    Index last;       // of what was written
    Index own_first;  // of the entries of its own term, once it leads
    bool has_committed_own = false;
    bool is_by_order = false;
    std::uint64_t read_round = 0;
    std::optional<Term> joint_since;  // the term in which it began a joint phase, as the leader
    MembershipPtr members;
    MembershipPtr seen_members;            // when it was last looked at
    std::set<Index> changes;               // of the membership, not committed yet
    std::vector<ProgressStatus> progress;  // as a leader, when last looked
    std::uint64_t looks = 0;
  };

  static constexpr std::size_t find(std::string_view name) {
    const auto* place = std::lower_bound(kMarks.begin(), kMarks.end(), name);
    return place == kMarks.end() ? 0 : static_cast<std::size_t>(place - kMarks.begin());
  }
  void changed_role(Node& node, const event::RoleChanged& change);
  void received_from_leader(const Envelope& envelope, const driver::Driver& by);
  void received_request(const Envelope& envelope, const driver::Driver& by);
  void received_answer(const Envelope& envelope, const driver::Driver& by);
  void committed(Node& node, Index commit);
  void follow_progress(Node& node, std::vector<ProgressStatus> progress);

  std::array<std::uint64_t, kMarks.size()> counts_{};
  std::map<NodeId, Node> nodes_;
};

}  // namespace raftkit::testing
