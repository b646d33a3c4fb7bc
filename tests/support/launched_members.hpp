// The base of the fixtures whose members talk TCP on loopback.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/thread_pool.hpp>

#include "raftkit/launch_host.hpp"

#include "support/log_lines.hpp"
#include "support/machines.hpp"
#include "support/reserved_urls.hpp"
#include "support/temporary_directory.hpp"
#include "support/waiting.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::test {

/// Owns members, their disks and the threads that run them. Members are numbered from 0. Each is a
/// single node or a host, with or without a launcher. Owner: the test's thread.
class LaunchedMembers {
 public:
  struct Layout {
    std::size_t members = 1;
    std::size_t threads = 1;
    std::string prefix = "m";  ///< of the members' names
  };

  explicit LaunchedMembers(Layout layout)
      : reserved(layout.members),
        prefix_(std::move(layout.prefix)),
        pool_(layout.threads),
        places_(layout.members) {}
  LaunchedMembers(const LaunchedMembers&) = delete;
  LaunchedMembers(LaunchedMembers&&) = delete;
  LaunchedMembers& operator=(const LaunchedMembers&) = delete;
  LaunchedMembers& operator=(LaunchedMembers&&) = delete;
  /// No handler may run while the members are destroyed.
  ~LaunchedMembers() {
    pool_.stop();
    pool_.join();
  }

  /// Returns the flags of a member whose data lie in directory(). The first `founders` members make
  /// up the initial cluster.
  [[nodiscard]] config::MemberOptions flags(std::size_t member, std::size_t founders) const {
    config::MemberOptions options;
    options.name = name(member);
    options.data_dir = directory(member);
    options.unsafe_no_fsync = true;
    options.listen_peer_urls = config::parse_url_list(url(member)).value();
    options.initial_advertise_peer_urls = options.listen_peer_urls;
    options.initial_cluster.clear();
    for (std::size_t each = 0; each < founders; ++each)
      options.initial_cluster += name(each) + "=" + url(each) + ",";
    options.heartbeat_interval = config::Milliseconds(20);
    options.election_timeout = config::Milliseconds(300);
    return options;
  }

  /// Returns the options of a member whose data lie in /data on disk(), without a state machine.
  /// All members but the last are founders.
  [[nodiscard]] LaunchOptions options_in_memory(std::size_t member) {
    LaunchOptions options;
    options.disk = &disk(member);
    options.log_sink = place(member).log;
    options.member = flags(member, urls.size() - 1);
    options.member.data_dir = "/data";
    options.member.unsafe_no_fsync = false;
    return options;
  }

  Result<void> start(std::size_t member, LaunchOptions options) {
    return keep(launch(executor(), std::move(options)), place(member).single);
  }
  Result<void> start(std::size_t member, HostLaunchOptions options) {
    return keep(launch_host(executor(), std::move(options)), place(member).launched_host);
  }
  Result<void> start_group(std::size_t member,
                           GroupId group,
                           const GroupOptions& options,
                           std::unique_ptr<StateMachine> machine) {
    auto node = outcome_of<Result<std::unique_ptr<Node>>>(
        [&](auto done) { host(member).async_start_group(group, options, *machine, done); });
    if (!node) return node.error();
    place(member).replicas.emplace(group, Replica{std::move(machine), *std::move(node)});
    return {};
  }

  /// Stops and destroys whatever the member runs. Its data stay.
  void stop(std::size_t member) {
    Place& its = place(member);
    if (its.single) outcome_of([&](auto done) { its.single->node().async_stop(done); });
    if (its.host || its.launched_host)
      outcome_of([&](auto done) { host(member).async_stop(done); });
    its.replicas.clear();
    its.host.reset();
    its.launched_host.reset();
    its.single.reset();
  }

  /// A member that launch() has started ignores `group`.
  [[nodiscard]] Node& node(std::size_t member, GroupId group = {}) {
    const Place& its = place(member);
    return its.single ? its.single->node() : *its.replicas.at(group).node;
  }
  [[nodiscard]] StateMachine& state_machine(std::size_t member, GroupId group) {
    const Place& its = place(member);
    return its.single ? its.single->state_machine() : *its.replicas.at(group).machine;
  }
  [[nodiscard]] Host& host(std::size_t member) {
    const Place& its = place(member);
    return its.launched_host ? its.launched_host->host() : *its.host;
  }
  [[nodiscard]] std::string name(std::size_t member) const {
    return prefix_ + std::to_string(member);
  }
  [[nodiscard]] std::string directory(std::size_t member) const { return root / name(member); }
  [[nodiscard]] const std::string& url(std::size_t member) const { return urls.at(member); }
  [[nodiscard]] testing::MemoryDisk& disk(std::size_t member) { return place(member).disk; }
  [[nodiscard]] const Lines& log(std::size_t member) const { return *places_.at(member).log; }
  [[nodiscard]] boost::asio::any_io_executor executor() { return pool_.get_executor(); }

  const TemporaryDirectory root;
  const ReservedUrls reserved;
  const std::vector<std::string> urls = reserved.urls();

 protected:
  struct Replica {
    std::unique_ptr<StateMachine> machine;
    std::unique_ptr<Node> node;
  };
  /// Each field outlives those below it.
  struct Place {
    testing::MemoryDisk disk;
    std::unique_ptr<storage::Disk> unsynced_disk =
        storage::make_unsynced_disk(storage::posix_disk());
    std::shared_ptr<Lines> log = std::make_shared<Lines>();
    std::unique_ptr<Machine> wrapped;  ///< for a state machine that only refers to it
    std::unique_ptr<Instance> single;
    std::unique_ptr<HostInstance> launched_host;
    std::unique_ptr<Host> host;
    std::map<GroupId, Replica> replicas;
  };

  [[nodiscard]] Place& place(std::size_t member) { return places_.at(member); }

 private:
  template <class Made>
  static Result<void> keep(Result<std::unique_ptr<Made>> made, std::unique_ptr<Made>& kept) {
    if (!made) return made.error();
    kept = *std::move(made);
    return {};
  }

  std::string prefix_;
  boost::asio::thread_pool pool_;
  std::vector<Place> places_;
};

}  // namespace raftkit::test
