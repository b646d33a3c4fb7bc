// Building a sound store from what is intact in a damaged one.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"

#include "migration/peer_stores.hpp"
#include "state_machine/kv_state_machine.hpp"

namespace kvstore::migration {

/// Keeps the present version of each key, the leases, the users and the roles. It drops the
/// history, because the events of the lost keys would be missing from it. Owner: one thread.
class Salvage {
 public:
  /// Both arguments must outlive it.
  Salvage(raftkit::storage::Disk& disk, raftkit::LogSink& log);

  /// Fills the empty `machine` from the store in `directory`. Returns whether the log can be
  /// applied to the result. A key with a damaged value exists until finish(), so that the log has
  /// the same effect as it had on the member. Errors: not_found · out_of_space · io_error.
  [[nodiscard]] raftkit::Result<bool> copy(const std::string& directory,
                                           const PeerStores& peers,
                                           KvStateMachine& machine);
  /// Lists the keys that a command of the log may set wrongly, because it compares a damaged value.
  void examine(const raftkit::Bytes& command);
  /// Deletes and lists the keys whose values are still damaged, and compacts the history. Throws as
  /// KvStateMachine::apply() does.
  [[nodiscard]] raftkit::Result<void> finish(KvStateMachine& machine);

  /// Lists something that the result lacks.
  void lose(const std::string& what);
  [[nodiscard]] std::uint64_t loss_count() const { return loss_count_; }

 private:
  class Copier;

  raftkit::storage::Disk& disk_;
  raftkit::LogSink& log_;
  const std::string placeholder_;  // stands for a damaged value
  std::set<std::string> damaged_keys_;
  std::uint64_t loss_count_ = 0;
};

}  // namespace kvstore::migration
