#include "control/show.hpp"

#include <algorithm>
#include <array>
#include <ctime>

#include "raftkit/detail/text.hpp"
#include "raftkit/host_types.hpp"

#include "transport/http/json.hpp"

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

using Number = std::optional<std::uint64_t>;

/// A replica that does not run, or has not reported, has no figures.
Number if_known(const ReplicaReport& replica, std::uint64_t number) {
  return replica.members.empty() || replica.id == NodeId{0} ? Number() : number;
}

Number entries_in(const ReplicaReport& replica) {
  return if_known(replica, replica.last.index.value + 1 - replica.first.value);
}

/// The leader also knows how far a follower has come that has not reported.
Number lag_of(const GroupView& group, const MemberReport& member) {
  const ReplicaReport* own = group.report_of(member);
  const bool runs = own != nullptr && !own->members.empty();
  if (!runs && member.match == Index{0}) return {};
  const Index commit = group.newest.commit;
  return commit.value - std::min(commit, runs ? own->applied : member.match).value;
}

/// Appends what the tables of hosts and of members have in common.
void add_row(Table& table, std::vector<Cell> row, const HostView& host) {
  const Number free = host.details.free_bytes;
  row.insert(row.end(),
             {host.details.version,
              free ? *free >> 20U : Number(),
              host.details.held_level,
              host.member.peer_urls});
  table.rows.push_back(std::move(row));
}

Table with_details(std::vector<std::string> columns) {
  columns.insert(columns.end(), {"version", "free_mib", "held_level", "peer_urls"});
  return {std::move(columns)};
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
  Table table = with_details({"name", "id", "zone", "state", "replicas", "leaders", "log_bytes"});
  for (const auto& [id, host] : view.hosts) {
    const Number log_bytes = host.state == HostView::State::up ? host.log_bytes : Number();
    add_row(table,
            {view.name_of(id),
             to_string(id),
             host.zone,
             state_of(host),
             host.replicas,
             host.leaders,
             log_bytes},
            host);
  }
  std::ranges::sort(table.rows);
  return table;
}

Table moves_table(const ClusterView& view) {
  Table table{{"group", "from", "to", "seconds", "entries_left", "bytes_left", "last_error"}};
  if (!view.placement) return table;
  for (const ClusterStatus::Move& move : view.placement->moves) {
    table.rows.push_back({word_for(move.group),
                          view.name_of(move.from),
                          view.name_of(move.to),
                          static_cast<std::uint64_t>(move.age / std::chrono::seconds(1)),
                          move.entries_left,
                          move.bytes_left,
                          move.last_error ? move.last_error.message() : ""});
  }
  return table;
}

Table problems_table(const ClusterView& view) {
  Table table{
      {"code", "severity", "seconds", "host", "groups", "text", "remedy", "command", "run_on"}};
  for (const Problem& each : view.problems) {
    std::vector<std::string> groups;
    std::ranges::transform(each.groups, std::back_inserter(groups), word_for);
    table.rows.push_back({std::string(kind_of(each.code).name),
                          name_of(each.severity()),
                          each.seconds,
                          view.name_of(each.host),
                          groups,
                          each.text,
                          each.remedy.advice,
                          each.remedy.command,
                          view.name_of(each.remedy.run_on)});
  }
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
  const std::uint32_t level = view.placement ? view.placement->level : 0;
  const std::string at_level = level == 0 ? "" : format_text(" The level is {}.", level);
  if (view.problems.empty()) return "All is well with " + size + "." + at_level;
  const auto down = std::ranges::count_if(view.groups, [&view](const auto& each) {
    return each.first != kHostListGroup &&
           (each.second.leader == NodeId{0} || !view.has_quorum(each.second));
  });
  const std::string harm =
      view.has_hosts ? format_text(" Groups that serve no call: {}.", down) : " It serves no call.";
  return "The cluster of " + size + " has " + counted(view.problems.size(), "problem") + "." +
         (down == 0 ? "" : harm) + at_level;
}

transport::JsonOutput json_of(const Cell& cell) {
  if (const auto* text = std::get_if<std::string>(&cell)) return *text;
  const auto* number = std::get_if<Number>(&cell);
  if (number == nullptr) return std::get<std::vector<std::string>>(cell);
  return *number ? transport::JsonOutput(**number) : transport::JsonOutput();
}

transport::JsonOutput json_of(const Table& table) {
  auto rows = transport::JsonOutput::array();
  for (const auto& row : table.rows) {
    auto& object = rows.emplace_back();
    for (std::size_t column = 0; column < table.columns.size(); ++column)
      object[table.columns[column]] = json_of(row.at(column));
  }
  return rows;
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
  std::map<GroupId, std::string> worst;
  for (const Problem& each : view.problems) {
    const std::string place = each.host == NodeId{0} ? "" : view.name_of(each.host) + ": ";
    for (const GroupId id : each.groups)
      worst.try_emplace(id, place + std::string(kind_of(each.code).name));
  }
  for (const auto& [id, group] : view.groups) {
    const ReplicaReport& newest = group.newest;
    std::vector<std::string> voters;
    std::vector<std::string> learners;
    Number lag;
    for (const MemberReport& member : newest.members) {
      (member.is_voter ? voters : learners).push_back(view.name_of(member.host));
      lag = std::max(lag, lag_of(group, member));
    }
    std::ranges::sort(voters);
    const std::uint64_t level = id == kHostListGroup ? 0 : newest.level;
    table.rows.push_back({word_for(id),
                          view.name_of(group.leader),
                          voters,
                          learners,
                          if_known(newest, newest.term.value),
                          if_known(newest, newest.commit.value),
                          lag,
                          entries_in(newest),
                          if_known(newest, level),
                          worst[id]});
  }
  return table;
}

