// The checks that keep the logs of witnesses and of data members apart.
#pragma once

#include "raftkit/entry.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"

namespace raftkit::core {

/// What a node was started as.
struct WitnessRole {
  NodeId id;
  bool is_witness = false;

  /// A data member must not store hollow entries, and a witness must not store commands.
  [[nodiscard]] bool may_store(const Entry& entry) const {
    return entry.type != (is_witness ? EntryType::normal : EntryType::hollow);
  }

  /// Check that something which the node has stored fits its role. Errors: invalid_option.
  [[nodiscard]] Result<void> check(const Entry& stored) const;
  [[nodiscard]] Result<void> check(const Membership& stored) const;
};

/// Returns the entry as a witness gets it.
[[nodiscard]] inline Entry hollowed(const Entry& entry) {
  return entry.type == EntryType::normal ? Entry{entry.id, EntryType::hollow, {}} : entry;
}

}  // namespace raftkit::core
