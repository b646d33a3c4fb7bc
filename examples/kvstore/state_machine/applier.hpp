// Commands, applied.
#pragma once

#include <cstdint>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/state_machine.hpp"

#include "auth/rights.hpp"
#include "mvcc/store.hpp"
#include "proto/kvstore.pb.h"
#include "state_machine/deferred_responses.hpp"
#include "state_machine/lease_commands.hpp"
#include "state_machine/operation_counts.hpp"
#include "state_machine/reads.hpp"

namespace kvstore {

/// Applies the commands of one batch to a store, deterministically. Owner: one thread at a time.
class Applier {
 public:
  /// Where responses go whose keys take more than `max_inline_bytes`, as Meter::cost_of() counts.
  struct Deferral {
    std::size_t max_inline_bytes;
    DeferredResponses& responses;
    mvcc::KeptViews& views;
  };

  /// All must outlive it.
  Applier(mvcc::Store& store, OperationCounts& counts, const Deferral& deferral)
      : store_(store),
        counts_(counts),
        deferral_(deferral),
        write_lock_(store.lock_for_writing()),
        writer_(store.begin()) {}

  /// Every command is one revision at most; one that is refused changes nothing. Returns what goes
  /// to the client. Errors: io_error · corrupt_data: the state is not usable any more ·
  /// not_supported: only a newer program can apply the command.
  [[nodiscard]] raftkit::Result<raftkit::Bytes> apply(const raftkit::Command& entry);
  /// Writes and publishes. Errors: as apply().
  [[nodiscard]] raftkit::Result<void> commit(std::uint64_t applied);
  /// What the commands so far have made of leases.
  [[nodiscard]] const std::vector<LeaseChange>& lease_changes() const { return leases_.changes(); }

 private:
  /// While many deletions wait, each batch takes one step of carrying them out.
  [[nodiscard]] raftkit::Result<void> maybe_help_with_deletions(std::uint64_t before);
  /// Moves what deletions have left at the keys that `request` may put.
  [[nodiscard]] raftkit::Result<void> carry_out_deletions_under(
      const etcdserverpb::TxnRequest& request, std::uint64_t before);
  /// Decides whether the proposer may run `command`, by the policy at this point of the log.
  [[nodiscard]] raftkit::Result<auth::Verdict> judge(const Command& command, std::uint64_t before);
  /// `entry` is the log's that holds `command`.
  [[nodiscard]] raftkit::Result<raftkit::Bytes> dispatch(const Command& command,
                                                         const raftkit::EntryId& entry,
                                                         Meter& meter);
  [[nodiscard]] raftkit::Result<etcdserverpb::PutResponse> put(
      const etcdserverpb::PutRequest& request, const Limits& limits);
  [[nodiscard]] raftkit::Result<etcdserverpb::TxnResponse> transact(
      const etcdserverpb::TxnRequest& request, const Limits& limits, std::uint64_t before);
  [[nodiscard]] raftkit::Result<etcdserverpb::CompactionResponse> compact(
      const etcdserverpb::CompactionRequest& request);
  [[nodiscard]] raftkit::Result<etcdserverpb::LeaseRevokeResponse> revoke(
      const LeaseRevoke& request, const raftkit::EntryId& entry);
  [[nodiscard]] etcdserverpb::AlarmResponse change_alarms(
      const etcdserverpb::AlarmRequest& request);
  [[nodiscard]] raftkit::Result<EmptyResponse> change_level(const FeatureLevelChange& change,
                                                            std::uint64_t before);
  [[nodiscard]] raftkit::Result<EmptyResponse> change_auth(const AuthChange& change);

  /// The same, and counts what was done.
  template <class Response>
  [[nodiscard]] raftkit::Result<Response> counted(raftkit::Result<Response> outcome) {
    if (outcome) counts_.add(*outcome);
    return outcome;
  }

  mvcc::Store& store_;
  OperationCounts& counts_;
  const Deferral deferral_;
  std::shared_ptr<mvcc::KeptView> next_view_;  // of the deferred responses since the last commit
  std::int64_t oldest_deferred_ = 0;           // the oldest revision that those responses read
  mvcc::PriorityMutex::Lock write_lock_;
  mvcc::Writer writer_;
  LeaseCommands leases_{writer_};
  bool has_helped_ = false;
  bool has_just_compacted_ = false;
};

}  // namespace kvstore