Table members_table(const ClusterView& view, GroupId id) {
  Table table = with_details({"name", "id", "role", "state", "term", "last", "lag", "log_entries"});
  if (!view.groups.contains(id)) return table;
  const GroupView& group = view.groups.at(id);
  for (const MemberReport& member : group.newest.members) {
    const HostView& host = view.hosts.at(member.host);
    const ReplicaReport* reported = group.report_of(member);
    const ReplicaReport own = reported != nullptr ? *reported : ReplicaReport();
    const Number last = member.match == Index{0} ? Number() : member.match.value;
    add_row(table,
            {view.name_of(member.host),
             member.id == NodeId{0} ? "" : to_string(member.id),
             role_of(group, member),
             state_of(host),
             if_known(own, own.term.value),
             own.members.empty() ? last : own.last.index.value,
             lag_of(group, member),
             entries_in(own)},
            host);
  }
  std::ranges::sort(table.rows);
  return table;
}

Table events_table(const ClusterView& view) {
  constexpr std::array levels = {"debug", "info", "warn", "error"};
  Table table{{"time", "host", "level", "event", "text"}};
  std::vector<std::pair<const LoggedEvent*, NodeId>> all;
  for (const auto& [id, host] : view.hosts) {
    for (const LoggedEvent& each : host.events)
      all.emplace_back(&each, id);
  }
  std::ranges::stable_sort(all, {}, [](const auto& each) { return each.first->unix_milliseconds; });
  std::map<bool, std::size_t> counts;
  for (auto each = all.rbegin(); each != all.rend(); ++each) {
    const LoggedEvent& event = *each->first;
    if (++counts[event.is_notable()] > RecentEvents::kCount) continue;
    std::string text = event.text;
    for (const auto& [id, host] : view.hosts) {
      const std::string digits = "=" + to_string(id);
      if (const auto at = text.find(digits); at != std::string::npos && digits.size() > 8)
        text.replace(at, digits.size(), "=" + view.name_of(id));
    }
    table.rows.push_back({time_of(event),
                          view.name_of(each->second),
                          levels.at(static_cast<std::size_t>(event.level) % levels.size()),
                          event.name,
                          text});
  }
  std::ranges::reverse(table.rows);
  return table;
}

std::string status_text(const ClusterView& view) {
  std::string text = summary_of(view) + "\n";
  for (const Problem& each : view.problems) {
    text += "  ! " + text_of(each.text) + " [" + name_of(each.severity()) + " " +
            std::string(kind_of(each.code).name) +
            (each.seconds ? ", for " + describe_seconds(*each.seconds) : "") + "]\n    " +
            text_of(each.remedy.advice) + "\n";
  }
  text += "\n" + (view.has_hosts ? hosts_table(view) : members_table(view, {})).text();
  const Table moves = moves_table(view);
  return moves.rows.empty() ? text : text + "\nThese replicas are moving:\n" + moves.text();
}

std::string problems_gauge(const std::vector<Problem>& problems) {
  std::string text =
      "# HELP raftkit_problems The problems that raftkit-ctl status lists.\n# TYPE "
      "raftkit_problems gauge\n";
  for (const Kind& kind : all_kinds()) {
    const auto count = std::ranges::count(
        problems, &kind, [](const Problem& each) { return &kind_of(each.code); });
    text += "raftkit_problems{code=\"" + std::string(kind.name) + "\",severity=\"" +
            name_of(kind.severity) + "\"} " + std::to_string(count) + "\n";
  }
  return text;
}

std::string backup_gauge(const ClusterView& view) {
  const Number age = view.backup_seconds();
  if (!age) return {};
  return "# HELP raftkit_last_backup_age_seconds The time since any host last saved all data.\n"
         "# TYPE raftkit_last_backup_age_seconds gauge\nraftkit_last_backup_age_seconds " +
         std::to_string(*age) + "\n";
}

std::string status_json(const ClusterView& view) {
  std::vector<std::string> sentences;
  std::ranges::transform(view.problems, std::back_inserter(sentences), &Problem::sentences);
  const transport::JsonOutput status = {
      {"ok", view.problems.empty()},
      {"summary", summary_of(view)},
      {"self", view.name_of(view.self)},
      {"program", view.title},
      {"cluster_id", to_string(view.cluster)},
      {"backup_seconds", json_of(Cell(view.backup_seconds()))},
      {"problems", sentences},
      {"details", json_of(problems_table(view))},
      {"hosts", json_of(view.has_hosts ? hosts_table(view) : Table())},
      {"members", json_of(view.has_hosts ? Table() : members_table(view, {}))},
      {"groups", json_of(groups_table(view))},
      {"moves", json_of(moves_table(view))},
      {"events", json_of(events_table(view))}};
  return transport::json_text(status) + "\n";
}

std::string table_json(const Table& table) {
  return transport::json_text(json_of(table)) + "\n";
}

std::string message_json(const std::string& message, const JsonFields& fields) {
  transport::JsonOutput json = {{"message", message}};
  for (const auto& field : fields)
    std::visit([&](const auto& value) { json[field.first] = value; }, field.second);
  return transport::json_text(json) + "\n";
}

}  // namespace raftkit::control
