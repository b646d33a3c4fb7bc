#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "raftkit/sessions.hpp"

#include "base/session_use.hpp"
#include "sessions/encoding.hpp"
#include "sessions/table.hpp"
#include "sessions/table_snapshot.hpp"

namespace raftkit {

/// Owner: apply worker.
class SessionStateMachine::Impl {
 public:
  Impl(StateMachine& machine, ClusterClock* clock) : machine_(machine), clock_(clock) {}

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results);
  [[nodiscard]] const sessions::SessionTable& table() const { return table_; }
  void replace(sessions::SessionTable table) {
    table_ = std::move(table);
    tell_clock();
  }

 private:
  /// A command that goes to the wrapped state machine, and where its result goes.
  struct Waiting {
    const Command* entry = nullptr;
    Bytes* result = nullptr;
    std::optional<SessionId> session;
    std::uint64_t sequence = 0;
  };

  void take(const PlainCommand& plain, const Command& entry, Bytes& result);
  void take(const OpenSession& open, const Command& entry, Bytes& result);
  void take(const SessionCommand& command, const Command& entry, Bytes& result);
  void take(const KeepSessionAlive& alive, const Command& entry, Bytes& result);
  void take(const CloseSession& close, const Command& entry, Bytes& result);
  void settle(SessionId session);
  void apply_waiting(EntryId last);
  void forget_waiting();
  void tell_clock() const {
    if (clock_ != nullptr) clock_->observe(table_.cluster_time());
  }

  StateMachine& machine_;
  ClusterClock* clock_;
  sessions::SessionTable table_;
  std::uint32_t level_ = 0;  // of the entry that is being taken
  // What is gathered of the present batch.
  std::vector<Command> commands_;
  std::vector<Waiting> waiting_;
  std::set<SessionId> unsettled_;  // have a command among them
};

void SessionStateMachine::Impl::apply(std::span<const Command> commands,
                                      EntryId last,
                                      std::span<Bytes> results) {
  forget_waiting();  // The previous call may have ended with StateDamaged.
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const Command& command = commands[i];
    const auto stamped = sessions::decode_committed_request(command.payload);
    if (!stamped) {
      results[i] = base::skipped_result();
      continue;
    }
    table_.advance(stamped->cluster_time);
    level_ = command.level;
    std::visit([&](const auto& request) { take(request, command, results[i]); }, stamped->request);
  }
  apply_waiting(last);
  tell_clock();
}

void SessionStateMachine::Impl::take(const PlainCommand& plain,
                                     const Command& entry,
                                     Bytes& result) {
  commands_.push_back({entry.id, plain.command, table_.cluster_time(), level_});
  waiting_.push_back({&entry, &result, std::nullopt, 0});
}

void SessionStateMachine::Impl::take(const OpenSession& open, const Command& entry, Bytes& result) {
  result = table_.open(entry.id.index, open);
}

void SessionStateMachine::Impl::take(const SessionCommand& command,
                                     const Command& entry,
                                     Bytes& result) {
  settle(command.session);
  if (auto answer = table_.admit(entry.id.index, command)) {
    result = *std::move(answer);
    entry.has_local_result = true;  // It may repeat a result that was local.
    return;
  }
  commands_.push_back({entry.id, command.command, table_.cluster_time(), level_});
  waiting_.push_back({&entry, &result, command.session, command.sequence});
  unsettled_.insert(command.session);
}

void SessionStateMachine::Impl::take(const KeepSessionAlive& alive,
                                     const Command& entry,
                                     Bytes& result) {
  settle(alive.session);
  result = table_.keep_alive(entry.id.index, alive);
}

void SessionStateMachine::Impl::take(const CloseSession& close,
                                     const Command& /*entry*/,
                                     Bytes& result) {
  result = table_.close(close.session);
}

/// What a session is answered depends on its earlier answers and on their size. They must be there,
/// wherever a batch happens to end: on another member it ends elsewhere.
void SessionStateMachine::Impl::settle(SessionId session) {
  if (unsettled_.contains(session)) apply_waiting(commands_.back().id);
}

void SessionStateMachine::Impl::apply_waiting(EntryId last) {
  std::vector<Bytes> responses(commands_.size());
  try {
    machine_.apply(commands_, last, responses);
  } catch (const DiskFull& full) {
    throw std::runtime_error(full.what());  // The sessions have advanced, and cannot go back.
  }
  for (std::size_t i = 0; i < waiting_.size(); ++i) {
    const Waiting& waiting = waiting_[i];
    waiting.entry->has_local_result = commands_[i].has_local_result;
    *waiting.result =
        sessions::encode_answer({SessionStatus::applied, commands_[i].id.index, responses[i]});
    if (waiting.session)
      table_.keep(*waiting.session, {waiting.sequence, *waiting.result, responses[i].size()});
  }
  forget_waiting();
}

void SessionStateMachine::Impl::forget_waiting() {
  commands_.clear();
  waiting_.clear();
  unsettled_.clear();
}

