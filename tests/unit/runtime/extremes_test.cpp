// What an embedder or a system does only once: nodes that never run, no thread left, absurd
// options.
#include <chrono>
#include <limits>
#include <sys/resource.h>

#include "driver/snapshotter.hpp"
#include "support/no_threads.hpp"
#include "support/temporary_directory.hpp"
#include "unit/runtime/cluster.hpp"

namespace extremes_test {

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using std::chrono::milliseconds;

namespace {

constexpr std::uint64_t kMost = std::numeric_limits<std::uint64_t>::max();

/// A cluster of one whose executor runs when the test says so.
struct Lone {
  Lone() {
    auto membership = std::make_shared<Membership>();
    membership->voters = {NodeId{1}};
    membership->members = {{NodeId{1}, "", {}, {}, {}}};
    options.self = {NodeId{1}, "n1", {}, StoreId{1}, {}};
    options.bootstrap = std::move(membership);
    options.heartbeat_interval = milliseconds(10);
    options.election_timeout = milliseconds(100);
  }
  Result<std::unique_ptr<Node>> make() {
    return Node::create(context.get_executor(),
                        options,
                        {.log = storage::make_memory_log_storage(),
                         .snapshots = storage::make_memory_snapshot_store(),
                         .transport = transport,
                         .state_machine = machine,
                         .log_sink = nullptr,
                         .metrics = nullptr});
  }

