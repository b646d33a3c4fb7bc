// The tables and the summary of a cluster. Scripts and the status page depend on the columns'
// names.
#pragma once

#include <map>
#include <string>
#include <variant>

#include "control/cluster_view.hpp"
#include "control/table.hpp"

namespace raftkit::control {

[[nodiscard]] Table groups_table(const ClusterView& view);
[[nodiscard]] Table members_table(const ClusterView& view, GroupId id);
[[nodiscard]] Table events_table(const ClusterView& view);
[[nodiscard]] std::string status_text(const ClusterView& view);
[[nodiscard]] std::string status_json(const ClusterView& view);
/// Returns a line with an array, which has an object for each row.
[[nodiscard]] std::string table_json(const Table& table);
using JsonFields = std::map<std::string, std::variant<bool, std::string>>;
/// Returns a line with an object, which has "message" and then `fields`.
[[nodiscard]] std::string message_json(const std::string& message, const JsonFields& fields);
/// Returns the gauge in Prometheus' text format, with a series for each code.
[[nodiscard]] std::string problems_gauge(const std::vector<Problem>& problems);
/// Returns nothing if no host has taken a backup.
[[nodiscard]] std::string backup_gauge(const ClusterView& view);

}  // namespace raftkit::control
