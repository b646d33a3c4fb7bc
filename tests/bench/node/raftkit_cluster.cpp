// A cluster of raftkit::Node with the default log and transport.
#include <algorithm>
#include <stdexcept>
#include <thread>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "raftkit/launch.hpp"

#include "bench/node/cluster.hpp"
#include "bench/node/measure.hpp"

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
    node.await_initial_members = false;  // The others would first have to campaign.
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

class RaftkitCluster final : public Cluster {
 public:
  explicit RaftkitCluster(const ClusterOptions& options)
      : second_([&] { follow(options, 1); }),
        third_([&] { follow(options, 2); }),
        leader_(start_member(options, 0, io_, disk_.get())) {
    const auto end = Clock::now() + std::chrono::seconds(9);
    while (!leader_->node().status().published) {
      if (io_.run_one_until(end) == 0) throw std::runtime_error("the members elect no leader");
    }
    thread_ = std::thread([this] { io_.run(); });
  }
  RaftkitCluster(const RaftkitCluster&) = delete;
  RaftkitCluster& operator=(const RaftkitCluster&) = delete;
  RaftkitCluster(RaftkitCluster&&) = delete;
  RaftkitCluster& operator=(RaftkitCluster&&) = delete;
  ~RaftkitCluster() override {  // joins the thread
    io_.stop();
    thread_.join();
  }

  void propose(std::span<const std::byte> command, Handler handler) override {
    leader_->node().async_propose(
        Bytes::build(command.size(), [&](auto room) { std::ranges::copy(command, room.begin()); }),
        [handler = std::move(handler)](error_code failed, const ProposeResult&) {
          handler(failed ? failed.message().c_str() : nullptr);
        });
  }

  [[nodiscard]] std::optional<std::uint64_t> syncs_of_leader() const override {
    return counters_.file_syncs.load();
  }
  [[nodiscard]] std::vector<int> pids() const override {
    return {::getpid(), second_.pid(), third_.pid()};
  }

 private:
  Child second_;
  Child third_;
  boost::asio::io_context io_{1};
  storage::DiskCounters counters_;
  std::unique_ptr<storage::Disk> disk_ = make_counting_disk(storage::posix_disk(), counters_);
  std::unique_ptr<Instance> leader_;
  std::thread thread_;
};

}  // namespace

std::unique_ptr<Cluster> start_raftkit(const ClusterOptions& options) {
  return std::make_unique<RaftkitCluster>(options);
}

}  // namespace raftkit::bench
