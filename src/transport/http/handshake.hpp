// The handshake between two nodes: an HTTP upgrade request and its response. Does no I/O.
//
//   GET /raftkit/stream HTTP/1.1            or /raftkit/snapshot, for one snapshot transfer
//   Connection: Upgrade
//   Upgrade: raftkit/1
//   X-Etcd-Cluster-ID: cdf818194e3a8c32     the caller's; all IDs are hex without leading zeros
//   X-Server-From: 8e9e05c52164694d         who calls
//   X-Raft-To: 91bc3c398fb3c146             who is meant
//   X-Raftkit-Store: 1f2e                   the caller's data directory
//   X-Raftkit-Version: 2-2                  the protocol versions of the caller; a host offers 2-3
//   X-Raftkit-Nonce: 5eed                   drawn for this connection
//   X-Raftkit-Program: 4                    the embedder's version, in decimal; may be missing
//   X-Raftkit-Process: 77a1                 drawn at the start; missing up to version 0.4.0
//   X-Raftkit-Knows-Up-To: 2a               how far the caller's knowledge of the members goes
//   X-PeerURLs: http://10.0.0.1:2380        where the caller is reached, separated by commas
//   X-Raftkit-Recorded: 1                   X-PeerURLs come from the membership; may be missing
//   X-Raftkit-Fallback: http://a:2380       if so, the URLs that the caller was started with
//   X-Raftkit-Callee-Store: 3d4c            the data directory that the caller expects here
//   X-Raftkit-Origins: 1f2e,5a6b            further names of the caller's history
//   X-Raftkit-Replaced: 7c8d                names of the histories that it has replaced
//   X-Raftkit-Side: 9eaf                    0 unless the caller serves
//   X-Raftkit-Seeks-Founder: 1              the callee is no member, but a former lone founder
//
// Releases before 0.9.0 neither send nor read the last five.
// The answer is 101 with the same headers of the other side (but for the last nine, and
// X-Raftkit-Version: the one chosen), and X-Raftkit-Idle-Timeout in milliseconds, after which the
// caller sends frames; or a 4xx with X-Raftkit-Error, the name of an error code, and a sentence
// that names both values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raftkit/transport.hpp"

#include "transport/http/http.hpp"
#include "transport/protocol_versions.hpp"
#include "wire/framing.hpp"

namespace raftkit::transport {

/// What the connection is for.
enum class StreamKind : std::uint8_t { messages, snapshot };

/// The limit of each list of origins in a Hello.
inline constexpr std::size_t kMostOrigins = 16;

/// What the caller says.
struct Hello {
  StreamKind kind = StreamKind::messages;
  ClusterId cluster;
  NodeId from;
  NodeId to;
  StoreId store;
  VersionRange versions = kSupportedVersions;
  std::uint64_t nonce = 0;
  Index knows_up_to = {};
  std::vector<std::string> peer_urls = {};
  /// True: `peer_urls` are what the caller's membership records. False: they are what the caller
  /// was started with, and it may have moved there.
  bool are_urls_recorded = false;
  /// Only with recorded URLs: what the caller was started with.
  std::vector<std::string> fallback_urls = {};
  std::uint32_t program_version = 0;
  std::uint64_t founding_digest = 0;  ///< as in Introduction
  std::uint64_t process = 1;          ///< tells two processes of one member apart; 0: not said
  StoreId callee_store = {};          ///< as the caller's membership records it; 0: not known
  std::vector<std::uint64_t> origins = {};
  std::vector<std::uint64_t> replaced = {};
  /// While the caller serves, the origin of its placed cluster or a digest of its voters; else 0.
  std::uint64_t side = 0;
  bool seeks_founder = false;

  /// `version`: the one that check() has chosen.
  [[nodiscard]] Introduction introduction(std::uint32_t version = kSupportedVersions.max) const {
    return {from, store, knows_up_to, peer_urls, version >= kGroupVersion, founding_digest};
  }

  friend bool operator==(const Hello&, const Hello&) = default;
};

/// What the other side answers if it agrees.
struct Welcome {
  ClusterId cluster;
  NodeId from;
  StoreId store;
  std::uint32_t version = kSupportedVersions.max;
  std::uint64_t nonce = 0;
  std::uint32_t program_version = 0;
  std::uint64_t process = 1;  ///< as in Hello
  /// It closes a connection that is idle for so long. 0: not said.
  std::uint32_t idle_timeout_milliseconds = 0;

  [[nodiscard]] Introduction introduction() const {
    return {from, store, {}, {}, version >= kGroupVersion};
  }

  friend bool operator==(const Welcome&, const Welcome&) = default;
};

/// Whether read_hello() accepts so many and so long URLs in one header.
[[nodiscard]] bool fit_a_handshake(const std::vector<std::string>& urls);

/// Whether this is a request to go on in frames, well-formed or not.
[[nodiscard]] bool is_upgrade(const HttpRequest& request);

[[nodiscard]] HttpRequest to_request(const Hello& hello, const std::string& host);
/// Errors: malformed, naming the header · protocol_mismatch: another Upgrade than ours.
[[nodiscard]] Result<Hello> read_hello(const HttpRequest& request);

/// Of a call to `to`. `knows_up_to` is the handler's.
[[nodiscard]] Hello make_hello(
    const LocalIdentity& self, NodeId to, StreamKind kind, Index knows_up_to, std::uint64_t nonce);

/// The called side's checks, before it asks TransportHandler::admit. The version to go on with.
/// Errors: cluster_mismatch · member_mismatch · protocol_mismatch, naming both values.
[[nodiscard]] Result<std::uint32_t> check(const Hello& hello,
                                          const LocalIdentity& self,
                                          VersionRange spoken = kSupportedVersions);

[[nodiscard]] HttpResponse to_response(const Welcome& welcome);
/// The answer of a node that refuses.
[[nodiscard]] HttpResponse refusal(const Error& why,
                                   const LocalIdentity& self,
                                   VersionRange spoken = kSupportedVersions);

/// The caller's checks. Errors: what the other side refused with, in its words · cluster_mismatch ·
/// member_mismatch · protocol_mismatch, also if this is not raftkit at all.
[[nodiscard]] Result<Welcome> read_welcome(const HttpResponse& response, const Hello& hello);
/// Who refuses, when a handshake came to nothing after this answer: the peer only if it says so
/// itself, and not another node at its address, unless that node gives the caller a verdict.
[[nodiscard]] PeerReport::By refused_by(const HttpResponse& response, const Hello& hello);

[[nodiscard]] inline wire::ConnectionSeed seed_of(const Hello& hello, const Welcome& welcome) {
  return wire::ConnectionSeed::from_nonces(hello.nonce, welcome.nonce);
}

}  // namespace raftkit::transport
