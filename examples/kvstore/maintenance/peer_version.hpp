// A check that rejects peers whose kvstore version is too old for the cluster's feature level.
#pragma once

#include "raftkit/result.hpp"
#include "raftkit/tcp_transport.hpp"

#include "state_machine/kv_state_machine.hpp"

namespace kvstore {

/// Implements LaunchOptions::admit_program. The released versions skip commands that they do not
/// know, so they must never receive them. Errors: protocol_mismatch, with the remedy.
[[nodiscard]] raftkit::Result<void> check_peer_version(const raftkit::PeerProgram& peer,
                                                       const KvStateMachine& machine);

}  // namespace kvstore
