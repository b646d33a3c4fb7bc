#include "control/show.hpp"

#include <algorithm>
#include <array>
#include <ctime>

#include "raftkit/host_types.hpp"

namespace raftkit::control {

namespace {

std::string state_of(const HostView& host) {
  constexpr std::array names = {"unknown", "up", "silent", "down"};
  return host.is_retired && host.state == HostView::State::up
             ? "retired"
             : names.at(static_cast<std::size_t>(host.state));
}

std::string role_of(const GroupView& group, const MemberReport& member) {
  if (member.host == group.leader) return "leader";
  if (member.is_witness) return "witness";
  return member.is_voter ? "follower" : "learner";
}

std::uint64_t entries_in(const ReplicaReport& replica) {
  return replica.members.empty() ? 0 : replica.last.index.value + 1 - replica.first.value;
}

std::string time_of(const LoggedEvent& event) {
  const auto seconds = static_cast<std::time_t>(event.unix_milliseconds / 1'000);
  std::tm parts = {};
  (void)gmtime_r(&seconds, &parts);
  std::array<char, 40> text = {};
  const std::size_t size = std::strftime(text.data(), text.size(), "%FT%T.", &parts);
  return std::string(text.data(), size) +
         std::to_string(1'000 + event.unix_milliseconds % 1'000).substr(1) + "Z";
}

Table hosts_table(const ClusterView& view) {
  Table table{{"name", "id", "zone", "state", "replicas", "leaders", "log_bytes", "peer_urls"}};
  for (const auto& [id, host] : view.hosts)
    table.rows.push_back({view.name_of(id),
                          to_string(id),
                          host.zone,
                          state_of(host),
                          host.replicas,
                          host.leaders,
                          host.log_bytes,
                          host.member.peer_urls});
  std::ranges::sort(table.rows);
  return table;
}

Table moves_table(const ClusterView& view) {
  Table table{{"group", "from", "to"}};
  for (const ClusterStatus::Move& move : view.moves)
    table.rows.push_back({word_for(move.group), view.name_of(move.from), view.name_of(move.to)});
  return table;
}

std::string counted(std::size_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string summary_of(const ClusterView& view) {
  const std::string size =
      view.has_hosts ? counted(view.hosts.size(), "host") + " and " +
                           counted(view.groups.size() - view.groups.count(kHostListGroup), "group")
                     : counted(members_table(view, {}).rows.size(), "member");
  return view.problems.empty()
             ? "All is well with " + size + "."
             : "The cluster of " + size + " has " + counted(view.problems.size(), "problem") + ".";
}

}  // namespace

Table groups_table(const ClusterView& view) {
  Table table{{"group",
               "leader",
               "voters",
               "learners",
               "term",
               "commit",
               "lag",
               "log_entries",
               "level",
               "problem"}};
  for (const auto& [id, group] : view.groups) {
    const ReplicaReport& newest = group.newest;
    std::vector<std::string> voters;
    std::vector<std::string> learners;
    std::uint64_t lag = 0;
    for (const MemberReport& member : newest.members) {
      (member.is_voter ? voters : learners).push_back(view.name_of(member.host));
      lag = std::max(lag, group.lag_of(member));
    }
    std::ranges::sort(voters);
    const std::uint64_t level = id == kHostListGroup ? 0 : newest.level;
    table.rows.push_back({word_for(id),
                          view.name_of(group.leader),
                          voters,
                          learners,
                          newest.term.value,
                          newest.commit.value,
                          lag,
                          entries_in(newest),
                          level,
                          group.problem});
  }
  return table;
}

Table members_table(const ClusterView& view, GroupId id) {
  Table table{{"name", "id", "role", "state", "term", "last", "lag", "log_entries", "peer_urls"}};
  if (!view.groups.contains(id)) return table;
  const GroupView& group = view.groups.at(id);
  for (const MemberReport& member : group.newest.members) {
    const HostView& host = view.hosts.at(member.host);
    const ReplicaReport* reported = group.report_of(member);
    const ReplicaReport own =
        reported != nullptr
            ? *reported
            : ReplicaReport{.id = member.id, .problem = {}, .last = {{}, member.match}};
    table.rows.push_back({view.name_of(member.host),
                          to_string(member.id),
                          role_of(group, member),
                          state_of(host),
                          own.term.value,
                          own.last.index.value,
                          group.lag_of(member),
                          entries_in(own),
                          host.member.peer_urls});
  }
  std::ranges::sort(table.rows);
  return table;
}

Table events_table(const ClusterView& view) {
  constexpr std::array levels = {"debug", "info", "warn", "error"};
  Table table{{"time", "host", "level", "event", "text"}};
  for (const auto& [id, host] : view.hosts) {
    for (const LoggedEvent& each : host.events)
      table.rows.push_back({time_of(each),
                            view.name_of(id),
                            levels.at(static_cast<std::size_t>(each.level) % levels.size()),
                            each.name,
                            each.text});
  }
  std::ranges::stable_sort(
      table.rows, {}, [](const auto& row) -> const Cell& { return row.front(); });
  if (table.rows.size() > RecentEvents::kCount)
    table.rows.erase(table.rows.begin(), table.rows.end() - RecentEvents::kCount);
  return table;
}

std::string status_text(const ClusterView& view) {
  std::string text = summary_of(view) + "\n";
  for (const std::string& problem : view.problems)
    text += "  ! " + text_of(problem) + "\n";
  for (const std::string& reason : view.waiting)
    text += "  Placement: " + text_of(reason) + ".\n";
  text += "\n" + (view.has_hosts ? hosts_table(view) : members_table(view, {})).text();
  return view.moves.empty() ? text
                            : text + "\nThese replicas are moving:\n" + moves_table(view).text();
}

std::string status_json(const ClusterView& view) {
  std::string text = view.problems.empty() ? R"({"ok":true)" : R"({"ok":false)";
  const auto add = [&text](const char* key, const std::string& value) {
    text.append(",\"").append(key).append("\":").append(value);
  };
  add("summary", json_of(summary_of(view)));
  add("self", json_of(view.name_of(view.self)));
  add("problems", json_of(view.problems));
  add("waiting", json_of(view.waiting));
  add("hosts", view.has_hosts ? hosts_table(view).json() : "[]");
  add("members", view.has_hosts ? "[]" : members_table(view, {}).json());
  add("groups", groups_table(view).json());
  add("moves", moves_table(view).json());
  add("events", events_table(view).json());
  return text + "}\n";
}

}  // namespace raftkit::control
