// The records: under eight zeros the version and the cluster's time; under a session's number what
// it is, and under both numbers the answer to one of its commands. Numbers lie with their highest
// byte first, so that each session stands before its answers.
#include "raftkit/stored_sessions.hpp"

#include <set>
#include <string_view>

#include "sessions/encoding.hpp"
#include "sessions/session_fields.hpp"
#include "sessions/table.hpp"

namespace raftkit {

namespace {

using sessions::damaged;
using sessions::SessionFields;
using sessions::SessionTable;

constexpr std::uint64_t kRecordVersion = 1;
constexpr std::size_t kNumberBytes = 8;

std::string bytes_of(std::uint64_t number) {
  std::string bytes(kNumberBytes, '\0');
  for (auto at = bytes.rbegin(); at != bytes.rend(); ++at, number >>= 8U)
    *at = static_cast<char>(number & 0xFFU);
  return bytes;
}

std::uint64_t number_in(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes)
    number = number << 8U | static_cast<unsigned char>(byte);
  return number;
}

std::string head_key(SessionId session) {
  return bytes_of(session.value);
}
std::string answer_key(SessionId session, std::uint64_t sequence) {
  return head_key(session) + bytes_of(sequence);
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
    const SessionId session{number_in(key.substr(0, kNumberBytes))};
    if (key.size() == kNumberBytes) {
      if (auto ended = end_session(); !ended) return ended;
      auto begun = read_session(value);
      if (!begun) return std::move(begun).error();
      id_ = session;
      session_ = *std::move(begun);
      return {};
    }
    if (key.size() != 2 * kNumberBytes || session != id_ || !session_)
      return damaged("a record belongs to no session");
    session_->kept.push_back({number_in(key.substr(kNumberBytes)), Bytes::copy_of(value)});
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

}  // namespace

class StoredSessions::Impl {
 public:
  explicit Impl(std::shared_ptr<ClusterClock> clock) : clock_(std::move(clock)) {
    table_.set_observer(&changes_);
  }

  void replace(SessionTable table) {
    table_ = std::move(table);
    changes_.clear();  // of a batch that has ended with StateDamaged

    table_.set_observer(&changes_);
    tell_clock();
  }

  SessionRecords apply(std::span<const Command> commands,
                       std::span<Bytes> results,
                       const std::function<Bytes(const Command&)>& carry_out) {
    for (std::size_t i = 0; i < commands.size(); ++i)
      results[i] = answer(commands[i], carry_out);
    tell_clock();
    return commands.empty() ? SessionRecords{} : changes_.take(table_);
  }

 private:
  /// What one batch changes.
  class Changes final : public SessionTable::Observer {
   public:
    void on_use(SessionId session) override { used_.insert(session); }
    void on_keep(SessionId session, const SessionTable::Kept& kept) override {
      records_[answer_key(session, kept.sequence)] = std::string(kept.answer.view());
    }
    void on_forget(SessionId session, std::uint64_t sequence) override {
      records_[answer_key(session, sequence)] = std::nullopt;
    }
    void on_end(SessionId session) override {
      used_.erase(session);
      records_[head_key(session)] = std::nullopt;
    }

    void clear() {
      used_.clear();
      records_.clear();
      stored_time_.reset();
    }

    [[nodiscard]] SessionRecords take(const SessionTable& table) {
      for (const SessionId session : used_) {
        base::ProtoWriter writer;
        SessionFields::of(table.sessions().at(session)).write(writer);
        records_[head_key(session)] = writer.bytes();
      }
      if (std::exchange(stored_time_, table.cluster_time()) != table.cluster_time()) {
        base::ProtoWriter writer;
        writer.varint(1, kRecordVersion);
        writer.varint(2, table.cluster_time());
        records_[head_key({})] = writer.bytes();
      }
      used_.clear();
      return std::exchange(records_, {});
    }

   private:
    std::set<SessionId> used_;
    SessionRecords records_;
    std::optional<std::uint64_t> stored_time_;
  };

  using CarryOut = std::function<Bytes(const Command&)>;

  Bytes answer(const Command& entry, const CarryOut& carry_out) {
    const auto stamped = sessions::decode_committed_request(entry.payload);
    if (!stamped) return sessions::encode_answer({SessionStatus::malformed, {}, {}});
    table_.advance(stamped->cluster_time);
    return std::visit([&](const auto& request) { return take(request, entry, carry_out); },
                      stamped->request);
  }

  Bytes take(const PlainCommand& plain, const Command& entry, const CarryOut& carry_out) {
    const Bytes response = carry_out({entry.id, plain.command, table_.cluster_time(), entry.level});
    return sessions::encode_answer({SessionStatus::applied, entry.id.index, response});
  }
  Bytes take(const OpenSession& open, const Command& entry, const CarryOut& /*carry_out*/) {
    return table_.open(entry.id.index, open.options);
  }
  Bytes take(const SessionCommand& command, const Command& entry, const CarryOut& carry_out) {
    if (auto known = table_.admit(entry.id.index, command)) return *std::move(known);
    const Bytes response =
        carry_out({entry.id, command.command, table_.cluster_time(), entry.level});
    Bytes answer = sessions::encode_answer({SessionStatus::applied, entry.id.index, response});
    table_.keep(command.session, {command.sequence, answer, response.size()});
    return answer;
  }
  Bytes take(const KeepSessionAlive& alive, const Command& entry, const CarryOut& /*carry_out*/) {
    return table_.keep_alive(entry.id.index, alive);
  }
  Bytes take(const CloseSession& close, const Command& /*entry*/, const CarryOut& /*carry_out*/) {
    return table_.close(close.session);
  }

  void tell_clock() const {
    if (clock_ != nullptr) clock_->observe(table_.cluster_time());
  }

  std::shared_ptr<ClusterClock> clock_;
  Changes changes_;
  SessionTable table_;
};

StoredSessions::StoredSessions(std::shared_ptr<ClusterClock> clock)
    : impl_(std::make_unique<Impl>(std::move(clock))) {}

StoredSessions::StoredSessions(StoredSessions&&) noexcept = default;
StoredSessions& StoredSessions::operator=(StoredSessions&&) noexcept = default;
StoredSessions::~StoredSessions() = default;

Result<void> StoredSessions::load(Index applied, const Next& next) {
  auto record = next();
  if (!record) {
    impl_->replace({});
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
  impl_->replace(*std::move(table));
  return {};
}

SessionRecords StoredSessions::apply(std::span<const Command> commands,
                                     std::span<Bytes> results,
                                     const std::function<Bytes(const Command&)>& carry_out) {
  return impl_->apply(commands, results, carry_out);
}

}  // namespace raftkit
