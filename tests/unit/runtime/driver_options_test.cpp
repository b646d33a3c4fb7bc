// Each option reaches the part that it is for: no two values are equal, so that none stands for
// another.
#include "runtime/driver_options.hpp"

#include <array>
#include <chrono>

#include <catch2/catch.hpp>

namespace raftkit::test {

namespace {

using std::chrono::milliseconds;

NodeOptions distinct() {
  NodeOptions options;
  options.self.id = NodeId{11};
  options.self.store = StoreId{12};
  options.self.name = "thirteen";
  options.heartbeat_interval = milliseconds(100);
  options.election_timeout = milliseconds(1'400);
  options.priority = 15;
  options.request_timeout = milliseconds(1'600);
  options.snapshot_count = 17;
  options.snapshot_bytes = 18;
  options.retained_entries = 19;
  options.retained_bytes = 20;
  options.max_append_bytes = 21;
  options.max_inflight_messages = 22;
  options.max_inflight_bytes = 23;
  options.max_uncommitted_bytes = 24;
  options.max_pending_bytes = 25;
  options.max_pending_reads = 26;
  options.log_window_bytes = 27;
  options.seed = 28;
  options.max_request_bytes = 29;
  options.max_pending_requests = 30;
  options.max_command_bytes = 31;
  return options;
}

}  // namespace

TEST_CASE("The stall timeout is twice the election timeout and at least a second, unless it is set",
          "[runtime]") {
  NodeOptions options = distinct();
  const auto ticks = [&] {
    return runtime::driver_options(options, StateMachineKind::on_disk).stall_timeout_ticks;
  };
  CHECK(ticks() == 28);
  options.heartbeat_interval = milliseconds(10);
  options.election_timeout = milliseconds(100);
  CHECK(ticks() == 100);
  options.stall_timeout = milliseconds(100);
  CHECK(ticks() == 10);
  CHECK(options.validate());
  options.stall_timeout = milliseconds(99);
  CHECK(options.validate().error() == Errc::invalid_option);
}

TEST_CASE("The driver gets each of a node's options", "[runtime]") {
  const auto options = runtime::driver_options(distinct(), StateMachineKind::on_disk);

  CHECK(options.self.name == "thirteen");
  CHECK(options.kind == StateMachineKind::on_disk);
  CHECK(options.request_timeout_ticks == 16);
  CHECK(options.snapshots.snapshot_count == 17);
  CHECK(options.snapshots.snapshot_bytes == 18);
  CHECK(options.snapshots.retained_entries == 19);
  CHECK(options.snapshots.retained_bytes == 20);
  CHECK(options.max_batch_bytes == 21);
  CHECK(options.max_pending_bytes == 25);
  CHECK(options.max_pending_reads == 26);
  CHECK(options.lease_nanoseconds == 0);
}

TEST_CASE("Requests beside the log get each of their options", "[runtime]") {
  NodeOptions given = distinct();
  const auto options = runtime::take_request_options(given);

  CHECK(options.self == NodeId{11});
  CHECK(options.timeout_ticks == 14);
  CHECK(options.max_bytes == 29);
  CHECK(options.max_pending == 30);
}

TEST_CASE("The core gets each of a node's options", "[runtime]") {
  const RaftOptions raft = runtime::driver_options(distinct(), StateMachineKind::in_memory).raft;

  CHECK(raft.id == NodeId{11});
  CHECK(raft.election_timeout_ticks == 14);
  CHECK(raft.heartbeat_interval_ticks == 1);
  CHECK(raft.priority == 15);
  CHECK(raft.max_append_bytes == 21);
  CHECK(raft.max_inflight_messages == 22);
  CHECK(raft.max_inflight_bytes == 23);
  CHECK(raft.max_uncommitted_bytes == 24);
  CHECK(raft.log_window_bytes == 27);
  CHECK(raft.seed == 28);
  CHECK(raft.storage_mode == StorageMode::asynchronous);
  CHECK(raft.lease_reads == LeaseReads::off);
  CHECK(raft.entry_memory_bytes > 0);
}

TEST_CASE("What a node does not want is off for the driver and the core", "[runtime]") {
  const auto of = [](const NodeOptions& options) {
    const auto made = runtime::driver_options(options, StateMachineKind::in_memory);
    return std::array{made.raft.pre_vote, made.raft.check_quorum, made.promote_learners};
  };
  NodeOptions options = distinct();
  CHECK(of(options) == std::array{true, true, true});
  options.pre_vote = false;
  CHECK(of(options) == std::array{false, true, true});
  options.check_quorum = false;
  CHECK(of(options) == std::array{false, false, true});
  options.promote_learners = false;
  CHECK(of(options) == std::array{false, false, false});
}

TEST_CASE("A lease is shorter than an election timeout, by two ticks and by what clocks may drift",
          "[runtime]") {
  NodeOptions options = distinct();
  options.lease_reads = true;
  options.clock_drift_percent = 25;

  const auto made = runtime::driver_options(options, StateMachineKind::in_memory);

  CHECK(made.raft.lease_reads == LeaseReads::by_clock);
  CHECK(made.lease_nanoseconds == 900'000'000);  // of 1.4 s
}

TEST_CASE("Without a time for requests they wait for two elections and five seconds", "[runtime]") {
  NodeOptions options = distinct();
  options.request_timeout = milliseconds(0);
  CHECK(runtime::driver_options(options, StateMachineKind::in_memory).request_timeout_ticks == 78);
}

}  // namespace raftkit::test
