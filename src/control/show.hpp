// The tables and the summary of a cluster. Scripts and the status page depend on the columns'
// names.
#pragma once

#include "control/cluster_view.hpp"
#include "control/table.hpp"

namespace raftkit::control {

[[nodiscard]] Table groups_table(const ClusterView& view);
[[nodiscard]] Table members_table(const ClusterView& view, GroupId id);
[[nodiscard]] Table events_table(const ClusterView& view);
[[nodiscard]] std::string status_text(const ClusterView& view);
[[nodiscard]] std::string status_json(const ClusterView& view);
/// Returns the gauge in Prometheus' text format, with a series for each code.
[[nodiscard]] std::string problems_gauge(const std::vector<Problem>& problems);

}  // namespace raftkit::control
