// Keeps members whose program is too old for the cluster's feature level off the peer connections.
#pragma once

#include "raftkit/result.hpp"
#include "raftkit/tcp_transport.hpp"

#include "state_machine/kv_state_machine.hpp"

namespace kvstore {

/// For LaunchOptions::admit_program. The released programs skip the commands that they do not know,
/// so they must never get them. Errors: protocol_mismatch, with the remedy.
[[nodiscard]] raftkit::Result<void> check_peer_version(const raftkit::PeerProgram& peer,
                                                  const KvStateMachine& machine);

}  // namespace kvstore
