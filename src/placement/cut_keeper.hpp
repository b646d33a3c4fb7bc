// The leaders' part in a consistent cut of all groups, which decision 58 describes.
#pragma once

#include "placement/state_streams.hpp"

namespace raftkit::placement {

struct CutRequest {
  /// On the wire: never reuse a value.
  enum class Step : std::uint8_t { hold, confirm, renew, drop };

  std::uint64_t id = 0;
  Step step = Step::hold;
  std::vector<GroupId> groups = {};  ///< to confirm; the host drops its others

  static auto fields(auto& self) { return std::tie(self.id, self.step, self.groups); }
};

/// Where the state of each group can be fetched. As a reply, it has the groups that the host holds,
/// or that it confirms.
struct ClusterCut {
  struct Part {
    NodeId host;
    std::uint64_t stream = 0;
    Term term = {};
    History history = {};

    static auto fields(auto& self) {
      return std::tie(self.host, self.stream, self.term, self.history);
    }
  };

  std::map<GroupId, Part> parts = {};

  static auto fields(auto& self) { return std::tie(self.parts); }
};

/// Owner: the engine's strand.
class CutKeeper {
 public:
  /// A host keeps a confirmed cut for so many election timeouts after its last renewal.
  static constexpr std::uint64_t kKeptTimeouts = 12;

  CutKeeper(LocalHost& local_host, LocalCalls& local, StateStreams& streams)
      : local_host_(local_host), local_(local), streams_(streams) {}

  void serve();
  /// Drops the cuts whose time is up, or all if the host is stopping.
  void tick();

 private:
  using Reply = runtime::HostRequests::Reply;
  struct Kept {
    std::map<GroupId, std::shared_ptr<driver::Cut>> cuts = {};
    std::uint64_t ends_at = 0;
    bool is_confirmed = false;
  };

  [[nodiscard]] Result<Bytes> hold(std::uint64_t id);
  void release(const Kept& kept);
  void confirm(Kept& kept, const std::vector<GroupId>& groups, Reply reply);
  void renew(Kept& kept) const;

  LocalHost& local_host_;
  LocalCalls& local_;
  StateStreams& streams_;
  std::map<std::uint64_t, Kept> kept_;
};

}  // namespace raftkit::placement
