// The records: under eight zeros the version and the cluster's time; under a session's number what
// it is, and under both numbers the answer to one of its commands. Numbers lie with their highest
// byte first, so that each session stands before its answers.
#include "sessions/stored_table.hpp"

#include <algorithm>
#include <string_view>

#include "raftkit/detail/endian.hpp"

#include "base/session_use.hpp"
#include "sessions/encoding.hpp"
#include "sessions/session_fields.hpp"

namespace raftkit::sessions {

namespace {

constexpr std::uint64_t kRecordVersion = 2;
constexpr std::size_t kNumberBytes = 8;

std::string head_key(SessionId session) {
  return big_endian(session.value);
}
std::string answer_key(SessionId session, std::uint64_t sequence) {
  return head_key(session) + big_endian(sequence);
}

Result<std::uint64_t> read_time(std::string_view record) {
  std::uint64_t version = 0;
  std::uint64_t time = 0;
  base::ProtoReader reader(record);
  while (const auto field = reader.next()) {
    if (*field == 1) version = reader.number();
    if (*field == 2) time = reader.number();
    if (*field > 2) return damaged("the first record has an unknown field");
  }
  if (reader.failed() || version == 0) return damaged("the first record has no version");
  if (version > kRecordVersion)
    return Error(
        Errc::not_supported,
        "sessions: the records have the unsupported format version " + std::to_string(version));
  return time;
}

Result<SessionTable::Session> read_session(std::string_view record) {
  SessionFields fields;
  base::ProtoReader reader(record);
  while (const auto field = reader.next()) {
    if (!fields.take(*field, reader.number())) return damaged("a session has an unknown field");
  }
  if (reader.failed()) return damaged("a session is malformed");
  return fields.session();
}

/// Puts a table together from its records, as they come.
class Loading {
 public:
  Loading(Index applied, std::uint64_t cluster_time) : applied_(applied), table_(cluster_time) {}

  Result<void> take(std::string_view key, const std::string& value) {
    if (key.size() == kNumberBytes) {
      if (auto ended = end_session(); !ended) return ended;
      auto begun = read_session(value);
      if (!begun) return std::move(begun).error();
      id_ = SessionId{load_big_endian<std::uint64_t>(key)};
      session_ = *std::move(begun);
      return {};
    }
    if (key.size() != 2 * kNumberBytes || load_big_endian<std::uint64_t>(key) != id_.value ||
        !session_)
      return damaged("a record belongs to no session");
    session_->kept.push_back(
        {load_big_endian<std::uint64_t>(key, kNumberBytes), Bytes::copy_of(value)});
    return {};
  }

  Result<SessionTable> end() {
    if (auto ended = end_session(); !ended) return std::move(ended).error();
    return std::move(table_);
  }

 private:
  Result<void> end_session() {
    if (!session_) return {};
    auto restored = table_.restore(id_, *std::move(session_), applied_);
    session_.reset();
    return restored;
  }

