#include <algorithm>
#include <array>
#include <ctime>
#include <iomanip>
#include <ostream>
#include <sstream>

#include "raftkit/detail/text.hpp"

#include "base/origin.hpp"
#include "base/verdict.hpp"
#include "inspect/print.hpp"

namespace raftkit::inspect {

namespace {

/// "64.0 MiB"
std::string in_units(std::uint64_t bytes) {
  constexpr std::array kUnits = {"KiB", "MiB", "GiB", "TiB"};
  if (bytes < 1024) return std::to_string(bytes) + " B";
  double value = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; value >= 1024 && unit + 1 < kUnits.size(); ++unit)
    value /= 1024;
  return format_text("{:.1f} {}", value, kUnits.at(unit));
}

std::string count(std::uint64_t number, const std::string& thing) {
  return std::to_string(number) + " " + thing + (number == 1 ? "" : "s");
}

std::string to_text(const Range& range) {
  if (range.is_empty()) return "none";
  if (range.first == range.last) return to_string(range.first);
  return to_string(range.first) + " to " + to_string(range.last);
}

std::string to_text(const HardState& state) {
  const std::string term = "term " + to_string(state.term);
  const std::string commit = ", commit " + to_string(state.commit);
  if (const auto verdict = base::Verdict::in_vote(state.voted_for))
    return term + commit + ", VERDICT: " + verdict->describe() +
           "; the member waits until the others accept it, or for --withdraw-verdict";
  if (state.voted_for == base::kUnknownVote) return term + ", vote unknown" + commit;
  return term + ", voted for " + (state.voted_for ? to_string(*state.voted_for) : "nobody") +
         commit;
}

std::string to_text(const EntryId& id) {
  return "index " + to_string(id.index) + " of term " + to_string(id.term);
}

std::string to_text(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes)
    text += (text.empty() ? "" : " ") + to_string(node);
  return text.empty() ? "none" : text;
}

std::string to_text(const Membership& membership) {
  std::string text = "voters " + to_text(membership.voters);
  if (membership.is_joint()) text += ", outgoing " + to_text(membership.voters_outgoing);
  if (!membership.learners.empty()) text += ", learners " + to_text(membership.learners);
  if (membership.has_witness()) text += ", witnesses " + to_text(witnesses_of(membership));
  return text;
}

/// What is no printable ASCII as \xNN.
std::string printable(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) {
    const auto value = static_cast<unsigned char>(c);
    if (c == '\\') {
      text += "\\\\";
    } else if (value >= 0x20 && value < 0x7f) {
      text += c;
    } else {
      text += format_text("\\x{:02x}", value);
    }
  }
  return text;
}

void print(std::ostream& out, const RecordReport& record) {
  out << format_text("      at {:10}  {:11}", record.offset, name_of(record.kind));
  if (record.group.value != 0) out << " group " << record.group.value;
  if (record.member) out << " member " << to_string(*record.member);
  if (record.hard_state) out << " " << to_text(*record.hard_state) << ";";
  if (record.snapshot) out << " snapshot " << to_text(*record.snapshot) << ";";
  if (record.truncate_from) out << " truncates from " << to_string(*record.truncate_from) << ";";
  if (record.keep_from) out << " keeps from " << to_string(*record.keep_from) << ";";
  if (!record.entries.is_empty()) out << " entries " << to_text(record.entries);
  out << '\n';
}

void print(std::ostream& out, const SegmentReport& segment) {
  out << "    " << segment.name << "  ";
  if (!segment.damage.empty()) {
    out << "DAMAGED\n";
    return;
  }
  if (segment.frames == 0) {
    out << in_units(segment.bytes) << ", not used yet";
  } else {
    out << in_units(segment.used_bytes) << " of " << in_units(segment.bytes) << " used, "
        << count(segment.frames, "frame");
  }
  for (const auto& [group, range] : segment.entries)
    out << ", entries " << to_text(range)
        << (group.value == 0 ? "" : " of group " + std::to_string(group.value));
  if (segment.is_sealed) out << ", sealed";
  if (segment.torn_bytes > 0)
    out << "; " << in_units(segment.torn_bytes)
        << " after that are a torn write, which recovery discards";
  out << '\n';
  for (const RecordReport& record : segment.records)
    print(out, record);
}

