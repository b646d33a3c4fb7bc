#include "maintenance/peer_version.hpp"

#include <string>

#include "state_machine/features.hpp"

namespace kvstore {

namespace {

/// The releases before level 4 send no version, but they differ in the version of the peer
/// protocol.
Level level_of_peer(const raftkit::PeerProgram& peer) {
  if (peer.version != 0) return Level{peer.version};
  return peer.protocol_version >= 2 ? Level::alarms : Level::first_release;
}

}  // namespace

raftkit::Result<void> check_peer_version(const raftkit::PeerProgram& peer,
                                         const KvStateMachine& machine) {
  const Level known = level_of_peer(peer);
  if (known >= kNewestLevel) return {};
  const std::uint32_t used = machine.feature_level().level;
  if (number_of(known) >= used) return {};
  return raftkit::Error(
      raftkit::Errc::protocol_mismatch,
      "member " + to_string(peer.node) + " runs an older kvstore, which supports feature level " +
          std::to_string(number_of(known)) + ", but the cluster uses level " +
          std::to_string(used) +
          ": upgrade that member, or prepare a rollback first (see docs/upgrade.md)");
}

}  // namespace kvstore
