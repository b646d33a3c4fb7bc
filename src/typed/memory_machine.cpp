#include "typed/memory_machine.hpp"

#include <stdexcept>

#include "raftkit/sessions.hpp"

#include "base/session_use.hpp"

namespace raftkit {

namespace typed {

namespace {

// The fields of a snapshot. Never reuse a number.
constexpr std::uint32_t kFormatField = 1;
constexpr std::uint32_t kKeyField = 2;
constexpr std::uint32_t kOwnValueField = 3;
constexpr std::uint32_t kDataValueField = 4;
constexpr std::uint32_t kStateField = 5;
constexpr std::string_view kSnapshotFormat = "raftkit typed 1";

}  // namespace

std::optional<std::string> MemoryRows::get(std::string_view key) const {
  const auto found = all.find(key);
  return found == all.end() ? std::nullopt : std::optional(found->second);
}

RowList MemoryRows::scan(const ScanRange& range) const {
  RowList rows;
  for (auto row = all.lower_bound(first_of(range));
       row != all.end() && row->first.starts_with(range.prefix) && rows.size() < range.limit;
       ++row)
    rows.emplace_back(*row);
  return rows;
}

MemoryMachine::MemoryMachine(const detail::MachineType& type,
                             GroupId group,
                             std::function<std::uint64_t()> now)
    : versions_(versions_of(type)), now_(std::move(now)), runner_(type, group, versions_) {}

std::string MemoryMachine::encoded_state() const {
  FieldLevel fields(written_level_);
  std::string bytes = runner_.type().save(runner_.state(), fields);
  runner_.require_known(fields);
  return bytes;
}

/// A handler may have set a new field while the level was lower. A replica that ran the older
/// release then, or has restored a snapshot since, lacks that value. So all drop it when the level
/// rises.
void MemoryMachine::drop_fields_above_written(std::uint32_t level) const {
  if (level <= written_level_) return;
  if (const auto loaded = runner_.type().load(runner_.state(), encoded_state()); !loaded)
    throw std::runtime_error("the codec cannot decode the state that it has encoded: " +
                             loaded.error().message());
  written_level_ = level;
}

void MemoryMachine::apply(std::span<const Command> commands,
                          EntryId /*last*/,
                          std::span<Bytes> results) {
  for (std::size_t i = 0; i < commands.size(); ++i) {
    drop_fields_above_written(commands[i].level);
    written_level_ = commands[i].level;
    results[i] = runner_.apply(commands[i], {data_, own_});
  }
}

Result<Bytes> MemoryMachine::answer_query(const Bytes& question) const {
  drop_fields_above_written(runner_.level());
  return runner_.answer(question, {data_, own_}, now_());
}

std::string MemoryMachine::save() const {
  base::ProtoWriter out;
  out.text(kFormatField, kSnapshotFormat);
  for (const auto& [rows, field] :
       {std::pair(&own_, kOwnValueField), std::pair(&data_, kDataValueField)}) {
    for (const auto& [key, value] : rows->all) {
      out.always_text(kKeyField, key);
      out.always_text(field, value);
    }
  }
  out.always_text(kStateField, encoded_state());
  return out.take();
}

Result<void> MemoryMachine::load(std::string_view saved) {
  base::ProtoReader in(saved);
  if (in.next() != kFormatField || !in.text().starts_with("raftkit typed "))
    return base::differs_in_typing(true);
  if (in.text() != kSnapshotFormat)
    return Error(Errc::not_supported,
                 "a later release of raftkit has written the snapshot; run that release");
  decltype(own_.all) own;
  decltype(data_.all) data;
  std::string_view key;
  std::optional<std::string_view> state;
  while (const auto field = in.next()) {
    if (*field == kKeyField) key = in.text();
    if (*field == kOwnValueField) own.emplace_hint(own.end(), key, in.text());
    if (*field == kDataValueField) data.emplace_hint(data.end(), key, in.text());
    if (*field == kStateField) state = in.text();
  }
  if (in.failed() || !state)
    return Error(Errc::corrupt_data, "the snapshot of the typed state is cut short");
  if (const auto loaded = runner_.type().load(runner_.state(), *state); !loaded)
    return Error(
        Errc::state_machine_failed,
        "this release cannot decode the state in the snapshot: " + loaded.error().message());
  own_.all = std::move(own);
  data_.all = std::move(data);
  runner_.forget_timers();
  written_level_ = versions_.newest;
  return {};
}

Result<std::unique_ptr<SnapshotSource>> MemoryMachine::capture(const SnapshotMeta& meta) {
  const auto saved = std::make_shared<const std::string>(save());
  return make_snapshot_source(meta, Bytes::aliasing(saved, std::as_bytes(std::span(*saved))));
}

Result<std::unique_ptr<SnapshotSink>> MemoryMachine::restore(const SnapshotMeta& /*meta*/) {
  return make_snapshot_sink([this](const std::string& saved) { return load(saved); });
}

}  // namespace typed

Result<std::unique_ptr<StateMachine>> detail::open_in_memory(const MachineType& type,
                                                             GroupId group,
                                                             const StateMachineHome& home,
                                                             const RocksDbOptions* /*options*/) {
  const auto clock = home.simulated_clock != nullptr ? home.simulated_clock : make_cluster_clock();
  return SessionStateMachine::create(
      std::make_unique<typed::MemoryMachine>(type, group, [clock] { return clock->now(); }), clock);
}

}  // namespace raftkit