void print(std::ostream& out, const GroupReport& group) {
  const LoadedLog& log = group.log;
  out << "    group " << group.group.value << ": " << to_text(log.hard_state) << '\n'
      << "      entries " << to_text(Range{log.base.index + 1, log.last});
  for (const TermRun& run : log.terms)
    out << (run == log.terms.front() ? "; term " : ", term ") << to_string(run.term) << " from "
        << to_string(run.first);
  out << "\n      snapshot at " << to_text(log.snapshot.last);
  if (log.snapshot.membership != nullptr) out << ", " << to_text(*log.snapshot.membership);
  out << '\n';
  for (const EntryReport& entry : group.entries) {
    out << "      entry " << to_string(entry.id.index) << "  term " << to_string(entry.id.term)
        << "  " << name_of(entry.type) << "  " << in_units(entry.bytes);
    for (const MemberStep& step : entry.steps)
      out << "  " << name_of(step.operation) << ' ' << to_string(step.member.id);
    if (entry.bytes > 0)
      out << "  \"" << printable(entry.begins_with) << '"'
          << (entry.begins_with.size() < entry.bytes ? " ..." : "");
    out << '\n';
  }
}

void print(std::ostream& out, const LogReport& log) {
  out << "  log: " << (log.is_leveldb ? "LevelDB" : "write-ahead log") << " in " << log.directory
      << ", " << in_units(log.bytes) << '\n';
  for (const SegmentReport& segment : log.segments)
    print(out, segment);
  for (const GroupReport& group : log.groups)
    print(out, group);
}

void print(std::ostream& out, const SnapshotReport& snapshot) {
  out << "    " << snapshot.name << "  " << in_units(snapshot.bytes);
  if (snapshot.meta)
    out << ", " << to_text(snapshot.meta->last) << ", " << to_text(*snapshot.meta->membership);
  if (snapshot.content_bytes)
    out << "; all " << in_units(*snapshot.content_bytes) << " of content verified";
  out << (snapshot.damage.empty() ? "\n" : ", DAMAGED\n");
}

/// "0 to 255, 300", with at most kMaxGroupRanges ranges.
std::string to_text(const std::vector<ReplicaId>& replicas) {
  constexpr std::size_t kMaxGroupRanges = 20;
  std::string text;
  std::size_t ranges = 0;
  for (auto next = replicas.begin(); next != replicas.end();) {
    if (++ranges > kMaxGroupRanges) return text + ", and more, which --json lists";
    const std::uint64_t first = next->group.value;
    std::uint64_t last = first;
    for (; next != replicas.end() && next->group.value - last <= 1; ++next)
      last = next->group.value;
    text += (text.empty() ? "" : ", ") + std::to_string(first);
    if (last != first) text += " to " + std::to_string(last);
  }
  return text;
}

void print(std::ostream& out, const HostReport& host) {
  auto [stored, erased] = host.catalog;
  const auto origin = std::ranges::find(erased, base::kOriginGroup, &ReplicaId::group);
  if (origin != erased.end()) {
    out << "  origin of the cluster: " << to_string(origin->member) << '\n';
    erased.erase(origin);
  }
  out << "  groups: " << stored.size() << (stored.empty() ? "" : " (" + to_text(stored) + ")")
      << "\n  erased replicas: " << erased.size()
      << (erased.empty() ? "" : " (in groups " + to_text(erased) + ")")
      << "\n  snapshots of all groups: " << count(host.snapshots.files, "file") << ", "
      << in_units(host.snapshots.bytes) << '\n';
  if (host.state_directories > 0)
    out << "  state machines on disk: " << host.state_directories << " (not inspected)\n";
  for (const ReplicaId& replica : stored) {
    if (replica.group == host.group && replica.member != NodeId{})
      out << "  group " << replica.group.value << " is stored as member "
          << to_string(replica.member) << '\n';
  }
}

