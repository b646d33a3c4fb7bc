// Learners, peer URLs and stalls, as an embedder of Node sees them.
#include <atomic>
#include <future>
#include <string>
#include <thread>

#include "unit/runtime/alone.hpp"

namespace raftkit::members_test {

namespace {

using test::Cluster;

test::Reply<NodeId> add_learner(Node& node, const std::string& urls) {
  std::promise<test::Reply<NodeId>> done;
  node.async_add_learner(urls, [&](error_code code, NodeId id) { done.set_value({code, id}); });
  return test::get(done.get_future());
}

error_code promote(Node& node, NodeId learner) {
  std::promise<error_code> done;
  node.async_promote(learner, [&](error_code code) { done.set_value(code); });
  return test::get(done.get_future());
}

error_code change_one(Node& node, MemberOperation operation, const Member& member) {
  std::promise<error_code> done;
  node.async_change_membership(
      {.steps = {{operation, member}}},
      [&](error_code code, const MembershipPtr&) { done.set_value(code); });
  return test::get(done.get_future());
}

/// A cluster of one member with the TCP transport, on a thread of its own.
class Launched {
 public:
  Launched() : instance_(launch(context_.get_executor(), alone_.options())) {
    REQUIRE(instance_);
    thread_ = std::thread([this] { context_.run(); });
  }
  ~Launched() {
    context_.stop();
    thread_.join();
  }
  Launched(const Launched&) = delete;
  Launched(Launched&&) = delete;
  Launched& operator=(const Launched&) = delete;
  Launched& operator=(Launched&&) = delete;

  Node& node() { return (*instance_)->node(); }

 private:
  test::Alone alone_;
  boost::asio::io_context context_;
  Result<std::unique_ptr<Instance>> instance_;
  std::thread thread_;
};

/// Three voters, and the learner 4, which has not started.
struct WithLearner {
  WithLearner() {
    cluster.start_all();
    follower = &cluster.node(cluster.somebody_else(cluster.await_leader()));
    // The loopback transport takes any text for an address.
    REQUIRE_FALSE(change_one(
        *follower, MemberOperation::make_learner, {.id = NodeId{4}, .peer_urls = {"four"}}));
  }

  /// The learner's, as the leader shows it.
  auto progress() {
    const std::uint64_t leader = cluster.await_leader();
    cluster.barrier(leader);
    const NodeStatus status = cluster.node(leader).status();
    CHECK(cluster.node(leader % 3 + 1).status().followers.empty());
    REQUIRE(status.followers.size() == 3);
    REQUIRE(status.followers.back().node == NodeId{4});
    return status.followers.back();
  }

  Cluster cluster{3, [](NodeOptions& options) { options.promote_learners = false; }};
  Node* follower = nullptr;
};

}  // namespace

TEST_CASE("Over TCP a new peer URL must be usable", "[runtime]") {
  Launched launched;
  Node& node = launched.node();

  for (const char* bad : {"notaurl",
                          "127.0.0.1:17003",
                          "http://127.0.0.1",
                          "http://127.0.0.1:0",
                          "http://127.0.0.1:1,ftp://127.0.0.1:2"}) {
    CAPTURE(bad);
    CHECK(add_learner(node, bad).code == Errc::invalid_argument);
  }
  CHECK(change_one(node, MemberOperation::make_voter, {.id = NodeId{9}}) == Errc::invalid_argument);
  CHECK(change_one(node, MemberOperation::update, {.id = node.status().id, .peer_urls = {"x"}}) ==
        Errc::invalid_argument);
  CHECK(node.status().membership->members.size() == 1);
}

TEST_CASE("Over TCP a new peer URL must not be in use, however it is spelt", "[runtime]") {
  Launched launched;
  Node& node = launched.node();
  const std::string own = node.status().membership->members.front().peer_urls.front();

  CHECK(add_learner(node, own).code == Errc::already_exists);
  CHECK(add_learner(node, own + "/").code == Errc::already_exists);
  CHECK_FALSE(add_learner(node, "http://localhost:1").code);
  CHECK(add_learner(node, "HTTP://LocalHost:1").code == Errc::already_exists);
}

TEST_CASE("A learner that has not started is not promoted, and the leader shows why", "[runtime]") {
  WithLearner with;

  CHECK(add_learner(*with.follower, "four").code == Errc::already_exists);
  CHECK(promote(*with.follower, NodeId{4}) == Errc::not_caught_up);
  CHECK(with.progress().match == Index{0});
  CHECK_FALSE(with.progress().connected);
}

TEST_CASE("A learner is promoted once it runs, and the leader shows its progress", "[runtime]") {
  WithLearner with;
  const Index commit = with.follower->status().commit;
  with.cluster.add(4);
  with.cluster.start(4);
  REQUIRE(
      with.cluster.await([](const auto& all) { return all.contains(4) && all.at(4).published; }));

  CHECK_FALSE(promote(*with.follower, NodeId{4}));
  CHECK(with.progress().match >= commit);
  CHECK(with.progress().connected);
}

TEST_CASE("A leader whose log hangs reports the stall and gives way", "[runtime]") {
  std::atomic<std::uint64_t> hung = 0;
  Cluster cluster(3,
                  [](NodeOptions& options) { options.stall_timeout = options.election_timeout; });
  std::promise<void> release;  // its destruction frees the disk's thread before the nodes end
  const auto released = release.get_future().share();
  const auto hang = [&hung, released](std::uint64_t id) {
    if (hung == id) released.wait();
    return Result<void>();
  };
  for (const std::uint64_t id : {1U, 2U, 3U})
    cluster.before_log(id, [hang, id] { return hang(id); });
  cluster.start_all();
  const std::uint64_t old = cluster.await_leader();
  const std::uint64_t other = cluster.somebody_else(old);

  hung = old;
  CHECK_FALSE(test::get(cluster.propose(other, "a")).code);

  REQUIRE(cluster.await([&](const Cluster::Statuses& all) {
    return all.at(old).stalled && all.at(other).leader.value_or(NodeId{old}) != NodeId{old};
  }));
  CHECK(
      cluster.lines(old).contain("leader_gives_way: this leader is transferring leadership because "
                                 "the log's disk has stalled"));
  CHECK_FALSE(test::get(cluster.read(other)).code);
  release.set_value();
  CHECK(cluster.await([&](const Cluster::Statuses& all) { return !all.at(old).stalled; }));
}

}  // namespace raftkit::members_test
