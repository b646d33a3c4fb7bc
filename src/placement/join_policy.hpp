// Whose data a host's directory holds, and which cluster an empty one may join or found.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/transport.hpp"

#include "placement/messages.hpp"

namespace raftkit::placement {

/// What a host says about its cluster to one that asks.
struct Greeting {
  enum class Stage : std::uint8_t {
    starting,  ///< It cannot tell yet.
    empty,     ///< It knows of no committed entry of the list of hosts.
    founded,
  };

  /// A host of an earlier release, or without a placement, says nothing, and counts as founded.
  [[nodiscard]] static Greeting parse(const std::string& text);
  [[nodiscard]] std::string text() const;

  Stage stage = Stage::founded;
  ServiceMark service = {};
};

struct FoundHost {
  ClusterId cluster;
  PeerAddress address;  ///< with the host's own peer URLs
  Greeting greeting = {};
};

/// Returns the addresses of those that belong to `cluster`.
[[nodiscard]] std::vector<PeerAddress> hosts_of(ClusterId cluster,
                                                const std::vector<FoundHost>& found);
/// Returns whether a founded cluster other than `own` has answered.
[[nodiscard]] bool has_other_cluster(ClusterId own, const std::vector<FoundHost>& found);

/// It decides, and does nothing. Owner: the engine's strand.
class JoinPolicy {
 public:
  /// Only a member serves.
  enum class Standing : std::uint8_t {
    member,
    replaced,  ///< The list has this host with another directory, until the coordinator mends that.
    twin,      ///< Its replicas are those of a second founding. That lasts until the host stops.
    stranger,  ///< It is new, and its options do not fit the cluster. That lasts as long.
    contested,  ///< It is its cluster's only host, and a foreign one calls it.
  };
  /// What the data directory holds now.
  struct Directory {
    std::uint64_t origin = 0;
    bool has_replicas = false;  ///< of the application's groups

    /// Returns whether nothing says whose its replicas are.
    [[nodiscard]] bool is_unclaimed() const { return origin == 0 && has_replicas; }
  };
  struct Verdict {
    bool takes_list = false;
    bool takes_origin = false;

    friend bool operator==(const Verdict&, const Verdict&) = default;
  };

  /// Returns the cluster that an empty directory joins, or nothing if it founds one or must ask
  /// again. Errors: cluster_mismatch.
  [[nodiscard]] static Result<std::optional<ClusterId>> choose_cluster(
      const std::vector<FoundHost>& answers, const ServiceMark& own, bool may_found);
  /// Returns whether a host may erase its replica, because the group is removed.
  [[nodiscard]] static bool may_erase(const HostList& list, GroupId group, std::uint64_t origin);
  /// Returns what the coordinator makes of the directory that has sent a report.
  [[nodiscard]] static Standing standing_of(const HostList& list, const HostReport& report);

  JoinPolicy(Member self, ServiceMark service)
      : self_(std::move(self)), service_(std::move(service)) {}

  /// A list has come that is newer than the host's.
  [[nodiscard]] Verdict on_list(const HostList& list, const Directory& own);
  /// The cluster has this host with the directory `listed`, or with none if that is 0.
  void on_listed(StoreId listed, const Directory& own);
  void set_contested(bool is_contested) { is_contested_ = is_contested; }

  [[nodiscard]] Standing standing() const {
    return is_contested_ ? Standing::contested : standing_;
  }
  /// Returns why the host serves nothing, or an empty text.
  [[nodiscard]] std::string_view refusal() const;

 private:
  [[nodiscard]] bool is_final() const {
    return standing_ == Standing::twin || standing_ == Standing::stranger;
  }

  Member self_;
  ServiceMark service_;
  Standing standing_ = Standing::member;
  bool is_contested_ = false;
  std::string difference_;  // of a stranger
};

}  // namespace raftkit::placement