  boost::asio::io_context context;
  LoopbackNetwork network;
  Machine machine;
  NodeOptions options;
  TransportFactory transport = [this](boost::asio::any_io_executor strand) {
    return network.make_transport(std::move(strand));
  };
};

}  // namespace

TEST_CASE("A node that is destroyed before its executor has run leaves nothing to do",
          "[runtime]") {
  Lone lone;
  auto node = lone.make();
  REQUIRE(node);
  std::vector<error_code> answers;
  const auto note = [&](error_code code, const auto&...) { answers.push_back(code); };
  (*node)->async_propose(Bytes::copy_of("a"), note);
  (*node)->async_read_index(note);
  (*node)->async_change_membership({}, note);
  (*node)->async_transfer_leadership(std::nullopt, note);
  (*node)->async_stop(note);

  node->reset();
  lone.context.run();

  // All are answered: the stop with success.
  REQUIRE(answers.size() == 5);
  CHECK(std::count(answers.begin(), answers.end(), Errc::stopped) == 4);
  CHECK(std::count(answers.begin(), answers.end(), error_code{}) == 1);
}

TEST_CASE("Without a thread to be had nothing begins, and nothing throws", "[runtime]") {
  const TemporaryDirectory directory;
  Lone lone;
  const NoThreads none;
  const auto is_refused = [](const auto& made) {
    return !made && made.error() == Errc::overloaded &&
           made.error().message().find("cannot start a thread") != std::string::npos;
  };

  CHECK(is_refused(lone.make()));
  CHECK(is_refused(
      storage::open_wal_log_storage(storage::posix_disk(), {.directory = directory / "wal"})));
  CHECK(is_refused(
      storage::open_leveldb_log_storage(storage::posix_disk(), {.directory = directory / "log"})));
}

TEST_CASE("A node has its threads from the beginning", "[runtime]") {
  Lone lone;
  auto node = lone.make();
  REQUIRE(node);
  const NoThreads none;
  std::optional<error_code> answer;
  (*node)->async_propose(Bytes::copy_of("a"), [&](error_code code, const ProposeResult&) {
    answer = code;
    lone.context.stop();
  });

  lone.context.run_for(kPatience);

  CHECK(answer == error_code{});
}

TEST_CASE("A null pointer for a transport is refused", "[runtime]") {
  Lone lone;
  lone.transport = [](const boost::asio::any_io_executor&) { return nullptr; };
  const auto node = lone.make();
  REQUIRE_FALSE(node);
  CHECK(node.error() == Errc::invalid_argument);
}

TEST_CASE("A change of the members that no message could carry is refused", "[runtime]") {
  Cluster cluster(1, [](NodeOptions& options) { options.max_command_bytes = 10; });
  cluster.start_all();
  const auto change = [&](std::size_t context_bytes, std::size_t url_bytes) {
    MembershipChange requested;
    requested.steps.push_back(
        {MemberOperation::update, {NodeId{1}, "", {std::string(url_bytes, 'u')}, {}, {}}});
    requested.context = Bytes::copy_of(std::string(context_bytes, 'c'));
    std::promise<error_code> done;
    cluster.node(1).async_change_membership(
        requested, [&](error_code code, const MembershipPtr&) { done.set_value(code); });
    return get(done.get_future());
  };

  CHECK(change(11, 1) == Errc::command_too_large);
  CHECK(change(1, kMaxMembershipBytes) == Errc::command_too_large);
  CHECK(change(10, 100) == error_code{});
}

TEST_CASE("Attributes that no snapshot could hold are refused", "[runtime]") {
  Lone lone;
  lone.options.self.attributes = {{"text", std::string(kMaxMembershipBytes, 'x')}};
  const auto node = lone.make();
  REQUIRE_FALSE(node);
  CHECK(node.error() == Errc::invalid_option);
}

TEST_CASE("Options that are as good as infinite do not begin at 0 again", "[runtime]") {
  Lone lone;
  lone.options.request_timeout = lone.options.heartbeat_interval * (std::int64_t{1} << 32);
  lone.options.snapshot_count = kMost;
  auto node = lone.make();
  REQUIRE(node);
  std::optional<error_code> answer;
  (*node)->async_propose(Bytes::copy_of("a"), [&](error_code code, const ProposeResult&) {
    answer = code;
    lone.context.stop();
  });
  lone.context.run_for(kPatience);
  CHECK(answer == error_code{});

  // Five times this is 4.
  lone.options.heartbeat_interval = milliseconds(kMost / 5 + 1);
  CHECK(lone.options.validate().error() == Errc::invalid_option);

  CHECK(driver::saturated_product(20, kMost / 20 + 1) == kMost);
  CHECK(driver::saturated_product(20, 5) == 100);
}

TEST_CASE("Commands are applied on the node's strand only if the embedder allows it", "[runtime]") {
  Lone lone;
  lone.options.apply_on_strand = GENERATE(false, true);
  bool was_here = false;
  lone.machine.before_apply = [&] {
    was_here = lone.context.get_executor().running_in_this_thread();
  };
  const auto node = lone.make().value();

  node->async_propose(Bytes::copy_of("a"), [&](error_code, const auto&) { lone.context.stop(); });
  lone.context.run();

  CHECK(lone.machine.applied() == std::vector<std::string>{"a"});
  CHECK(was_here == lone.options.apply_on_strand);
}

TEST_CASE("With worker_spin the apply worker does not sleep between commits", "[runtime]") {
  constexpr long commits = 200;
  Lone lone;
  lone.options.worker_spin = std::chrono::seconds(1);
  rusage apply_worker{};
  lone.machine.before_apply = [&] { ::getrusage(RUSAGE_THREAD, &apply_worker); };
  const auto node = lone.make().value();

  for (long answered = 0; answered < commits;) {
    const long goal = answered + 1;
    node->async_propose(Bytes::copy_of("a"), [&](error_code, const auto&) { ++answered; });
    while (answered < goal)
      lone.context.run_one();
  }

  const long sleeps = apply_worker.ru_nvcsw;
  CHECK(sleeps < commits / 2);
}

TEST_CASE("The strand applies nothing while the apply worker uses the state machine", "[runtime]") {
  Lone lone;
  lone.options.apply_on_strand = true;
  const auto node = lone.make().value();
  std::size_t seen = 1;

  const auto propose_meanwhile = [&] {
    const Index last = node->status().last;
    node->async_propose(Bytes::copy_of("a"), [&](error_code, const auto&) { lone.context.stop(); });
    while (node->status().commit <= last)
      std::this_thread::yield();
    return seen = lone.machine.applied().size();
  };
  while (!node->status().published)
    lone.context.run_one();
  node->async_read(propose_meanwhile, [](error_code, std::size_t) {});
  lone.context.run();

  CHECK(seen == 0);
  CHECK(lone.machine.applied() == std::vector<std::string>{"a"});
}

}  // namespace extremes_test
