// The commands that grant, revoke and checkpoint leases.
#pragma once

#include <vector>

#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

#include "mvcc/writer.hpp"
#include "proto/kvstore.pb.h"
#include "state_machine/lease_observer.hpp"

namespace kvstore {

/// Applies lease commands and collects the changes that they make. Owner: one thread at a time.
class LeaseCommands {
 public:
  /// `writer` must outlive this object.
  explicit LeaseCommands(mvcc::Writer& writer) : writer_(writer) {}

  /// Errors: RequestError lease_exists or malformed_command, io_error, corrupt_data.
  [[nodiscard]] raftkit::Result<etcdserverpb::LeaseGrantResponse> grant(
      const etcdserverpb::LeaseGrantRequest& request);
  /// `term` is the term of the log entry. The writer's has_new_attached() must be false.
  /// Errors: RequestError lease_not_found, io_error, corrupt_data.
  [[nodiscard]] raftkit::Result<etcdserverpb::LeaseRevokeResponse> revoke(
      const LeaseRevoke& request, raftkit::Term term);
  /// `term` is the term of the log entry. Leases that were revoked meanwhile are skipped.
  /// Errors: RequestError void_in_term or not_capable, io_error, corrupt_data.
  [[nodiscard]] raftkit::Result<EmptyResponse> checkpoint(const LeaseCheckpoints& request,
                                                          raftkit::Term term);
  /// Removes the checkpoints of all leases. `view` must include all of the writer's changes.
  /// Errors: io_error, corrupt_data.
  [[nodiscard]] raftkit::Result<void> remove_checkpoints(const mvcc::View& view);

  [[nodiscard]] const std::vector<LeaseChange>& changes() const { return changes_; }

 private:
  void set_remaining(const mvcc::Lease& lease, std::int64_t remaining);

  mvcc::Writer& writer_;
  std::vector<LeaseChange> changes_;
};

}  // namespace kvstore
