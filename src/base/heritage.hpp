// What a history knows about its own beginning, and about the histories that it has replaced.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/membership.hpp"
#include "raftkit/transport.hpp"

#include "base/interface.hpp"

namespace raftkit::base {

/// The attribute in which a member publishes its heritage, so that backups carry it.
inline constexpr const char* kHeritageAttribute = "raftkit_heritage";

/// Ends the message of every verdict that two histories have caused.
inline constexpr const char* kChooseSide =
    ". Each side may have writes that the other lacks. To go on with this side, stop the other "
    "one, and start the members or hosts of this side once with --withdraw-verdict. To go on with "
    "the other side, move this data directory away, and join that cluster with an empty one";

/// A replaced history has several of these names. Each was drawn, whereas a cluster ID can repeat.
struct Predecessor {
  ClusterId cluster;         ///< 0 if it is not known, as after a restore
  std::uint64_t origin = 0;  ///< a store ID, or the origin of a placed cluster

  friend bool operator==(const Predecessor&, const Predecessor&) = default;
};

/// docs/storage-format.md specifies its text.
struct Heritage {
  /// The number of predecessors that fit into a header or an attribute.
  static constexpr std::size_t kMostPassedOn = 64;

  /// Ignores the words that it does not know.
  [[nodiscard]] static Heritage parse(std::string_view text);
  /// Returns all that the members have published, with their store IDs among the origins.
  [[nodiscard]] static Heritage of(const Membership& members);
  /// Keeps only the newest `most` predecessors.
  [[nodiscard]] std::string text(std::size_t most = kMostPassedOn) const;

  /// Adds what `other` has and this one lacks.
  void add(const Heritage& other);
  /// Returns the heritage of a successor of this history, whose cluster ID is `cluster`.
  [[nodiscard]] Heritage bequeathed(ClusterId cluster) const;
  [[nodiscard]] bool replaces(ClusterId cluster, std::uint64_t origin) const;

  std::vector<std::uint64_t> origins = {};     ///< names of this history besides the own store ID
  std::vector<Predecessor> predecessors = {};  ///< the oldest first
  std::vector<PeerAddress> lone_founders = {};

  friend bool operator==(const Heritage&, const Heritage&) = default;
};

/// How far a running member or host has come with its history.
struct Standing {
  enum class Stage : std::uint8_t {
    founding,
    begun,    ///< It may have acknowledged writes.
    serving,  ///< It has a leader now.
    barred,   ///< It has a verdict, and so accuses no other history.
  };

  Stage stage = Stage::founding;
  std::uint64_t origin = 0;  ///< of a placed cluster
};

/// The member or host, as its transport sees it in a handshake. Owner: the transport's executor.
class StandingPort : public Interface {
 public:
  [[nodiscard]] virtual Standing standing() const = 0;
  /// Returns whether `peer` is only called because it has once founded this placed cluster.
  [[nodiscard]] virtual bool is_former_founder(NodeId peer) const = 0;
  /// Gives this side a verdict, because `peer` serves a rival history. It must not use the
  /// transport from inside this call.
  virtual void contest(NodeId peer, const Error& why) = 0;
};

/// A transport whose handshakes compare histories.
class HeritageTransport : public Interface {
 public:
  /// Call it before Transport::start(). `port` must live until Transport::stop().
  virtual void set_standing(StandingPort& port) = 0;
};

}  // namespace raftkit::base
