#include "unit/guards/deployment.hpp"

#include <chrono>
#include <filesystem>
#include <vector>

#include <catch2/catch.hpp>

namespace raftkit::test::guards {

namespace {

constexpr std::chrono::milliseconds kHeartbeat{20};
constexpr std::chrono::milliseconds kElectionTimeout{300};
constexpr std::uint64_t kSegmentBytes = 256 << 10;

}  // namespace

Member Deployment::described(std::size_t member) const {
  return {NodeId{member + 1}, name(member), {url(member)}, StoreId{1 + wipes_.at(member)}};
}

std::unique_ptr<LogStorage> Deployment::open_log(std::size_t member) {
  storage::WalLogOptions options;
  options.segment_bytes = kSegmentBytes;
  options.directory = directory(member) + "/wal";
  return storage::open_wal_log_storage(*place(member).unsynced_disk, options).value();
}

TransportFactory Deployment::transport(std::size_t member) const {
  TcpTransportOptions options;
  options.listen_urls = {url(member)};
  return [options](boost::asio::any_io_executor strand) {
    return make_tcp_transport(std::move(strand), options, null_log_sink());
  };
}

void Deployment::make_founder(NodeOptions& options, std::size_t member, const Setup& setup) {
  std::vector<Member> founders;
  for (std::size_t each = 0; each < setup.founders; ++each) {
    Member& founder = founders.emplace_back(described(each));
    founder.is_witness = setup.has_witness && each == 2;
    if (path_ != Path::launch_host) continue;
    for (const Member& known : place(member).launched_host->founding_hosts()) {
      if (known.peer_urls == founder.peer_urls) founder.id = known.id;
    }
  }
  options.bootstrap = founding_membership(founders);
  options.self.is_witness = founders.at(member).is_witness;
  options.health = setup.health;
  setup.tune(options);
}

Result<void> Deployment::create_node(std::size_t member, const Setup& setup) {
  NodeOptions options;
  options.cluster = ClusterId{1};
  options.self = described(member);
  options.heartbeat_interval = kHeartbeat;
  options.election_timeout = kElectionTimeout;
  make_founder(options, member, setup);
  auto machine = setup.machine();
  NodeParts parts{.log = open_log(member),
                  .snapshots = storage::open_file_snapshot_store(*place(member).unsynced_disk,
                                                                 directory(member) + "/snapshots")
                                   .value(),
                  .transport = transport(member),
                  .state_machine = *machine,
                  .log_sink = setup.log,
                  .metrics = setup.metrics};
  auto node = Node::create(executor(), options, std::move(parts));
  if (!node) return node.error();
  place(member).replicas.emplace(kGroup, Replica{std::move(machine), *std::move(node)});
  return {};
}

Result<void> Deployment::launch_member(std::size_t member, const Setup& setup) {
  LaunchOptions options;
  options.member = flags(member, setup.founders);
  options.member.force_new_cluster = setup.forces;
  options.member.witness = setup.has_witness && member == 2;
  if (setup.has_witness) options.member.initial_witnesses = {described(2).name};
  options.state_machine = [&](const StateMachineHome&) { return setup.machine(); };
  options.tune = [&](NodeOptions& node) {
    node.health = setup.health;
    setup.tune(node);
  };
  options.seed = setup.seed;
  options.log_sink = setup.log;
  options.metrics = setup.metrics;
  return LaunchedMembers::start(member, std::move(options));
}

Result<void> Deployment::start_on_host(std::size_t member, const Setup& setup) {
  if (path_ == Path::launch_host) {
    HostLaunchOptions launch{.member = flags(member, kMembers),
                             .log_sink = setup.log,
                             .metrics = setup.metrics,
                             .segment_bytes = kSegmentBytes};
    launch.tune = [&](HostOptions& host) { host.health = setup.health; };
    require_done(LaunchedMembers::start(member, std::move(launch)));
  } else {
    place(member).host =
        Host::create(executor(),
                     {.cluster = ClusterId{1},
                      .self = described(member),
                      .heartbeat_interval = kHeartbeat,
                      .election_timeout = kElectionTimeout,
                      .health = setup.health},
                     {open_log(member),
                      storage::open_file_group_stores(*place(member).unsynced_disk,
                                                      directory(member) + "/groups")
                          .value(),
                      transport(member),
                      setup.log,
                      setup.metrics})
            .value();
  }
  GroupOptions options{
      .node = host(member).node_options(), .seed = setup.seed, .force_new_group = setup.forces};
  make_founder(options.node, member, setup);
  return start_group(member, kGroup, options, setup.machine());
}

Result<void> Deployment::start(std::size_t member, Setup setup) {
  stop(member);
  if (setup.log == nullptr) setup.log = place(member).log;
  if (is_hosted()) return start_on_host(member, setup);
  return path_ == Path::node ? create_node(member, setup) : launch_member(member, setup);
}

void Deployment::found(const Setup& setup) {
  for (std::size_t member = 0; member < setup.founders; ++member)
    require_done(start(member, setup));
  for (std::size_t member = 0; member < setup.founders; ++member)
    REQUIRE(eventually([&] { return node(member).status().published; }));
}

void Deployment::stop(std::size_t member) {
  if (!place(member).replicas.empty())
    outcome_of([&](auto done) { node(member).async_stop(done); });
  LaunchedMembers::stop(member);
}

void Deployment::wipe(std::size_t member) {
  stop(member);
  std::filesystem::remove_all(directory(member));
  ++wipes_.at(member);
}

error_code Deployment::propose(std::size_t member, const std::string& command) {
  return outcome_of([&](auto done) { node(member).async_propose(Bytes::copy_of(command), done); });
}

bool Deployment::commits(std::size_t member, const std::string& command) {
  return eventually([&] { return !propose(member, command); });
}

Error Deployment::failure(std::size_t member) {
  REQUIRE(eventually([&] { return node(member).status().failure.has_value(); }));
  return node(member).status().failure.value();
}

}  // namespace raftkit::test::guards
