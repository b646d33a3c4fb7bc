// Commands that grant and end leases.
#pragma once

#include <vector>

#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

#include "mvcc/writer.hpp"
#include "proto/kvstore.pb.h"
#include "state_machine/lease_observer.hpp"

namespace kvstore {

/// Carries them out, and collects what they have changed. Owner: one thread at a time.
class LeaseCommands {
 public:
  /// `writer` must outlive it.
  explicit LeaseCommands(mvcc::Writer& writer) : writer_(writer) {}

  /// Errors: RequestError lease_exists, malformed_command · io_error · corrupt_data.
  [[nodiscard]] raftkit::Result<etcdserverpb::LeaseGrantResponse> grant(
      const etcdserverpb::LeaseGrantRequest& request);
  /// `term` is the log entry's. Not while the writer's has_new_attached(). Errors: RequestError
  /// lease_not_found · io_error · corrupt_data.
  [[nodiscard]] raftkit::Result<etcdserverpb::LeaseRevokeResponse> revoke(
      const LeaseRevoke& request, raftkit::Term term);
  /// `term` is the log entry's. Leases that have ended meanwhile are left out. Errors: RequestError
  /// void_in_term, not_capable · io_error · corrupt_data.
  [[nodiscard]] raftkit::Result<EmptyResponse> checkpoint(const LeaseCheckpoints& request,
                                                          raftkit::Term term);
  /// Of all leases. `view` must show all that the writer has changed. Errors: io_error ·
  /// corrupt_data.
  [[nodiscard]] raftkit::Result<void> remove_checkpoints(const mvcc::View& view);

  [[nodiscard]] const std::vector<LeaseChange>& changes() const { return changes_; }

 private:
  void set_remaining(const mvcc::Lease& lease, std::int64_t remaining);

  mvcc::Writer& writer_;
  std::vector<LeaseChange> changes_;
};

}  // namespace kvstore
