// Runs all groups on one Host.
#include "raftkit/group_stores.hpp"
#include "raftkit/host.hpp"
#include "raftkit/shared_log.hpp"
#include "raftkit/storage.hpp"
#include "raftkit/tcp_transport.hpp"

#include "bench/groups/replicas.hpp"

namespace raftkit::bench {

namespace {

/// Forwards all calls to a shared log, and counts the bytes that its moves write.
class MoveCountingLog final : public LogStorage, public SharedLog {
 public:
  MoveCountingLog(std::unique_ptr<LogStorage> log,
                  const storage::DiskCounters& disk,
                  std::atomic<std::uint64_t>& moved_bytes)
      : log_(std::move(log)),
        shared_(dynamic_cast<SharedLog&>(*log_)),
        disk_(disk),
        moved_bytes_(moved_bytes) {}

  Result<void> move(std::span<const GroupId> groups) override {
    const std::uint64_t before = disk_.written_bytes;
    Result<void> result = shared_.move(groups);
    moved_bytes_ += disk_.written_bytes - before;
    return result;
  }

  Result<std::optional<LoadedLog>> load(GroupId group) override { return log_->load(group); }
  Result<void> write(std::span<const PersistBatch> batches) override {
    return log_->write(batches);
  }
  Result<std::vector<Entry>> read(const LogRange& range) override { return log_->read(range); }
  Result<void> compact(GroupId group, const SnapshotMeta& snapshot, Index keep_from) override {
    return log_->compact(group, snapshot, keep_from);
  }
  LogCatalog catalog() override { return shared_.catalog(); }
  Result<void> begin(std::span<const NewReplica> replicas) override {
    return shared_.begin(replicas);
  }
  Result<std::vector<GroupId>> write_groups(std::span<const PersistBatch> batches) override {
    return shared_.write_groups(batches);
  }
  Result<std::vector<GroupId>> compact_groups(std::span<const LogCompaction> compactions) override {
    return shared_.compact_groups(compactions);
  }
  Result<void> erase(std::span<const ReplicaId> replicas) override {
    return shared_.erase(replicas);
  }
  std::uint64_t used_bytes() override { return shared_.used_bytes(); }
  std::vector<LogHolder> oldest() override { return shared_.oldest(); }

 private:
  std::unique_ptr<LogStorage> log_;
  SharedLog& shared_;
  const storage::DiskCounters& disk_;
  std::atomic<std::uint64_t>& moved_bytes_;
};

class HostedReplicas final : public Replicas {
 public:
  HostedReplicas(const boost::asio::any_io_executor& executor,
                 const ProcessOptions& options,
                 CountedDisks& disks) {
    HostOptions host;
    host.cluster = ClusterId{1};
    host.self = options.member(options.number);
    host.max_log_bytes = options.max_log_bytes;
    host.balance_leaders = options.balance_leaders;
    HostParts parts{
        .log = std::make_unique<MoveCountingLog>(
            value_or_give_up(storage::open_wal_log_storage(
                *disks.log, {.directory = options.directory + "/wal"})),
            disks.log_counters,
            moved_bytes_),
        .stores = value_or_give_up(
            storage::open_file_group_stores(*disks.snapshots, options.directory + "/groups")),
        .transport = [urls = host.self.peer_urls](const boost::asio::any_io_executor& strand) {
          TcpTransportOptions tcp;
          tcp.listen_urls = urls;
          return make_tcp_transport(strand, tcp, null_log_sink());
        }};
    host_ = value_or_give_up(Host::create(executor, host, std::move(parts)));

    std::vector<Member> hosts;
    for (std::uint64_t process = 0; process < kProcesses; ++process)
      hosts.push_back(options.member(process));
    node_options_ = host_->node_options();
    node_options_.bootstrap = founding_membership(hosts);
  }

  void start(std::uint64_t group, StateMachine& machine, Started started) override {
    host_->async_start_group(GroupId{group},
                             GroupOptions{.node = node_options_},
                             machine,
                             [started = std::move(started)](Result<std::unique_ptr<Node>> node) {
                               started(value_or_give_up(std::move(node)));
                             });
  }

  [[nodiscard]] Overview overview(std::span<const std::unique_ptr<Node>>) const override {
    const HostStatus status = host_->status();
    if (status.failure) give_up(status.failure->message());
    return {.groups = status.groups,
            .leaders = status.leaders,
            .leaderless = status.leaderless,
            .unsettled = status.awake + status.waiting,
            .log_bytes = status.log_bytes,
            .moved_bytes = moved_bytes_};
  }

 private:
  std::atomic<std::uint64_t> moved_bytes_ = 0;  // the host's disk thread adds to it
  std::unique_ptr<Host> host_;
  NodeOptions node_options_;
};

}  // namespace

std::unique_ptr<Replicas> make_replicas(const boost::asio::any_io_executor& executor,
                                        const ProcessOptions& options,
                                        CountedDisks& disks) {
  return std::make_unique<HostedReplicas>(executor, options, disks);
}

}  // namespace raftkit::bench
