// The stores of other stopped members, from which a salvage takes what is damaged in its own.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "state_machine/kv_state_machine.hpp"

namespace kvstore::migration {

/// Any of the stores may have damage of its own. Owner: one thread.
class PeerStores {
 public:
  void add(std::unique_ptr<KvStateMachine> store) { stores_.push_back(std::move(store)); }

  /// Fills in the value of this very version. Returns false if no store has it intact.
  [[nodiscard]] bool load_value(mvcc::KeyValue& version) const;
  /// Returns a view in which all keys of `range` can be read as of `revision`, or null.
  [[nodiscard]] std::shared_ptr<const mvcc::View> find_intact(const mvcc::KeyRange& range,
                                                              std::int64_t revision) const;

 private:
  std::vector<std::unique_ptr<KvStateMachine>> stores_;
};

}  // namespace kvstore::migration
