#include "inspect/groups.hpp"

#include <algorithm>
#include <utility>

#include "inspect/files.hpp"
#include "storage/snapshots/group_directory.hpp"

namespace raftkit::inspect {

namespace {

/// Inspects the files of one host's groups. Owner: inspect_groups().
class GroupFiles {
 public:
  GroupFiles(storage::Disk& disk, std::string member, const InspectOptions& options, Report& report)
      : disk_(disk), member_(std::move(member)), options_(options), report_(report) {}

  /// `log` is null if the host's log is unreadable.
  Result<void> look_at(GroupId group, const LoadedLog* log) {
    const std::string snapshots = path_of(group, "snapshots");
    auto found = disk_.exists(snapshots) ? inspect_snapshots(disk_, snapshots, options_)
                                         : Result<SnapshotsFound>(SnapshotsFound());
    if (!found) return std::move(found).error();
    for (const SnapshotReport& snapshot : found->snapshots) {
      ++report_.host->snapshots.files;
      report_.host->snapshots.bytes += snapshot.bytes;
    }
    report_.leftovers.insert(
        report_.leftovers.end(), found->leftovers.begin(), found->leftovers.end());
    if (options_.group == group) report_.snapshots = found->snapshots;

    // A state machine on disk holds what a snapshot would.
    const std::string state = path_of(group, "state");
    if (disk_.exists(state)) return count_state(group, state);
    for (const Error& failure : found->failures) {
      if (failure != Errc::corrupt_data) return failure;
      report_.damages.push_back(failure.message());
    }
    if (log == nullptr || !found->failures.empty()) return {};
    if (const auto gap = find_missing_snapshot(*log, found->snapshots, snapshots); !gap.empty())
      report_.damages.push_back(gap + ", and there is no " + state);
    return {};
  }

  /// Handles the directories of the groups that `report.log` does not hold.
  Result<void> look_at_others(bool is_log_intact) {
    const std::string root = member_ + "/groups";
    if (!disk_.exists(root)) return {};
    const auto groups = storage::list_group_directories(disk_, root);
    if (!groups) return groups.error();
    for (const GroupId group : *groups) {
      if (is_stored(group)) continue;
      auto done = is_log_intact ? add_leftover(storage::group_directory(root, group))
                                : look_at(group, nullptr);
      if (!done) return done;
    }
    return {};
  }

 private:
  [[nodiscard]] std::string path_of(GroupId group, const char* part) const {
    // An interrupted adoption leaves the parts of group 0 where a single member has them.
    if (group == GroupId{0} && disk_.exists(member_ + "/" + part)) return member_ + "/" + part;
    return storage::group_directory(member_ + "/groups", group) + "/" + part;
  }

  [[nodiscard]] bool is_stored(GroupId group) const {
    return std::ranges::binary_search(report_.host->catalog.stored, group, {}, &ReplicaId::group);
  }

  Result<void> count_state(GroupId group, const std::string& directory) {
    ++report_.host->state_directories;
    if (options_.group != group) return {};
    const auto counted = count_files(disk_, directory);
    if (!counted) return counted.error();
    report_.state = *counted;
    return {};
  }

  Result<void> add_leftover(const std::string& directory) {
    const auto counted = count_files(disk_, directory);
    if (!counted) return counted.error();
    report_.leftovers.push_back({directory, counted->bytes});
    return {};
  }

  storage::Disk& disk_;
  const std::string member_;
  const InspectOptions& options_;
  Report& report_;
};

Error no_such_group(const Report& report, GroupId group) {
  const bool is_erased =
      report.host &&
      std::ranges::binary_search(report.host->catalog.erased, group, {}, &ReplicaId::group);
  return {Errc::not_found,
          report.directory + " holds no group " + std::to_string(group.value) +
              (is_erased ? ", because its replica was erased" : "") +
              ": run the command without --group to list the groups"};
}

}  // namespace

Result<void> inspect_groups(storage::Disk& disk,
                            const std::string& member,
                            const InspectOptions& options,
                            Report& report) {
  const bool is_log_intact = report.log && report.damages.empty();
  GroupFiles files(disk, member, options, report);
  if (report.log) {
    for (const GroupReport& group : report.log->groups) {
      if (auto done = files.look_at(group.group, &group.log); !done) return done;
    }
  }
  return files.look_at_others(is_log_intact);
}

Result<void> select_group(const InspectOptions& options, Report& report) {
  if (!report.log || (!options.group && !report.host)) return {};
  const auto is_other = [&](GroupId group) { return options.group != group; };
  LogReport& log = *report.log;
  const bool is_readable = !log.groups.empty() || report.damages.empty();
  std::erase_if(log.groups, [&](const GroupReport& group) { return is_other(group.group); });
  for (SegmentReport& segment : log.segments)
    std::erase_if(segment.entries, [&](const auto& range) { return is_other(range.first); });
  if (!options.group) return {};
  for (SegmentReport& segment : log.segments) {
    std::erase_if(segment.records, [&](const RecordReport& record) {
      return record.kind != RecordReport::Kind::seal && record.kind != RecordReport::Kind::mark &&
             is_other(record.group);
    });
  }
  if (log.groups.empty() && is_readable) return no_such_group(report, *options.group);
  return {};
}

}  // namespace raftkit::inspect
