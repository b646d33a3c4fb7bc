// The running member or host that is shown and operated.
#pragma once

#include <functional>
#include <stop_token>

#include "raftkit/launch_options.hpp"

#include "control/cluster_view.hpp"
#include "control/readiness.hpp"
#include "control/vitals.hpp"

namespace raftkit::control {

/// What it points to outlives the Control. Immutable.
struct Target {
  runtime::Engine* engine = nullptr;
  Member self;
  std::string data_directory;
  ControlOptions options;
  std::shared_ptr<RecentEvents> events;
  std::shared_ptr<Vitals> vitals;
  runtime::GroupManager* host = nullptr;    ///< null for a single member
  placement::Placement* cluster = nullptr;  ///< null without PlacementOptions
  /// Makes the next start of a single member force a new cluster, if its log still ends there.
  std::function<Result<void>(Index last)> plan_recovery = {};
  std::function<bool()> has_failed = {};      ///< Any thread may call it.
  std::shared_ptr<Readiness> readiness = {};  ///< Control::start() sets it.
  /// Runs once on the thread of Control, when the start has served. It may be empty, and may block.
  std::function<void()> on_ready = {};

  /// Wakes no group. Only the engine's strand may call it.
  [[nodiscard]] HostReport make_report() const;

  // These block, and fail if the strand does not answer.
  [[nodiscard]] Result<HostReport> fetch_report(const std::stop_token& stop) const;
  [[nodiscard]] Result<ClusterView> survey(const std::stop_token& stop) const;
  /// Asks the planner what it would do if these hosts were retired. It needs `cluster`.
  [[nodiscard]] std::optional<placement::Overview> forecast(const std::vector<NodeId>& retired,
                                                            const std::stop_token& stop) const;

 private:
  [[nodiscard]] Result<ClusterView> look(const std::stop_token& stop,
                                         const ClusterView* earlier) const;
};

}  // namespace raftkit::control