void print(std::ostream& out, const assembly::Identity& identity) {
  out << "  identity: " << (identity.is_host ? "host " : "member ") << to_string(identity.member)
      << " of cluster " << to_string(identity.cluster) << ", data directory "
      << to_hex(identity.store.value);
  if (identity.is_witness) out << ", witness";
  if (!identity.is_host && !identity.is_witness)
    out << ", state machine "
        << (identity.kind == StateMachineKind::on_disk ? "on disk" : "in memory");
  out << '\n';
}

}  // namespace

std::string_view name_of(EntryType type) {
  switch (type) {
    case EntryType::normal:
      return "normal";
    case EntryType::membership:
      return "membership";
    case EntryType::member_update:
      return "member_update";
    case EntryType::lost:
      return "lost";
    case EntryType::hollow:
      return "hollow";
  }
  return "unknown";
}

std::string_view name_of(MemberOperation operation) {
  switch (operation) {
    case MemberOperation::make_voter:
      return "make_voter";
    case MemberOperation::make_learner:
      return "make_learner";
    case MemberOperation::remove:
      return "remove";
    case MemberOperation::update:
      return "update";
    case MemberOperation::make_witness:
      return "make_witness";
  }
  return "unknown";
}

std::vector<NodeId> witnesses_of(const Membership& membership) {
  std::vector<NodeId> witnesses;
  for (const Member& member : membership.members) {
    if (member.is_witness) witnesses.push_back(member.id);
  }
  return witnesses;
}

std::string_view name_of(RecordReport::Kind kind) {
  switch (kind) {
    case RecordReport::Kind::batch:
      return "batch";
    case RecordReport::Kind::compaction:
      return "compaction";
    case RecordReport::Kind::checkpoint:
      return "checkpoint";
    case RecordReport::Kind::seal:
      return "seal";
    case RecordReport::Kind::mark:
      return "mark";
    case RecordReport::Kind::begun:
      return "begun";
    case RecordReport::Kind::erased:
      return "erased";
  }
  return "unknown";
}

void print_text(std::ostream& out, const Report& report) {
  out << report.directory << '\n';
  if (report.identity) print(out, *report.identity);
  if (report.is_member && !report.identity) out << "  identity: none\n";
  if (report.host) print(out, *report.host);
  if (report.log) print(out, *report.log);
  const bool is_summary = report.host && !report.host->group;
  if ((report.is_member && !is_summary) || !report.snapshots.empty())
    out << "  snapshots: " << report.snapshots.size() << '\n';
  for (const SnapshotReport& snapshot : report.snapshots)
    print(out, snapshot);
  if (report.state)
    out << "  state machine: " << count(report.state->files, "file") << ", "
        << in_units(report.state->bytes) << " (not inspected)\n";
  for (const LeftoverReport& leftover : report.leftovers)
    out << "  left over: " << leftover.path << ", " << in_units(leftover.bytes) << '\n';
  for (const std::string& damage : report.damages)
    out << "  DAMAGE: " << damage << '\n';
}

void print_text(std::ostream& out, const std::string& file, const BackupInfo& backup) {
  out << file << "\n  backup at " << to_text(backup.meta.last)
      << "\n  content: " << in_units(backup.content_bytes)
      << "\n  members at that time: " << to_text(*backup.meta.membership) << '\n';
  if (const auto stamp = base::BackupStamp::of(*backup.meta.membership))
    out << "  " << text_of(*stamp) << '\n';
  out << "no damage found";
}

std::string text_of(const base::BackupStamp& stamp) {
  const auto time = static_cast<std::time_t>(stamp.unix_seconds);
  std::tm parts = {};
  (void)gmtime_r(&time, &parts);
  std::ostringstream out;
  out << "taken at " << std::put_time(&parts, "%FT%TZ") << " from the cluster "
      << to_string(stamp.cluster);
  return out.str();
}

}  // namespace raftkit::inspect
