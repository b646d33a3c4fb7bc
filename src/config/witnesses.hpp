// The rules for --witness and --initial-witnesses.
#pragma once

#include "raftkit/config_member.hpp"

namespace raftkit::config {

/// Checks the rules for every start of a witness. Errors: invalid_option.
[[nodiscard]] Result<void> check_witness_start(const MemberOptions& options);

/// Returns `cluster` with the members of --initial-witnesses marked, and with an ID that depends on
/// them. Without witnesses, or for a member that joins, it returns `cluster` unchanged. Errors:
/// invalid_option (a name is not in the cluster, or the witnesses are a majority) · not_supported.
[[nodiscard]] Result<InitialCluster> with_witnesses(InitialCluster cluster,
                                                    const MemberOptions& options);

/// Checks that the options of an initial member fit the witnesses of `cluster`, which must contain
/// that member. Errors: invalid_option.
[[nodiscard]] Result<void> check_founding_role(const InitialCluster& cluster,
                                               const MemberOptions& options);

}  // namespace raftkit::config
