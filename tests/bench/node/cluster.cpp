#include "bench/node/cluster.hpp"

#include <future>

#include <boost/asio/use_future.hpp>

namespace raftkit::bench {

namespace {

/// Does nothing, but has snapshots, so that the log is cut as in production.
class Stateless final : public StateMachine {
 public:
  void apply(std::span<const Command>, EntryId, std::span<Bytes>) override {}
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, {});
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta&) override {
    return make_snapshot_sink([](const std::string&) { return Result<void>(); });
  }
};

std::unique_ptr<Instance> start_member(const ClusterOptions& cluster,
                                       int number,
                                       boost::asio::io_context& io,
                                       storage::Disk* disk) {
  const auto url = [&](int of) { return "http://127.0.0.1:" + std::to_string(cluster.port + of); };
  LaunchOptions options;
  options.member.name = "m" + std::to_string(number);
  options.member.data_dir = cluster.directory + "/" + options.member.name;
  options.member.listen_peer_urls = config::parse_url_list(url(number)).value();
  options.member.initial_advertise_peer_urls = options.member.listen_peer_urls;
  options.member.initial_cluster = "m0=" + url(0) + ",m1=" + url(1) + ",m2=" + url(2);
  options.disk = disk;
  options.state_machine = [](const StateMachineHome&) { return std::make_unique<Stateless>(); };
  options.tune = [&](NodeOptions& node) {
    node.apply_on_strand = cluster.apply_on_strand;
    node.worker_spin = cluster.worker_spin;
    // So the first one leads.
    if (number > 0) node.election_timeout *= 10;
    node.shorten_first_wait = number == 0;
  };
  auto member = launch(io.get_executor(), options);
  if (!member) throw std::runtime_error(member.error().message());
  return *std::move(member);
}

void follow(const ClusterOptions& options, int number) {
  boost::asio::io_context io(1);
  const auto member = start_member(options, number, io, nullptr);
  io.run();
}

Bytes new_command() {
  return Bytes::build(kCommandBytes,
                      [](auto room) { std::fill(room.begin(), room.end(), std::byte{7}); });
}

/// Owner: the thread that runs the node.
struct Pipeline {
  Node& node;
  std::size_t running;
  std::chrono::time_point<Clock, Seconds> end;
  Latencies latencies = {};
  error_code failure = {};
  std::promise<void> done = {};

  void propose() {
    const auto begin = Clock::now();
    if (begin >= end || failure) {
      if (--running == 0) std::exchange(done, {}).set_value();
      return;
    }
    node.async_propose(new_command(), [this, begin](error_code failed, const ProposeResult&) {
      if (failed) failure = failed;
      latencies.add_since(begin);
      propose();
    });
  }
};

}  // namespace

Cluster::Cluster(const ClusterOptions& options)
    : second_([&] { follow(options, 1); }),
      third_([&] { follow(options, 2); }),
      leader_(start_member(options, 0, io_, disk_.get())) {
  const auto end = Clock::now() + std::chrono::seconds(9);
  while (!leader_->node().status().published) {
    if (io_.run_one_until(end) == 0) throw std::runtime_error("the members elect no leader");
  }
  thread_ = std::thread([this] { io_.run(); });
}

Cluster::~Cluster() {
  io_.stop();
  thread_.join();
}

Latencies Cluster::run_blocking(std::size_t clients, Seconds time) {
  const auto propose = [this] {
    leader_->node().async_propose(new_command(), boost::asio::use_future).get();
  };
  std::vector<std::future<Latencies>> running(clients);
  for (auto& client : running)
    client = std::async(std::launch::async, [&] { return repeat_for(time, propose); });
  Latencies all;
  for (auto& client : running)
    all.add(client.get());
  return all;
}

Latencies Cluster::run_pipeline(std::size_t in_flight, Seconds time) {
  Pipeline pipeline{leader_->node(), in_flight, Clock::now() + time};
  auto done = pipeline.done.get_future();
  for (std::size_t i = 0; i < in_flight; ++i)
    boost::asio::post(io_, [&] { pipeline.propose(); });
  done.get();
  if (pipeline.failure) throw std::runtime_error(pipeline.failure.message());
  return std::move(pipeline.latencies);
}

}  // namespace raftkit::bench
