// A report for people, and for programs.
#pragma once

#include <iosfwd>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/backup.hpp"

#include "inspect/inspection.hpp"
#include "placement/cluster_backup.hpp"

namespace raftkit::inspect {

void print_text(std::ostream& out, const Report& report);

/// One object in one line. Numbers of terms, indexes, bytes and offsets are JSON numbers; IDs are
/// strings in hexadecimal, as etcd's tools print them. Names do not change; new ones may come.
void print_json(std::ostream& out, const Report& report);

/// The same for the backup at `file`, which has been verified.
void print_text(std::ostream& out, const std::string& file, const BackupInfo& backup);
void print_json(std::ostream& out, const std::string& file, const BackupInfo& backup);
/// The same for the backup of a cluster with that many groups.
void print_json(std::ostream& out,
                const placement::Manifest& backup,
                const std::vector<std::string>& damages);

[[nodiscard]] std::string text_of(const base::BackupStamp& stamp);

/// As both spell it; "unknown" for what a newer release may have written.
[[nodiscard]] std::string_view name_of(RecordReport::Kind kind);
[[nodiscard]] std::string_view name_of(EntryType type);
[[nodiscard]] std::string_view name_of(MemberOperation operation);

/// Returns the IDs of the witnesses, in ascending order.
[[nodiscard]] std::vector<NodeId> witnesses_of(const Membership& membership);

}  // namespace raftkit::inspect
