#include <ostream>

#include "base/verdict.hpp"
#include "inspect/print.hpp"
#include "transport/http/json.hpp"

namespace raftkit::inspect {

namespace {

using Json = transport::JsonOutput;

void add_stamp(Json& json, const std::optional<base::BackupStamp>& stamp) {
  if (!stamp) return;
  json["unix_seconds"] = stamp->unix_seconds;
  json["cluster_id"] = to_string(stamp->cluster);
}

/// Defined after all overloads of json_of(), which it has to see.
template <class Items>
Json array_of(const Items& items);

Json json_of(NodeId node) {
  return to_string(node);
}

Json json_of(const EntryId& id) {
  return {{"term", id.term.value}, {"index", id.index.value}};
}

void add_range(Json& json, const Range& range) {
  json["first"] = range.first.value;
  json["last"] = range.last.value;
}

Json json_of(const HardState& state) {
  Json json = {{"term", state.term.value}};
  if (state.voted_for) json["voted_for"] = to_string(*state.voted_for);
  if (const auto verdict = base::Verdict::in_vote(state.voted_for))
    json["verdict"] = verdict->describe();
  json["commit"] = state.commit.value;
  return json;
}

Json json_of(const SnapshotMeta& snapshot) {
  Json json = {{"id", json_of(snapshot.last)}};
  if (snapshot.membership == nullptr) return json;
  json["voters"] = array_of(snapshot.membership->voters);
  json["voters_outgoing"] = array_of(snapshot.membership->voters_outgoing);
  json["learners"] = array_of(snapshot.membership->learners);
  if (snapshot.membership->has_witness())
    json["witnesses"] = array_of(witnesses_of(*snapshot.membership));
  return json;
}

Json json_of(const RecordReport& record) {
  Json json = {
      {"offset", record.offset}, {"kind", name_of(record.kind)}, {"group", record.group.value}};
  if (record.member) json["member"] = to_string(*record.member);
  if (record.hard_state) json["hard_state"] = json_of(*record.hard_state);
  if (record.snapshot) json["snapshot"] = json_of(*record.snapshot);
  if (record.truncate_from) json["truncate_from"] = record.truncate_from->value;
  if (record.keep_from) json["keep_from"] = record.keep_from->value;
  if (!record.entries.is_empty()) add_range(json, record.entries);
  return json;
}

Json json_of(const SegmentReport& segment) {
  Json json = {{"name", segment.name},
               {"bytes", segment.bytes},
               {"used_bytes", segment.used_bytes},
               {"torn_bytes", segment.torn_bytes},
               {"frames", segment.frames},
               {"sealed", segment.is_sealed},
               {"entries", Json::array()}};
  for (const auto& [group, range] : segment.entries)
    add_range(json["entries"].emplace_back(Json{{"group", group.value}}), range);
  if (!segment.records.empty()) json["records"] = array_of(segment.records);
  if (!segment.damage.empty()) json["damage"] = segment.damage;
  return json;
}

Json json_of(const MemberStep& step) {
  return {{"operation", name_of(step.operation)}, {"member", to_string(step.member.id)}};
}

Json json_of(const TermRun& run) {
  return {{"first", run.first.value}, {"term", run.term.value}};
}

Json json_of(const EntryReport& entry) {
  Json json = {{"index", entry.id.index.value},
               {"term", entry.id.term.value},
               {"type", name_of(entry.type)},
               {"bytes", entry.bytes}};
  if (!entry.steps.empty()) json["steps"] = array_of(entry.steps);
  return json;
}

Json json_of(const GroupReport& group) {
  Json json = {{"group", group.group.value},
               {"hard_state", json_of(group.log.hard_state)},
               {"base", json_of(group.log.base)},
               {"last", group.log.last.value},
               {"terms", array_of(group.log.terms)},
               {"snapshot", json_of(group.log.snapshot)}};
  if (!group.entries.empty()) json["entries"] = array_of(group.entries);
  return json;
}

Json json_of(const LogReport& log) {
  return {{"kind", log.is_leveldb ? "leveldb" : "wal"},
          {"directory", log.directory},
          {"bytes", log.bytes},
          {"segments", array_of(log.segments)},
          {"groups", array_of(log.groups)}};
}

Json json_of(const SnapshotReport& snapshot) {
  Json json = {{"name", snapshot.name}, {"bytes", snapshot.bytes}};
  if (snapshot.meta) json["snapshot"] = json_of(*snapshot.meta);
  if (snapshot.content_bytes) json["content_bytes"] = *snapshot.content_bytes;
  if (!snapshot.damage.empty()) json["damage"] = snapshot.damage;
  return json;
}

Json json_of(const ReplicaId& replica) {
  Json json = {{"group", replica.group.value}};
  if (replica.member != NodeId{}) json["member"] = to_string(replica.member);
  return json;
}

Json json_of(const HostReport& host) {
  return {{"groups", array_of(host.catalog.stored)},
          {"erased", array_of(host.catalog.erased)},
          {"snapshot_files", host.snapshots.files},
          {"snapshot_bytes", host.snapshots.bytes},
          {"state_directories", host.state_directories}};
}

template <class Items>
Json array_of(const Items& items) {
  Json array = Json::array();
  for (const auto& item : items)
    array.push_back(json_of(item));
  return array;
}

}  // namespace

void print_json(std::ostream& out, const Report& report) {
  Json json = {{"directory", report.directory}};
  // An object copies its values when it grows, and the log's may be large.
  json.get_ref<Json::object_t&>().reserve(8);
  if (report.identity) {
    Json& identity = json["identity"];
    identity["cluster"] = to_string(report.identity->cluster);
    identity["member"] = to_string(report.identity->member);
    identity["store"] = to_hex(report.identity->store.value);
    if (report.identity->is_witness) identity["witness"] = true;
    if (!report.host && !report.identity->is_witness)
      identity["state_machine"] =
          report.identity->kind == StateMachineKind::on_disk ? "on_disk" : "in_memory";
  }
  if (report.host) json["host"] = json_of(*report.host);
  if (report.log) json["log"] = json_of(*report.log);
  json["snapshots"] = array_of(report.snapshots);
  if (report.state)
    json["state"] = {{"files", report.state->files}, {"bytes", report.state->bytes}};
  json["leftovers"] = Json::array();
  for (const auto& each : report.leftovers)
    json["leftovers"].push_back({{"path", each.path}, {"bytes", each.bytes}});
  json["damages"] = report.damages;
  out << transport::json_text(json);
}

void print_json(std::ostream& out, const std::string& file, const BackupInfo& backup) {
  Json json = {
      {"file", file}, {"snapshot", json_of(backup.meta)}, {"content_bytes", backup.content_bytes}};
  add_stamp(json, base::BackupStamp::of(*backup.meta.membership));
  out << transport::json_text(json);
}

void print_json(std::ostream& out,
                const placement::Manifest& backup,
                const std::vector<std::string>& damages) {
  transport::JsonOutput json = {{"groups", backup.hashes.size()}, {"damages", damages}};
  add_stamp(json, backup.taken);
  out << transport::json_text(json);
}

}  // namespace raftkit::inspect