  Index applied_;
  SessionTable table_;
  SessionId id_;
  std::optional<SessionTable::Session> session_;
};

/// Returns the command of a request, or null if it has none.
Bytes* command_in(SessionRequest& request) {
  if (auto* plain = std::get_if<PlainCommand>(&request)) return &plain->command;
  auto* numbered = std::get_if<SessionCommand>(&request);
  return numbered == nullptr ? nullptr : &numbered->command;
}

constexpr std::string_view kNoteOfMalformed = "?";

}  // namespace

StoredTable::StoredTable(std::shared_ptr<ClusterClock> clock) : clock_(std::move(clock)) {
  table_.set_observer(this);
}

// --- records

Result<void> StoredTable::load(Index applied, const StoredSessions::Next& next) {
  auto record = next();
  if (!record) {
    replace({});
    return {};
  }
  if (record->first != head_key({})) return damaged("the first record is missing");
  const auto time = read_time(record->second);
  if (!time) return time.error();
  Loading loading(applied, *time);
  while ((record = next())) {
    if (auto taken = loading.take(record->first, record->second); !taken) return taken;
  }
  auto table = loading.end();
  if (!table) return std::move(table).error();
  replace(*std::move(table));
  return {};
}

void StoredTable::replace(SessionTable table) {
  table_ = std::move(table);
  table_.set_observer(this);
  changed_.clear();
  has_new_requests_ = false;
  stored_time_.reset();
  tell_clock();
}

/// An answer that has come and gone since the last time needs no record.
SessionRecords StoredTable::changes() const {
  SessionRecords records;
  if (has_new_requests_ && stored_time_ != table_.cluster_time()) {
    base::ProtoWriter writer;
    writer.varint(1, SessionTable::format_version(table_.sessions()));
    writer.varint(2, table_.cluster_time());
    records[head_key({})] = writer.take();
  }
  for (auto [id, answers] : changed_) {
    std::ranges::sort(answers.kept);
    for (const std::uint64_t sequence : answers.forgotten) {
      if (!std::ranges::binary_search(answers.kept, sequence))
        records[answer_key(id, sequence)] = std::nullopt;
    }
    std::optional<std::string>& head = records[head_key(id)];
    const auto found = table_.sessions().find(id);
    if (found == table_.sessions().end()) continue;
    base::ProtoWriter writer;
    SessionFields::of(found->second).write(writer);
    head = writer.take();
    const auto& all = found->second.kept;
    for (const std::uint64_t sequence : answers.kept) {
      if (sequence < found->second.first_unanswered) continue;
      const auto kept = std::ranges::lower_bound(all, sequence, {}, &SessionTable::Kept::sequence);
      records[answer_key(id, sequence)] = std::string(kept->answer.view());
    }
  }
  return records;
}

void StoredTable::on_stored() {
  changed_.clear();
  if (std::exchange(has_new_requests_, false)) stored_time_ = table_.cluster_time();
}

// --- notes

/// No session keeps the answer to a plain command.
Bytes StoredTable::note_of(Applied applied) {
  if (!applied.request) return Bytes::copy_of(kNoteOfMalformed);
  auto& [request, cluster_time] = *applied.request;
  if (std::holds_alternative<PlainCommand>(request))
    applied.answer = encode_answer({SessionStatus::applied, {}, {}});
  if (Bytes* const command = command_in(request)) *command = std::move(applied.answer);
  return encode_session_request(request, cluster_time).value();
}

Result<void> StoredTable::repeat(Index index, const Bytes& note) {
  bool is_valid = note.view() == kNoteOfMalformed || decode_session_request(note).has_value();
  const auto recall = [&is_valid](const Command& noted) {
    const auto answer = decode_session_answer(noted.payload);
    is_valid = answer && answer->status == SessionStatus::applied;
    return is_valid ? answer->response : Bytes();
  };
  if (is_valid) static_cast<void>(apply({{Term(), index}, note}, recall));
  if (is_valid) return {};
  return damaged("the note of the request at index " + to_string(index) + " is invalid");
}

// --- requests

StoredTable::Applied StoredTable::apply(const Command& entry, const CarryOut& carry_out) {
  auto stamped = decode_committed_request(entry.payload);
  has_new_requests_ = true;
  if (!stamped) return {base::skipped_result(), std::nullopt};
  table_.advance(stamped->cluster_time);
  Bytes answer = std::visit([&](const auto& request) { return take(request, entry, carry_out); },
                            stamped->request);
  return {std::move(answer), std::move(stamped)};
}

Bytes StoredTable::unwrapped(const Command& entry,
                             const Bytes& payload,
                             const CarryOut& carry_out) const {
  const Command command{entry.id, payload, table_.cluster_time(), entry.level};
  Bytes response = carry_out(command);
  entry.has_local_result = command.has_local_result;
  return response;
}

Bytes StoredTable::take(const PlainCommand& plain,
                        const Command& entry,
                        const CarryOut& carry_out) {
  const Bytes response = unwrapped(entry, plain.command, carry_out);
  return encode_answer({SessionStatus::applied, entry.id.index, response});
}

Bytes StoredTable::take(const OpenSession& open,
                        const Command& entry,
                        const CarryOut& /*carry_out*/) {
  return table_.open(entry.id.index, open);
}

Bytes StoredTable::take(const SessionCommand& command,
                        const Command& entry,
                        const CarryOut& carry_out) {
  if (auto known = table_.admit(entry.id.index, command)) {
    entry.has_local_result = true;  // It may repeat a result that was local.
    return *std::move(known);
  }
  const Bytes response = unwrapped(entry, command.command, carry_out);
  Bytes answer = encode_answer({SessionStatus::applied, entry.id.index, response});
  table_.keep(command.session, {command.sequence, answer, response.size()});
  return answer;
}

Bytes StoredTable::take(const KeepSessionAlive& alive,
                        const Command& entry,
                        const CarryOut& /*carry_out*/) {
  return table_.keep_alive(entry.id.index, alive);
}

Bytes StoredTable::take(const CloseSession& close,
                        const Command& /*entry*/,
                        const CarryOut& /*carry_out*/) {
  return table_.close(close.session);
}

void StoredTable::tell_clock() const {
  if (clock_ != nullptr) clock_->observe(table_.cluster_time());
}

}  // namespace raftkit::sessions
