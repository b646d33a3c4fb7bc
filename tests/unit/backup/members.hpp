// Launched members on memory disks, whose state machines have client sessions.
#pragma once

#include <iomanip>
#include <sstream>
#include <utility>

#include "raftkit/backup.hpp"
#include "raftkit/launch.hpp"
#include "raftkit/session_client.hpp"
#include "raftkit/stored_sessions.hpp"

#include "support/launched_members.hpp"

namespace raftkit::backup_test {

using Commands = std::vector<std::string>;

/// Stores its commands, its sessions and its applied index in one file.
class StoredMachine final : public StateMachine {
 public:
  StoredMachine(storage::Disk& disk, std::string path, test::Machine& commands)
      : disk_(disk), path_(std::move(path)), commands_(commands) {}

  Result<void> open() {
    if (!disk_.exists(path_)) return {};
    const auto text = storage::read_file(disk_, path_, std::size_t{1} << 20);
    if (!text) return text.error();
    return load(Index{std::stoull(*text)}, text->substr(text->find('\n') + 1));
  }

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    const auto changed = sessions_.apply(commands, results, [this](const Command& command) {
      Bytes result;
      commands_.apply({&command, 1}, command.id, {&result, 1});
      return result;
    });
    for (const auto& [key, value] : changed) {
      records_.erase(key);
      if (value) records_.emplace(key, *value);
    }
    applied_ = last.index;
    if (!save()) throw std::runtime_error("the state could not be saved");
  }
  [[nodiscard]] StateMachineKind kind() const override { return StateMachineKind::on_disk; }
  Result<Index> applied_index() override { return applied_; }
  void async_sync(std::function<void(Result<Index>)> done) override { done(applied_); }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(content()));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override {
    return make_snapshot_sink([this, meta](const std::string& text) {
      const auto loaded = load(meta.last.index, text);
      return loaded ? save() : loaded;
    });
  }

 private:
  [[nodiscard]] std::string content() const {
    std::string lines;
    for (const std::string& command : commands_.applied())
      lines += command + "\n";
    std::ostringstream out;
    out << std::quoted(lines);
    for (const auto& [key, value] : records_)
      out << std::quoted(key) << std::quoted(value);
    return out.str();
  }

  Result<void> save() {
    const std::string text = to_string(applied_) + "\n" + content();
    return storage::write_file_atomically(disk_, path_, std::as_bytes(std::span(text)));
  }

  Result<void> load(Index applied, const std::string& text) {
    std::istringstream in(text);
    std::string lines;
    in >> std::quoted(lines);
    const auto sink = commands_.restore({}).value();
    if (auto written = sink->write(std::as_bytes(std::span(lines))); !written) return written;
    if (auto committed = sink->commit(); !committed) return committed;
    records_.clear();
    for (std::string key, value; in >> std::quoted(key) >> std::quoted(value);)
      records_[key] = value;
    applied_ = applied;
    auto next = records_.begin();
    return sessions_.load(applied, [&]() -> std::optional<std::pair<std::string, std::string>> {
      if (next == records_.end()) return std::nullopt;
      return *next++;
    });
  }

  storage::Disk& disk_;
  std::string path_;
  test::Machine& commands_;
  StoredSessions sessions_{nullptr};
  std::map<std::string, std::string> records_;
  Index applied_;
};

/// Some founders, and room for one more member. All run on one thread.
class Members : public test::LaunchedMembers {
 public:
  Members(std::size_t founders, StateMachineKind kind)
      : LaunchedMembers({.members = founders + 1}), kind_(kind) {}

  /// Returns the options of member `self`, without a seed.
  LaunchOptions options(std::size_t self) {
    LaunchOptions options = options_in_memory(self);
    options.state_machine = [this, self](const StateMachineHome& home) { return make(self, home); };
    return options;
  }

  /// Waits for a leader, and returns the commands that a linearizable read on `self` sees.
  Commands read(std::size_t self) {
    test::until_done<Index>([&](auto handler) { node(self).async_read_index(handler); });
    return place(self).wrapped->applied();
  }

  /// Proposes a request that may be repeated.
  SessionAnswer propose(std::size_t self, const SessionRequest& request) {
    const auto proposed = test::until_done<ProposeResult>([&](auto handler) {
      node(self).async_propose(encode_session_request(request, 0).value(), handler);
    });
    return decode_session_answer(proposed.result).value();
  }

  /// Adds the member with the last URL.
  void add_learner() {
    MembershipChange change;
    change.steps.push_back({MemberOperation::make_learner, {NodeId{99}, "", {urls.back()}}});
    test::until_done<MembershipPtr>(
        [&](auto handler) { node(0).async_change_membership(change, handler); });
  }

  Result<BackupInfo> back_up(std::size_t self, storage::Disk& to, bool may_be_stale = false) {
    std::promise<Result<BackupInfo>> done;
    const auto task = async_backup(
        node(self), "backup", {&to, {}, may_be_stale}, [&](Result<BackupInfo> written) {
          done.set_value(std::move(written));
        });
    return test::get(done.get_future());
  }

 private:
  Result<std::unique_ptr<StateMachine>> make(std::size_t self, const StateMachineHome& home) {
    auto& commands = place(self).wrapped;
    commands = std::make_unique<test::Machine>();
    if (kind_ == StateMachineKind::in_memory)
      return SessionStateMachine::create(*commands, nullptr);
    if (auto made = home.disk->create_directories(home.directory); !made) return made.error();
    auto stored = std::make_unique<StoredMachine>(*home.disk, home.directory + "/all", *commands);
    if (auto opened = stored->open(); !opened) return opened.error();
    return stored;
  }

  StateMachineKind kind_;
};

}  // namespace raftkit::backup_test
