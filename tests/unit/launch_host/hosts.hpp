// Launched hosts in one process, with temporary data directories and TCP on loopback.
#pragma once

#include <atomic>
#include <filesystem>

#include "raftkit/file_snapshot.hpp"
#include "raftkit/launch_host.hpp"

#include "support/reserved_urls.hpp"
#include "support/temporary_directory.hpp"
#include "unit/backup/members.hpp"

namespace raftkit::launch_host_test {

using backup_test::Commands;
using test::Machine;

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

/// Calls `start` with a handler, and returns what the handler was given.
template <class... Values, class Start>
std::tuple<Values...> wait_for(const Start& start) {
  const auto promise = std::make_shared<std::promise<std::tuple<Values...>>>();
  start([promise](Values... values) { promise->set_value({std::move(values)...}); });
  return test::get(promise->get_future());
}

/// Repeats an operation until it succeeds.
template <class Value, class Start>
Value until_done(const Start& start) {
  const auto end = std::chrono::steady_clock::now() + test::kPatience;
  while (true) {
    auto [code, value] = wait_for<error_code, Value>(start);
    if (!code) return std::move(value);
    if (std::chrono::steady_clock::now() > end) FAIL(code.message());
  }
}

template <class Value>
void require_done(const Result<Value>& result) {
  if (!result) FAIL(result.error().message());
}

template <class Value>
void check_refused(const Result<Value>& result, Errc code, const std::string& words) {
  REQUIRE_FALSE(result);
  CHECK_THAT(result.error().message(), Catch::Contains(words));
  CHECK(result.error() == code);
}

/// Some founders, and room for one more host. Each can also run as a single member.
class Hosts {
 public:
  explicit Hosts(std::size_t founders) : reserved(founders + 1), places_(founders + 1) {}
  Hosts(const Hosts&) = delete;
  Hosts(Hosts&&) = delete;
  Hosts& operator=(const Hosts&) = delete;
  Hosts& operator=(Hosts&&) = delete;
  ~Hosts() {
    context_.stop();
    thread_.join();
  }

  [[nodiscard]] std::string directory(std::size_t self) const {
    return root / ("h" + std::to_string(self));
  }

  [[nodiscard]] HostLaunchOptions options(std::size_t self) const {
    HostLaunchOptions options;
    options.segment_bytes = 256 << 10;
    config::MemberOptions& member = options.member;
    member.name = "h" + std::to_string(self);
    member.data_dir = directory(self);
    member.unsafe_no_fsync = true;
    member.listen_peer_urls = config::parse_url_list(urls[self]).value();
    member.initial_advertise_peer_urls = member.listen_peer_urls;
    member.initial_cluster.clear();
    for (std::size_t i = 0; i + 1 < urls.size(); ++i)
      member.initial_cluster += "h" + std::to_string(i) + "=" + urls[i] + ",";
    member.heartbeat_interval = config::Milliseconds(20);
    member.election_timeout = config::Milliseconds(300);
    return options;
  }

  Result<void> try_start(std::size_t self, HostLaunchOptions given) {
    auto instance = launch_host(context_.get_executor(), std::move(given));
    if (!instance) return instance.error();
    places_[self].host = *std::move(instance);
    return {};
  }
  void start(std::size_t self) { require_done(try_start(self, options(self))); }

  Result<void> try_start_single(std::size_t self, const config::MemberOptions& member) {
    LaunchOptions given;
    given.member = member;
    given.state_machine = [this](const StateMachineHome& home) {
      return Result<std::unique_ptr<StateMachine>>(make_machine(kind, home));
    };
    auto instance = launch(context_.get_executor(), std::move(given));
    if (!instance) return instance.error();
    places_[self].single = *std::move(instance);
    return {};
  }
  void start_single(std::size_t self) {
    require_done(try_start_single(self, options(self).member));
  }

  void stop(std::size_t self) {
    Place& place = places_[self];
    if (place.single) wait_for<error_code>([&](auto done) { node(self, 0).async_stop(done); });
    if (place.host) wait_for<error_code>([&](auto done) { place.host->host().async_stop(done); });
    place.groups.clear();
    place.host.reset();
    place.single.reset();
  }

  /// Returns the options for a new group on all founders.
  GroupOptions founding(std::size_t self) {
    GroupOptions options = instance(self).group_options();
    options.node.bootstrap = founding_membership(instance(self).founding_hosts());
    return options;
  }

  Result<void> try_start_group(std::size_t self, std::uint64_t group, const GroupOptions& given) {
    Replica replica{make_machine(kind, instance(self).home(GroupId{group})), nullptr};
    auto [started] = wait_for<Result<std::unique_ptr<Node>>>([&](auto done) {
      instance(self).host().async_start_group(GroupId{group}, given, *replica.machine, done);
    });
    if (!started) return started.error();
    replica.node = *std::move(started);
    places_[self].groups.emplace(group, std::move(replica));
    return {};
  }
  void found(std::size_t self, std::uint64_t group) {
    require_done(try_start_group(self, group, founding(self)));
  }
  void resume(std::size_t self, std::uint64_t group) {
    require_done(try_start_group(self, group, instance(self).group_options()));
  }

  void stop_group(std::size_t self, std::uint64_t group) {
    wait_for<error_code>([&](auto done) { node(self, group).async_stop(done); });
    places_[self].groups.erase(group);
  }
  void erase(std::size_t self, std::uint64_t group) {
    stop_group(self, group);
    require_done(std::get<0>(wait_for<Result<void>>(
        [&](auto done) { instance(self).host().async_erase_group(GroupId{group}, done); })));
  }

  /// Returns the commands that a linearizable read sees. A retry may have repeated a command, so
  /// adjacent equal commands count once.
  Commands read(std::size_t self, std::uint64_t group) {
    until_done<Index>([&](auto done) { node(self, group).async_read_index(done); });
    Place& place = places_[self];
    Commands commands = place.single
                            ? dynamic_cast<Machine&>(place.single->state_machine()).applied()
                            : place.groups.at(group).machine->applied();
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

  HostInstance& instance(std::size_t self) { return *places_[self].host; }
  Machine& machine(std::size_t self, std::uint64_t group) {
    return *places_[self].groups.at(group).machine;
  }
  Node& node(std::size_t self, std::uint64_t group) {
    Place& place = places_[self];
    return place.single ? place.single->node() : *place.groups.at(group).node;
  }

  const test::TemporaryDirectory root;
  const test::ReservedUrls reserved;
  const std::vector<std::string> urls = reserved.urls();
  StateMachineKind kind = StateMachineKind::in_memory;  ///< of the replicas that start from now on

 private:
  struct Replica {
    std::unique_ptr<Machine> machine;
    std::unique_ptr<Node> node;
  };
  struct Place {
    std::unique_ptr<Instance> single;
    std::unique_ptr<HostInstance> host;
    std::map<std::uint64_t, Replica> groups;
  };

  boost::asio::io_context context_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> guard_{
      context_.get_executor()};
  std::vector<Place> places_;
  std::thread thread_{[this] { context_.run(); }};
};

}  // namespace raftkit::launch_host_test
