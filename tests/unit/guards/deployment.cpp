#include "unit/guards/deployment.hpp"

#include <chrono>
#include <filesystem>
#include <thread>
#include <vector>

#include <catch2/catch.hpp>

namespace raftkit::test::guards {

namespace {

constexpr std::chrono::milliseconds kHeartbeat{20};
constexpr std::chrono::milliseconds kElectionTimeout{300};
constexpr std::uint64_t kSegmentBytes = 256 << 10;

template <class Made>
Result<void> keep(Result<std::unique_ptr<Made>> made, std::unique_ptr<Made>& place) {
  if (!made) return made.error();
  place = *std::move(made);
  return {};
}

}  // namespace

bool eventually(const std::function<bool()>& condition) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

Deployment::~Deployment() {
  pool_.stop();
  pool_.join();
}

Member Deployment::described(std::size_t member) const {
  return {NodeId{member + 1},
          "m" + std::to_string(member),
          {url(member)},
          StoreId{1 + places_.at(member).wipes}};
}

config::MemberOptions Deployment::flags(std::size_t member, const Setup& setup) const {
  config::MemberOptions options;
  options.name = described(member).name;
  options.data_dir = directory(member);
  options.unsafe_no_fsync = true;
  options.listen_peer_urls = config::parse_url_list(url(member)).value();
  options.initial_advertise_peer_urls = options.listen_peer_urls;
  options.initial_cluster.clear();
  for (std::size_t each = 0; each < (is_hosted() ? kMembers : setup.founders); ++each)
    options.initial_cluster += described(each).name + "=" + url(each) + ",";
  options.heartbeat_interval = config::Milliseconds(kHeartbeat.count());
  options.election_timeout = config::Milliseconds(kElectionTimeout.count());
  return options;
}

std::unique_ptr<LogStorage> Deployment::open_log(std::size_t member) const {
  storage::WalLogOptions options;
  options.segment_bytes = kSegmentBytes;
  options.directory = directory(member) + "/wal";
  return storage::open_wal_log_storage(*disk_, options).value();
}

TransportFactory Deployment::transport(std::size_t member) const {
  TcpTransportOptions options;
  options.listen_urls = {url(member)};
  return [options](boost::asio::any_io_executor strand) {
    return make_tcp_transport(std::move(strand), options, null_log_sink());
  };
}

void Deployment::make_founder(NodeOptions& options, std::size_t member, const Setup& setup) const {
  std::vector<Member> founders;
  for (std::size_t each = 0; each < setup.founders; ++each) {
    Member& founder = founders.emplace_back(described(each));
    founder.is_witness = setup.has_witness && each == 2;
    if (path_ != Path::launch_host) continue;
    for (const Member& known : places_.at(member).launched_host->founding_hosts()) {
      if (known.peer_urls == founder.peer_urls) founder.id = known.id;
    }
  }
  options.bootstrap = founding_membership(founders);
  options.self.is_witness = founders.at(member).is_witness;
  options.health = setup.health;
  setup.tune(options);
}

Result<void> Deployment::create_node(std::size_t member, const Setup& setup) {
  Place& place = places_.at(member);
  NodeOptions options;
  options.cluster = ClusterId{1};
  options.self = described(member);
  options.heartbeat_interval = kHeartbeat;
  options.election_timeout = kElectionTimeout;
  make_founder(options, member, setup);
  place.machine = setup.machine();
  NodeParts parts{
      .log = open_log(member),
      .snapshots =
          storage::open_file_snapshot_store(*disk_, directory(member) + "/snapshots").value(),
      .transport = transport(member),
      .state_machine = *place.machine,
      .log_sink = setup.log,
      .metrics = setup.metrics};
  return keep(Node::create(pool_.get_executor(), options, std::move(parts)), place.node);
}

Result<void> Deployment::launch_member(std::size_t member, const Setup& setup) {
  LaunchOptions options;
  options.member = flags(member, setup);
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
  return keep(launch(pool_.get_executor(), std::move(options)), places_.at(member).launched);
}

Result<void> Deployment::start_on_host(std::size_t member, const Setup& setup) {
  Place& place = places_.at(member);
  if (path_ == Path::launch_host) {
    HostLaunchOptions launch{.member = flags(member, setup),
                             .log_sink = setup.log,
                             .metrics = setup.metrics,
                             .segment_bytes = kSegmentBytes};
    launch.tune = [&](HostOptions& host) { host.health = setup.health; };
    place.launched_host = launch_host(pool_.get_executor(), std::move(launch)).value();
  } else {
    place.host =
        Host::create(
            pool_.get_executor(),
            {.cluster = ClusterId{1},
             .self = described(member),
             .heartbeat_interval = kHeartbeat,
             .election_timeout = kElectionTimeout,
             .health = setup.health},
            {open_log(member),
             storage::open_file_group_stores(*disk_, directory(member) + "/groups").value(),
             transport(member),
             setup.log,
             setup.metrics})
            .value();
  }
  GroupOptions options{
      .node = host(member).node_options(), .seed = setup.seed, .force_new_group = setup.forces};
  make_founder(options.node, member, setup);
  place.machine = setup.machine();
  return keep(outcome_of<Result<std::unique_ptr<Node>>>([&](auto done) {
                host(member).async_start_group(kGroup, options, *place.machine, done);
              }),
              place.node);
}

Result<void> Deployment::start(std::size_t member, Setup setup) {
  stop(member);
  if (setup.log == nullptr) setup.log = places_.at(member).events;
  if (is_hosted()) return start_on_host(member, setup);
  return path_ == Path::node ? create_node(member, setup) : launch_member(member, setup);
}

void Deployment::found(const Setup& setup) {
  for (std::size_t member = 0; member < setup.founders; ++member) {
    if (const auto started = start(member, setup); !started) FAIL(started.error().message());
  }
  for (std::size_t member = 0; member < setup.founders; ++member)
    REQUIRE(eventually([&] { return node(member).status().published; }));
}

void Deployment::stop(std::size_t member) {
  Place& place = places_.at(member);
  if (place.node || place.launched) outcome_of([&](auto done) { node(member).async_stop(done); });
  if (place.host || place.launched_host)
    outcome_of([&](auto done) { host(member).async_stop(done); });
  place.node.reset();
  place.machine.reset();
  place.host.reset();
  place.launched_host.reset();
  place.launched.reset();
}

void Deployment::wipe(std::size_t member) {
  stop(member);
  std::filesystem::remove_all(directory(member));
  ++places_.at(member).wipes;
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

Node& Deployment::node(std::size_t member) {
  const Place& place = places_.at(member);
  return place.launched ? place.launched->node() : *place.node;
}

Host& Deployment::host(std::size_t member) {
  const Place& place = places_.at(member);
  return place.launched_host ? place.launched_host->host() : *place.host;
}

TextMachine& Deployment::machine(std::size_t member) {
  const Place& place = places_.at(member);
  return dynamic_cast<TextMachine&>(place.launched ? place.launched->state_machine()
                                                   : *place.machine);
}

}  // namespace raftkit::test::guards