namespace {

/// First the table, then what the wrapped state machine has.
class SessionSource final : public SnapshotSource {
 public:
  SessionSource(SnapshotMeta meta,
                const sessions::SessionTable& table,
                std::unique_ptr<SnapshotSource> content)
      : meta_(std::move(meta)),
        content_(std::move(content)),
        table_(table.sessions(), table.cluster_time(), meta_.last.index) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }
  [[nodiscard]] std::uint64_t state_bytes() const override { return content_->state_bytes(); }
  [[nodiscard]] Result<std::size_t> read(std::span<std::byte> buffer) override {
    if (buffer.empty()) return std::size_t{0};
    if (const std::size_t count = table_.read(buffer); count > 0) return count;
    return content_->read(buffer);
  }

 private:
  SnapshotMeta meta_;  // not the content's own: the wrapped state machine may count commands only
  std::unique_ptr<SnapshotSource> content_;
  sessions::TableWriter table_;
};

/// A seed may come from a program without sessions. Its members have yet to publish themselves.
bool is_seed(const SnapshotMeta& meta) {
  const auto is_new = [](const Member& each) { return each.store == StoreId{0}; };
  return meta.membership != nullptr && !meta.membership->members.empty() &&
         std::ranges::all_of(meta.membership->members, is_new);
}

class SessionSink final : public SnapshotSink {
 public:
  using Replace = std::function<void(sessions::SessionTable)>;

  SessionSink(const SnapshotMeta& meta, std::unique_ptr<SnapshotSink> content, Replace replace)
      : table_(meta.last.index),
        content_(std::move(content)),
        replace_(std::move(replace)),
        lacks_table_(is_seed(meta)) {}

  [[nodiscard]] Result<void> write(std::span<const std::byte> bytes) override {
    if (!bytes.empty() && !std::exchange(has_begun_, true))
      lacks_table_ = lacks_table_ && !sessions::TableReader::may_begin_with(bytes);
    if (auto taken = lacks_table_ ? Result<void>() : table_.write(bytes); !taken) return taken;
    return bytes.empty() ? Result<void>() : content_->write(bytes);
  }
  [[nodiscard]] Result<void> commit() override {
    if (!lacks_table_ && !table_.is_complete())
      return Error(Errc::corrupt_data,
                   "sessions: the snapshot ends in the middle of the session table");
    if (auto committed = content_->commit(); !committed) return committed;
    replace_(table_.take());
    return {};
  }

 private:
  sessions::TableReader table_;
  std::unique_ptr<SnapshotSink> content_;
  Replace replace_;
  bool lacks_table_;
  bool has_begun_ = false;
};

Result<void> check_kind(const StateMachine& machine) {
  if (machine.kind() == StateMachineKind::in_memory) return {};
  return Error(Errc::not_supported,
               "sessions: the state machine is on disk, and a restart would lose sessions that are "
               "kept in memory: use StoredSessions in the state machine instead");
}

}  // namespace

SessionStateMachine::SessionStateMachine(StateMachineWrapper wrapped,
                                         std::shared_ptr<ClusterClock> clock)
    : StateMachineWrapper(std::move(wrapped)),
      clock_(std::move(clock)),
      impl_(std::make_unique<Impl>(machine(), clock_.get())) {}

SessionStateMachine::~SessionStateMachine() = default;  // Impl is complete only here

Result<std::unique_ptr<SessionStateMachine>> SessionStateMachine::create(
    StateMachine& machine, std::shared_ptr<ClusterClock> clock) {
  if (auto fits = check_kind(machine); !fits) return std::move(fits).error();
  return std::unique_ptr<SessionStateMachine>(
      new SessionStateMachine(StateMachineWrapper(&machine), std::move(clock)));
}

Result<std::unique_ptr<SessionStateMachine>> SessionStateMachine::create(
    std::unique_ptr<StateMachine> machine, std::shared_ptr<ClusterClock> clock) {
  if (auto fits = check_kind(*machine); !fits) return std::move(fits).error();
  return std::unique_ptr<SessionStateMachine>(
      new SessionStateMachine(StateMachineWrapper(std::move(machine)), std::move(clock)));
}

void SessionStateMachine::apply(std::span<const Command> commands,
                                EntryId last,
                                std::span<Bytes> results) {
  impl_->apply(commands, last, results);
}

Result<std::unique_ptr<SnapshotSource>> SessionStateMachine::capture(const SnapshotMeta& meta) {
  auto content = machine().capture(meta);
  if (!content || *content == nullptr) return content;
  return std::unique_ptr<SnapshotSource>(
      std::make_unique<SessionSource>(meta, impl_->table(), *std::move(content)));
}

Result<std::unique_ptr<SnapshotSink>> SessionStateMachine::restore(const SnapshotMeta& meta) {
  auto content = machine().restore(meta);
  if (!content || *content == nullptr) return content;
  return std::unique_ptr<SnapshotSink>(std::make_unique<SessionSink>(
      meta, *std::move(content), [this](sessions::SessionTable table) {
        impl_->replace(std::move(table));
      }));
}

CommandVersions in_sessions(CommandVersions versions) {
  if (!versions.of) return versions;
  versions.of = [of = std::move(versions.of)](const Bytes& payload) -> std::uint32_t {
    const auto stamped = sessions::decode_committed_request(payload);
    if (!stamped) return 0;
    if (const auto* plain = std::get_if<PlainCommand>(&stamped->request)) return of(plain->command);
    const auto* command = std::get_if<SessionCommand>(&stamped->request);
    return command == nullptr ? 0 : of(command->command);
  };
  return versions;
}

}  // namespace raftkit
