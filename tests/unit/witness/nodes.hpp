// Real Nodes with witnesses on a loopback network. Their executor runs on the test's thread, and
// only while the test waits for something.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "support/log_lines.hpp"
#include "unit/host/hosts.hpp"
#include "unit/witness/shapes.hpp"

namespace raftkit::test::witness {

/// A state machine of either kind that counts all calls. Its snapshots have content. Thread-safe.
class CountingMachine final : public StateMachine {
 public:
  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override;
  [[nodiscard]] StateMachineKind kind() const override;
  Result<Index> applied_index() override;
  void async_sync(std::function<void(Result<Index>)> done) override;
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override;
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override;

  StateMachineKind its_kind = StateMachineKind::in_memory;  ///< Set it before the node starts.
  mutable std::atomic<int> calls = 0;
  TextMachine state;

 private:
  std::atomic<std::uint64_t> applied_ = 0;
};

/// Keeps only the gauge relies_on_witness. Thread-safe.
class RelianceGauge final : public MetricsSink {
 public:
  void add(CounterMetric /*counter*/, std::uint64_t /*amount*/) override {}
  void set(GaugeMetric gauge, std::uint64_t now) override {
    if (gauge == GaugeMetric::relies_on_witness) value = now;
  }
  void observe(HistogramMetric /*histogram*/, double /*seconds*/) override {}

  std::atomic<std::uint64_t> value = 0;
};

/// A call that waits throws if it has waited for 30 s, or if a step that it takes for granted
/// fails.
class Nodes {
 public:
  struct Site {
    CountingMachine machine;
    std::shared_ptr<Lines> lines = std::make_shared<Lines>();
    std::shared_ptr<RelianceGauge> gauge = std::make_shared<RelianceGauge>();
    std::unique_ptr<Node> node;
  };

  /// Starts the founders, and waits until they have published themselves.
  explicit Nodes(Shape shape, StateMachineKind kind = StateMachineKind::in_memory);

  /// Returns the options of a founder, or else of a witness that joins.
  [[nodiscard]] NodeOptions options(std::uint64_t id) const;
  error_code start(const NodeOptions& options);
  /// Stops and destroys the node. Its log and snapshots stay.
  void stop(std::uint64_t id);

  /// Makes the request again while it fails without an effect, as it may during an election.
  template <class Value = std::monostate, class Request>
  Reply<Value> ask(const Request& request) {
    Reply<Value> reply;
    world.await([&] {
      reply = {};
      request(reply);
      return !is_transient(world.await(reply));
    });
    return reply;
  }
  /// Commits the command through member 1.
  void commit(const std::string& command);
  /// Waits until the node has applied all that member 1 has applied.
  [[nodiscard]] bool catches_up(std::uint64_t id);
  /// Returns the size of the content of the node's newest snapshot, up to 64 bytes.
  [[nodiscard]] std::size_t snapshot_size(std::uint64_t id);

  [[nodiscard]] Site& site(std::uint64_t id) { return sites_[id]; }
  [[nodiscard]] Node& node(std::uint64_t id) { return *site(id).node; }

  Hosts world{0};  ///< the executor, the network and the disks

 private:
  [[nodiscard]] static bool is_transient(error_code code);

  MembershipPtr founders_;
  std::map<std::uint64_t, Site> sites_;
};

}  // namespace raftkit::test::witness
