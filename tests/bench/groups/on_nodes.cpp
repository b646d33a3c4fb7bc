// Runs each group as a single Node, with its own threads, port and log.
#include "raftkit/storage.hpp"
#include "raftkit/tcp_transport.hpp"

#include "bench/groups/replicas.hpp"

namespace raftkit::bench {

namespace {

class SingleNodes final : public Replicas {
 public:
  SingleNodes(boost::asio::any_io_executor executor, ProcessOptions options, CountedDisks& disks)
      : executor_(std::move(executor)), options_(std::move(options)), disks_(disks) {}

  void start(std::uint64_t group, StateMachine& machine, Started started) override {
    const std::string home = options_.directory + "/" + std::to_string(group);
    const NodeOptions node = node_options(group);
    storage::WalLogOptions wal{.directory = home + "/wal"};
    // All logs together reserve as much disk space as one log does by default.
    wal.segment_bytes /= options_.groups;
    NodeParts parts{.log = value_or_give_up(storage::open_wal_log_storage(*disks_.log, wal)),
                    .snapshots = value_or_give_up(
                        storage::open_file_snapshot_store(*disks_.snapshots, home + "/snapshots")),
                    .transport =
                        [urls = node.self.peer_urls](const boost::asio::any_io_executor& strand) {
                          TcpTransportOptions tcp;
                          tcp.listen_urls = urls;
                          return make_tcp_transport(strand, tcp, null_log_sink());
                        },
                    .state_machine = machine,
                    .metrics = nullptr};
    started(value_or_give_up(Node::create(executor_, node, std::move(parts))));
  }

  [[nodiscard]] Overview overview(std::span<const std::unique_ptr<Node>> nodes) const override {
    Overview sum;
    for (const auto& node : nodes) {
      if (!node) continue;
      const NodeStatus status = node->status();
      if (status.failure) give_up(status.failure->message());
      ++sum.groups;
      if (status.role == Role::leader) ++sum.leaders;
      if (!status.leader) ++sum.leaderless;
      if (!status.published) ++sum.unsettled;
    }
    return sum;
  }

 private:
  [[nodiscard]] NodeOptions node_options(std::uint64_t group) const {
    auto founders = std::make_shared<Membership>();
    for (std::uint64_t process = 0; process < kProcesses; ++process) {
      founders->members.push_back(options_.member(process, group));
      founders->voters.push_back(founders->members.back().id);
    }
    NodeOptions node;
    node.cluster = ClusterId{group + 1};
    node.self = options_.member(options_.number, group);
    node.bootstrap = std::move(founders);
    return node;
  }

  boost::asio::any_io_executor executor_;
  ProcessOptions options_;
  CountedDisks& disks_;
};

}  // namespace

std::unique_ptr<Replicas> make_replicas(const boost::asio::any_io_executor& executor,
                                        const ProcessOptions& options,
                                        CountedDisks& disks) {
  return std::make_unique<SingleNodes>(executor, options, disks);
}

}  // namespace raftkit::bench
