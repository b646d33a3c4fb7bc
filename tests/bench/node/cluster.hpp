// Three durable members in three processes; this one leads, and holds the clients.
#pragma once

#include <memory>
#include <string>
#include <thread>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "raftkit/launch.hpp"

#include "bench/node/measure.hpp"

namespace raftkit::bench {

struct ClusterOptions {
  std::string directory;
  int port = 24500;  ///< the first of three
  bool apply_on_strand = false;
  std::chrono::microseconds worker_spin{0};
};

/// Throws what fails. Owner: the main thread.
class Cluster {
 public:
  explicit Cluster(const ClusterOptions& options);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;
  Cluster(Cluster&&) = delete;
  Cluster& operator=(Cluster&&) = delete;
  ~Cluster();  // joins the thread

  /// Threads, each of which waits for its answer before it proposes again.
  [[nodiscard]] Latencies run_blocking(std::size_t clients, Seconds time);
  /// Handlers, each of which proposes the next command.
  [[nodiscard]] Latencies run_pipeline(std::size_t in_flight, Seconds time);

  [[nodiscard]] std::uint64_t syncs_of_leader() const { return counters_.file_syncs; }
  [[nodiscard]] std::vector<int> pids() const { return {::getpid(), second_.pid(), third_.pid()}; }

 private:
  Child second_;
  Child third_;
  boost::asio::io_context io_{1};
  storage::DiskCounters counters_;
  std::unique_ptr<storage::Disk> disk_ = make_counting_disk(storage::posix_disk(), counters_);
  std::unique_ptr<Instance> leader_;
  std::thread thread_;
};

}  // namespace raftkit::bench
