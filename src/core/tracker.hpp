// A leader's view of all members.
#pragma once

#include <span>
#include <utility>
#include <vector>

#include "raftkit/membership.hpp"

#include "core/progress.hpp"
#include "core/quorum.hpp"

namespace raftkit::core {

/// One Progress per member, ascending by node, and the questions a quorum answers.
class Tracker {
 public:
  /// Everybody in `membership` starts at `next`, unknown and silent.
  Tracker(MembershipPtr membership, Index next, Inflights::Limits limits);

  /// Follows a new membership: newcomers start at `next` and count as active until the next check,
  /// those who left are forgotten; those `renewed` have left and are newcomers.
  void update(MembershipPtr membership, Index next, std::span<const NodeId> renewed = {});

  /// Null for somebody who is no member.
  [[nodiscard]] auto* find(this auto& self, NodeId node) {
    for (auto& progress : self.all_) {  // groups are small
      if (progress.node() == node) return &progress;
    }
    return decltype(self.all_.data()){};
  }
  [[nodiscard]] auto& all(this auto& self) { return self.all_; }

  /// The highest index that is durable on a quorum.
  [[nodiscard]] Index quorum_match() const;
  /// The newest read round that a quorum has confirmed; `self` confirms all by itself.
  [[nodiscard]] std::uint64_t quorum_read_round(NodeId self) const;
  /// Whether these are a quorum by themselves. They may be the same node.
  [[nodiscard]] bool is_quorum(NodeId one, NodeId other) const;
  /// Whether a quorum was heard of since the last time this was asked. Forgets who was, except
  /// `self`.
  bool take_quorum_active(NodeId self);

  [[nodiscard]] bool has_witness() const { return has_witness_; }
  /// Returns quorum_match() as if the witnesses held nothing.
  [[nodiscard]] Index data_quorum_match() const;
  /// Returns quorum_match() as if the witnesses held everything.
  [[nodiscard]] Index match_if_witnesses_follow() const;
  /// Returns the highest index that is durable on a data voter of `membership`.
  [[nodiscard]] Index best_data_match(const Membership& membership) const;
  /// Returns whether `self` and the data voters that have answered within `ticks` are a quorum.
  [[nodiscard]] bool hears_data_quorum(NodeId self, std::uint32_t ticks) const;
  /// The same for all voters, witnesses included.
  [[nodiscard]] bool hears_quorum(NodeId self, std::uint32_t ticks) const;

 private:
  [[nodiscard]] const Progress& at(NodeId node) const;
  void mark_witnesses();
  [[nodiscard]] Index quorum_match_with(std::uint64_t of_witnesses) const;

  MembershipPtr membership_;
  Inflights::Limits limits_;
  std::vector<Progress> all_;
  bool has_witness_ = false;
};

}  // namespace raftkit::core
