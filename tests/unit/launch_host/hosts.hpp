// Launched hosts in one process, with temporary data directories and TCP on loopback.
#pragma once

#include <atomic>
#include <filesystem>

#include "raftkit/file_snapshot.hpp"
#include "raftkit/launch_host.hpp"

#include "support/launched_members.hpp"

namespace raftkit::launch_host_test {

using test::Machine;
using test::outcome_of;
using test::require_done;
using test::until_done;
using Commands = std::vector<std::string>;

/// Keeps its applied index and its commands in one file, which is also its snapshot.
class FileMachine final : public Machine {
 public:
  explicit FileMachine(const StateMachineHome& home)
      : disk_(*home.disk),
        path_(home.directory + "/all"),
        snapshots_(storage::FileSnapshots::open(disk_, home.directory + "/staging").value()) {
    if (!(home.is_first_start ? save(path_) : load())) throw std::runtime_error(path_);
  }

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    Machine::apply(commands, last, results);
    index_ = last.index;
    if (!save(path_)) throw std::runtime_error(path_);
  }
  [[nodiscard]] StateMachineKind kind() const override { return StateMachineKind::on_disk; }
  [[nodiscard]] bool has_file_snapshots() const override { return true; }
  Result<Index> applied_index() override { return index_; }
  void async_sync(std::function<void(Result<Index>)> done) override { done(index_); }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    index_ = meta.last.index;
    return snapshots_.capture(meta, [this](const std::string& path) { return save(path); });
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return snapshots_.restore([this](const std::string& path) {
      restored_links = std::filesystem::hard_link_count(path);
      const auto renamed = disk_.rename(path, path_);
      return renamed ? load() : renamed;
    });
  }

  std::atomic<std::uintmax_t> restored_links = 0;  ///< hard links to the last restored file

 private:
  Result<void> save(const std::string& path) {
    std::string text = to_string(index_) + "\n";
    for (const std::string& command : applied())
      text.append(command).append("\n");
    return storage::write_file_atomically(disk_, path, std::as_bytes(std::span(text)));
  }

  Result<void> load() {
    const auto text = storage::read_file(disk_, path_, std::size_t{1} << 20);
    if (!text) return text.error();
    index_ = Index{std::stoull(*text)};
    const auto sink = Machine::restore({}).value();
    const auto written = sink->write(std::as_bytes(std::span(*text)).subspan(text->find('\n') + 1));
    return written ? sink->commit() : written;
  }

  storage::Disk& disk_;
  std::string path_;
  storage::FileSnapshots snapshots_;
  Index index_;
};

inline std::unique_ptr<Machine> make_machine(StateMachineKind kind, const StateMachineHome& home) {
  if (kind == StateMachineKind::on_disk) return std::make_unique<FileMachine>(home);
  return std::make_unique<Machine>();
}

template <class Value>
void check_refused(const Result<Value>& result, Errc code, const std::string& words) {
  REQUIRE_FALSE(result);
  CHECK_THAT(result.error().message(), Catch::Contains(words));
  CHECK(result.error() == code);
}

/// Some founders, and room for one more host. Each can also run as a single member.
class Hosts : public test::LaunchedMembers {
 public:
  explicit Hosts(std::size_t founders)
      : LaunchedMembers({.members = founders + 1, .prefix = "h"}) {}

  [[nodiscard]] HostLaunchOptions options(std::size_t self) const {
    return {.member = flags(self, urls.size() - 1), .segment_bytes = 256 << 10};
  }

  Result<void> try_start(std::size_t self, HostLaunchOptions given) {
    return LaunchedMembers::start(self, std::move(given));
  }
  void start(std::size_t self) { require_done(try_start(self, options(self))); }

  Result<void> try_start_single(std::size_t self, const config::MemberOptions& member) {
    LaunchOptions given;
    given.member = member;
    given.state_machine = [this](const StateMachineHome& home) {
      return Result<std::unique_ptr<StateMachine>>(make_machine(kind, home));
    };
    return LaunchedMembers::start(self, std::move(given));
  }
  void start_single(std::size_t self) {
    require_done(try_start_single(self, options(self).member));
  }

  /// Returns the options for a new group on all founders.
  GroupOptions founding(std::size_t self) {
    GroupOptions options = instance(self).group_options();
    options.node.bootstrap = founding_membership(instance(self).founding_hosts());
    return options;
  }

  Result<void> try_start_group(std::size_t self, std::uint64_t group, const GroupOptions& given) {
    const GroupId id{group};
    return start_group(self, id, given, make_machine(kind, instance(self).home(id)));
  }
  void found(std::size_t self, std::uint64_t group) {
    require_done(try_start_group(self, group, founding(self)));
  }
  void resume(std::size_t self, std::uint64_t group) {
    require_done(try_start_group(self, group, instance(self).group_options()));
  }

  void stop_group(std::size_t self, std::uint64_t group) {
    outcome_of([&](auto done) { node(self, group).async_stop(done); });
    place(self).replicas.erase(GroupId{group});
  }
  void erase(std::size_t self, std::uint64_t group) {
    stop_group(self, group);
    require_done(outcome_of<Result<void>>(
        [&](auto done) { host(self).async_erase_group(GroupId{group}, done); }));
  }

  /// Returns the commands that a linearizable read sees. A retry may have repeated a command, so
  /// adjacent equal commands count once.
  Commands read(std::size_t self, std::uint64_t group) {
    until_done<Index>([&](auto done) { node(self, group).async_read_index(done); });
    Commands commands = machine(self, group).applied();
    commands.erase(std::unique(commands.begin(), commands.end()), commands.end());
    return commands;
  }
  void propose(std::size_t self, std::uint64_t group, const std::string& command) {
    until_done<ProposeResult>(
        [&](auto done) { node(self, group).async_propose(Bytes::copy_of(command), done); });
  }
  void snapshot(std::size_t self, std::uint64_t group) {
    until_done<Index>([&](auto done) { node(self, group).async_snapshot(done); });
  }

  HostInstance& instance(std::size_t self) { return *place(self).launched_host; }
  Machine& machine(std::size_t self, std::uint64_t group) {
    return dynamic_cast<Machine&>(state_machine(self, GroupId{group}));
  }
  Node& node(std::size_t self, std::uint64_t group) {
    return LaunchedMembers::node(self, GroupId{group});
  }

  StateMachineKind kind = StateMachineKind::in_memory;  ///< of the replicas that start from now on
};

}  // namespace raftkit::launch_host_test
