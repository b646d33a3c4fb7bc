// launch_host() with the application's own parts, and with a factory of state machines.
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include <catch2/catch.hpp>

#include "raftkit/loopback_transport.hpp"

#include "unit/launch_host/hosts.hpp"

namespace raftkit::launch_host_test {

namespace {

HostLaunchOptions with_own_parts(HostLaunchOptions options, LoopbackNetwork& network) {
  options.member.listen_peer_urls =
      config::parse_url_list("http://192.0.2.1:1").value();  // No interface has it.
  options.transport = [&network](boost::asio::any_io_executor strand) {
    return network.make_transport(std::move(strand));
  };
  options.log = [](storage::Disk& disk, const std::string& directory) {
    return storage::open_wal_log_storage(disk,
                                         {.directory = directory, .segment_bytes = 256 << 10});
  };
  options.stores = [](storage::Disk&, const std::string&) {
    return storage::make_memory_group_stores();
  };
  return options;
}

}  // namespace

TEST_CASE("A host is founded, restarted and joined with parts of the application", "[host]") {
  LoopbackNetwork network;
  Hosts hosts(1);
  require_done(hosts.try_start(0, with_own_parts(hosts.options(0), network)));
  hosts.found(0, 7);
  hosts.propose(0, 7, "a");
  hosts.stop(0);
  check_refused(
      hosts.try_start(0, hosts.options(0)), Errc::not_supported, "HostLaunchOptions::log");
  require_done(hosts.try_start(0, with_own_parts(hosts.options(0), network)));
  hosts.resume(0, 7);

  HostLaunchOptions joining = with_own_parts(hosts.options(1), network);
  joining.member.initial_cluster_state = config::ClusterState::existing;
  joining.cluster = hosts.node(0, 7).status().cluster;
  joining.state_machine = [](GroupId, const StateMachineHome&) {
    return std::make_unique<Machine>();
  };
  require_done(hosts.try_start(1, joining));
  test::get(
      hosts.node(0, 7).async_move_replica({}, hosts.instance(1).self(), boost::asio::use_future));

  const auto node = hosts.instance(1).host().find(GroupId{7});
  test::get(node->async_read_index(boost::asio::use_future));
  CHECK(dynamic_cast<Machine&>(node->state_machine()).applied().back() == "a");
  CHECK_FALSE(std::filesystem::exists(hosts.directory(1) + "/member/groups"));
}

TEST_CASE("A host refuses an own log that it cannot use", "[host]") {
  Hosts hosts(1);
  HostLaunchOptions options = hosts.options(0);
  options.log = [](storage::Disk& disk, const std::string& directory) {
    return storage::open_leveldb_log_storage(disk, {.directory = directory});
  };
  SECTION("it is not shared") {
    check_refused(hosts.try_start(0, options), Errc::not_supported, "SharedLog");
  }
  SECTION("the host has begun with another one") {
    hosts.start(0);
    hosts.stop(0);
    check_refused(hosts.try_start(0, options), Errc::invalid_option, "Nothing was changed");
  }
}

TEST_CASE("An owned replica on disk is backed up, erased with its files, and restored", "[host]") {
  using boost::asio::use_future;
  constexpr GroupId group{7};
  Hosts hosts(1);
  HostLaunchOptions options = hosts.options(0);
  options.state_machine = [](GroupId, const StateMachineHome& home) {
    return std::make_unique<FileMachine>(home);
  };
  require_done(hosts.try_start(0, options));
  Host& host = hosts.instance(0).host();
  const ReplicaOptions founding{hosts.instance(0).founding_hosts()};
  const ReplicaOptions restoring{founding.founders, seed_from_backup(hosts.root / "backup")};
  const auto start = [&](const ReplicaOptions& how) {
    return test::get(host.async_start_replica(group, how, use_future));
  };
  require_done(start(founding));
  test::get(host.find(group)->async_propose(Bytes::copy_of("a"), use_future));
  require_done(test::get(host.find(group)->async_backup(hosts.root / "backup", {}, use_future)));
  check_refused(start(restoring), Errc::already_exists, "erase it first");

  require_done(test::get(host.async_erase_group(group, use_future)));
  check_refused(start(founding), Errc::removed, "new generation");
  CHECK_FALSE(std::filesystem::exists(hosts.instance(0).home(group).directory));

  require_done(start(restoring));
  CHECK(dynamic_cast<Machine&>(host.find(group)->state_machine()).applied() == Commands{"a"});
}

}  // namespace raftkit::launch_host_test
