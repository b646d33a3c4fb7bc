// What the TCP transport measures of each peer.
#include <map>
#include <mutex>
#include <vector>

#include <catch2/catch.hpp>

#include "transport/peer/peer_meter.hpp"
#include "unit/transport/raw_peer.hpp"
#include "unit/transport/tcp_fixture.hpp"

namespace raftkit::transport::peer_metrics_test {

namespace {

using namespace std::chrono_literals;
using Counter = PeerCounterMetric;
using testing::TestNode;

struct Measured {
  bool is_open = false;
  bool is_active = false;
  std::map<Counter, std::uint64_t> counts;
  std::vector<double> round_trips;
};

/// Remembers what is measured of one peer. Thread-safe.
class Recorder final : public MetricsSink {
 public:
  void add(CounterMetric, std::uint64_t) override {}
  void set(GaugeMetric, std::uint64_t) override {}
  void observe(HistogramMetric, double) override {}
  std::unique_ptr<PeerMetricsSink> open_peer(NodeId, NodeId) override {
    return std::make_unique<OfPeer>(*this);
  }

  Measured measured() {
    const std::lock_guard lock(mutex_);
    return measured_;
  }
  std::uint64_t count(Counter counter) { return measured().counts[counter]; }

 private:
  class OfPeer final : public PeerMetricsSink {
   public:
    explicit OfPeer(Recorder& recorder) : recorder_(recorder) {
      change([](Measured& measured) { measured.is_open = true; });
    }
    ~OfPeer() override {
      change([](Measured& measured) { measured.is_open = false; });
    }
    OfPeer(const OfPeer&) = delete;
    OfPeer& operator=(const OfPeer&) = delete;
    OfPeer(OfPeer&&) = delete;
    OfPeer& operator=(OfPeer&&) = delete;

    void add(Counter counter, std::uint64_t amount) override {
      change([&](Measured& measured) { measured.counts[counter] += amount; });
    }
    void set_active(bool is_active) override {
      change([&](Measured& measured) { measured.is_active = is_active; });
    }
    void observe_round_trip(double seconds) override {
      change([&](Measured& measured) { measured.round_trips.push_back(seconds); });
    }

   private:
    template <class Change>
    void change(const Change& apply) {
      const std::lock_guard lock(recorder_.mutex_);
      apply(recorder_.measured_);
    }

    Recorder& recorder_;
  };

  std::mutex mutex_;  // guards measured_
  Measured measured_;
};

/// TCP nodes, each of which reports to the recorder of its ID.
class MeasuredNetwork final : public testing::TransportNetwork {
 public:
  MeasuredNetwork() { tcp_.options.idle_timeout = 2s; }

  std::unique_ptr<testing::TransportNode> make_node(NodeId node) override {
    auto made = tcp_.make_node(node);
    made->transport().set_metrics(recorders_[node.value] = std::make_shared<Recorder>());
    return made;
  }
  std::unique_ptr<TestNode> node(std::uint64_t id) {
    return std::make_unique<TestNode>(
        *this, LocalIdentity{test::kTestCluster, NodeId{id}, StoreId{id}, "n"}, options_);
  }
  Recorder& at(std::uint64_t id) { return *recorders_.at(id); }

 private:
  test::TcpTestNetwork tcp_;
  testing::TransportSuiteOptions options_;
  std::map<std::uint64_t, std::shared_ptr<Recorder>> recorders_;
};

/// Two nodes that are connected both ways.
struct Pair {
  MeasuredNetwork network;
  std::unique_ptr<TestNode> one = network.node(1);
  std::unique_ptr<TestNode> two = network.node(2);

