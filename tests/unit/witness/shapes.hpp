// The memberships and membership changes that the tests of witnesses share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/membership_change.hpp"

namespace raftkit::test::witness {

using Ids = std::vector<std::uint64_t>;
using Strings = std::vector<std::string>;

inline constexpr int kTimeout = 10;  ///< the election timeout, in ticks

/// The size of a group. The data members are numbered from 1, and the witnesses follow them.
struct Shape {
  std::uint64_t data = 2;
  std::uint64_t witnesses = 1;

  [[nodiscard]] std::uint64_t size() const { return data + witnesses; }
  [[nodiscard]] std::uint64_t witness() const { return data + 1; }
  /// Returns the data members that are not in the site of member 1. The others need a witness to
  /// form a quorum without them.
  [[nodiscard]] Ids other_site() const {
    Ids ids;
    for (std::uint64_t id = std::max<std::uint64_t>(data / 2, 1) + 1; id <= data; ++id)
      ids.push_back(id);
    return ids;
  }
  [[nodiscard]] MembershipPtr founders() const {
    Membership membership;
    for (std::uint64_t id = 1; id <= size(); ++id) {
      membership.voters.emplace_back(id);
      membership.members.push_back({.id = NodeId{id}, .is_witness = id > data});
    }
    return std::make_shared<const Membership>(std::move(membership));
  }

  friend std::ostream& operator<<(std::ostream& out, const Shape& shape) {
    return out << shape.data << '+' << shape.witnesses;
  }
};

/// The shapes whose data members are a quorum.
inline std::vector<Shape> redundant_shapes() {
  return {{2, 1}, {4, 1}, {3, 2}};
}

inline std::vector<Shape> all_shapes() {
  return {{2, 1}, {4, 1}, {3, 2}, {1, 1}};
}

inline MemberStep step(MemberOperation operation, std::uint64_t id) {
  return {operation, {NodeId{id}}};
}

/// Returns the error code of a result, which is empty on success.
template <class Outcome>
error_code code_of(const Outcome& outcome) {
  return outcome ? error_code() : error_code(outcome.error().code());
}

}  // namespace raftkit::test::witness
