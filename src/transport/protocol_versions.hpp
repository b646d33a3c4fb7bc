// The versions of the peer protocol, which cover the handshake, the frames and the messages.
#pragma once

#include <cstdint>

namespace raftkit::transport {

/// Both ends use the highest version that they share.
struct VersionRange {
  std::uint32_t min = 1;
  std::uint32_t max = 1;

  friend bool operator==(const VersionRange&, const VersionRange&) = default;
};

/// From this version on a connection carries groups other than 0, member IDs and notices. A single
/// Node ignores a frame's group, and would take any message for one of its only group.
inline constexpr std::uint32_t kGroupVersion = 3;

/// What the transport of a single Node offers.
inline constexpr VersionRange kSupportedVersions{2, 2};
/// What a transport with a GroupHandler offers.
inline constexpr VersionRange kHostVersions{2, kGroupVersion};

}  // namespace raftkit::transport