  Pair() {
    one->set_peers({two.get()});
    two->set_peers({one.get()});
    one->await("both to be active", [&] {
      return network.at(1).measured().is_active && network.at(2).measured().is_active;
    });
  }
};

}  // namespace

TEST_CASE("A round trip leaves out how long the peer held the ping, whatever its clock says",
          "[transport][metrics]") {
  Recorder recorder;
  PeerMeter here(recorder.open_peer({}, {}));
  PeerMeter there(nullptr);
  // The second start lies just before the microseconds wrap around.
  const PeerMeter::Time start{GENERATE(1'000'000us, 4'294'967'000us)};
  const PeerMeter::Time theirs{500h};

  there.on_ping(here.next_ping(start), theirs + 3ms);
  here.on_ping(there.next_ping(theirs + 1003ms), start + 1007ms);
  here.on_ping(there.next_ping(theirs + 2003ms), start + 2007ms);  // it has nothing to echo

  REQUIRE(recorder.measured().round_trips.size() == 1);
  CHECK(recorder.measured().round_trips.front() == Approx(0.007));
}

TEST_CASE("The echo of a ping from before a restart is no round trip", "[transport][metrics]") {
  Recorder recorder;
  PeerMeter meter(recorder.open_peer({}, {}));
  const PeerMeter::Time start{100s};
  (void)meter.next_ping(start);
  meter.on_ping({1, GENERATE(50'000'000U, 200'000'000U)}, start + 1s);
  CHECK(recorder.measured().round_trips.empty());
}

TEST_CASE("Messages, snapshots and round trips are measured at both ends", "[transport][metrics]") {
  Pair pair;
  Recorder& sender = pair.network.at(1);
  Recorder& receiver = pair.network.at(2);

  pair.one->send({testing::append(*pair.one, *pair.two, 1, testing::content(100'000))});
  const SnapshotMeta meta{{Term{1}, Index{1}}, std::make_shared<const Membership>()};
  const auto sent = pair.one->send_snapshot(
      *pair.two, std::make_unique<testing::TestSource>(meta, std::string(300'000, 'x')));
  pair.two->await_messages(2);
  pair.one->await("the snapshot and a round trip", [&] {
    return sender.count(Counter::snapshots_sent) == 1 && !sender.measured().round_trips.empty();
  });

  CHECK(sender.count(Counter::sent_bytes) == Approx(405'000).margin(5'000));
  CHECK(receiver.count(Counter::received_bytes) == Approx(405'000).margin(5'000));
  CHECK(receiver.count(Counter::snapshots_received) == 1);
  CHECK(sender.count(Counter::send_failures) == 0);
  CHECK(receiver.count(Counter::receive_failures) == 0);
}

TEST_CASE("A peer that is down is not active, and each message to it is a failure",
          "[transport][metrics]") {
  Pair pair;
  Recorder& recorder = pair.network.at(1);
  const Envelope message = testing::append(*pair.one, *pair.two, 1, testing::content(1));

  pair.two->kill();
  pair.one->await("a refusal", [&] { return pair.one->state_of(*pair.two) == PeerState::refused; });
  pair.one->send({message, message});
  pair.one->await("the failures", [&] { return recorder.count(Counter::send_failures) == 2; });

  CHECK_FALSE(recorder.measured().is_active);
  CHECK(recorder.count(Counter::disconnections) == 1);
}

TEST_CASE("Damaged frames from a peer are a failure to receive", "[transport][metrics]") {
  MeasuredNetwork network;
  const auto one = network.node(1);
  one->run([](Transport& transport) { transport.set_peers({{NodeId{2}, {}}}); });
  test::RawPeer caller(one->peer_urls()[0]);
  REQUIRE(caller.greet(make_hello(
      {test::kTestCluster, NodeId{2}, StoreId{2}, "n"}, NodeId{1}, StreamKind::messages, {}, 1)));

  caller.write(std::string(wire::kFrameHeaderBytes, 'x'));
  one->await("the failure", [&] { return network.at(1).count(Counter::receive_failures) == 1; });
}

TEST_CASE("The metrics of a peer end when it is removed or the transport stops",
          "[transport][metrics]") {
  Pair pair;
  pair.one->run([](Transport& transport) { transport.set_peers({}); });
  CHECK_FALSE(pair.network.at(1).measured().is_open);
  CHECK(pair.network.at(2).measured().is_open);
  pair.two->stop();
  CHECK_FALSE(pair.network.at(2).measured().is_open);
}

}  // namespace raftkit::transport::peer_metrics_test
