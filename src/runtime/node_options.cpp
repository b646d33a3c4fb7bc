#include <algorithm>
#include <limits>
#include <mutex>
#include <random>
#include <string>

#include "raftkit/node.hpp"

#include "core/membership_changer.hpp"
#include "runtime/driver_options.hpp"

namespace raftkit {

namespace {

using std::chrono::milliseconds;

Error refused(const char* field, const std::string& value, const std::string& why) {
  return {Errc::invalid_option, std::string(field) + " = " + value + ": " + why};
}

std::string show(milliseconds time) {
  return std::to_string(time.count()) + " ms";
}

/// An Entry, and what its payload's memory has beside the payload, less what it counts for anyway.
constexpr std::size_t kEntryMemoryBytes = sizeof(Entry) + 48 - Entry::kOverheadBytes;

/// What travels in one message. Transports have a limit, too: TcpTransportOptions allows 1 GiB.
Result<void> check_size(const char* field, std::size_t bytes) {
  constexpr std::size_t kMax = std::size_t{512} << 20;
  if (bytes >= 1 && bytes <= kMax) return {};
  return refused(field,
                 std::to_string(bytes),
                 "must be from 1 to " + std::to_string(kMax) +
                     ", because it must fit into one message between members");
}

Result<void> check_founding_witnesses(const NodeOptions& options) {
  if (options.bootstrap == nullptr) return {};
  const Membership& founders = *options.bootstrap;
  if (!options.join && founders.is_witness(options.self.id) != options.self.is_witness) {
    return refused("self.is_witness",
                   options.self.is_witness ? "true" : "false",
                   "must be the same as for this node in the bootstrap membership");
  }
  if (!founders.has_witness()) return {};
  const auto valid = core::check(founders);
  return valid ? valid : refused("bootstrap", "with a witness", valid.error().message());
}

}  // namespace

Result<void> NodeOptions::validate() const {
  if (self.id == NodeId{0}) return refused("self.id", "0", "means \"no node\"");
  if (self.store == StoreId{0})
    return refused("self.store", "0", "must be the non-zero ID of the data directory");
  if (const std::size_t bytes = encode(self).size(); bytes > kMaxMembershipBytes) {
    return refused("self",
                   std::to_string(bytes) + " bytes",
                   "name, URLs and attributes of all members together must fit into " +
                       std::to_string(kMaxMembershipBytes));
  }
  if (bootstrap != nullptr && !join && !bootstrap->contains(self.id)) {
    return refused(
        "bootstrap", to_string(self.id), "the bootstrap membership does not contain this node");
  }
  if (bootstrap != nullptr && join && bootstrap->contains(self.id)) {
    return refused("join",
                   to_string(self.id),
                   "the bootstrap membership already contains this node; set join to false");
  }
  if (auto fits = check_founding_witnesses(*this); !fits) return fits;
  if (heartbeat_interval <= milliseconds(0)) {
    return refused("heartbeat_interval", show(heartbeat_interval), "must be positive");
  }
  if (heartbeat_interval > election_timeout / 5) {
    return refused(
        "election_timeout",
        show(election_timeout),
        "must be at least 5 times heartbeat_interval (" + show(heartbeat_interval) + ")");
  }
  if (election_timeout > milliseconds(50'000)) {
    return refused("election_timeout", show(election_timeout), "must be at most 50000 ms");
  }
  if (lease_reads && !check_quorum) {
    return refused("lease_reads", "true", "needs check_quorum");
  }
  if (clock_drift_percent > 90) {
    return refused(
        "clock_drift_percent", std::to_string(clock_drift_percent), "must be at most 90");
  }
  if (request_timeout < milliseconds(0)) {
    return refused("request_timeout", show(request_timeout), "must not be negative");
  }
  if (stall_timeout != milliseconds(0) && stall_timeout < election_timeout) {
    return refused("stall_timeout",
                   show(stall_timeout),
                   "must be 0 or at least election_timeout (" + show(election_timeout) + ")");
  }
  if (worker_spin.count() < 0 || worker_spin > std::chrono::seconds(1)) {
    return refused(
        "worker_spin", std::to_string(worker_spin.count()) + " us", "must be from 0 to 1000000 us");
  }
  if (auto fits = check_size("max_command_bytes", max_command_bytes); !fits) return fits;
  if (auto fits = check_size("max_append_bytes", max_append_bytes); !fits) return fits;
  if (auto fits = check_size("max_request_bytes", max_request_bytes); !fits) return fits;
  if (health.check_interval < milliseconds(0))
    return refused("health.check_interval", show(health.check_interval), "must not be negative");
  if (health.check_bytes_per_second == 0)
    return refused("health.check_bytes_per_second", "0", "must be positive");
  if (snapshot_count == 0) return refused("snapshot_count", "0", "must be positive");
  return {};
}

namespace runtime {

/// Making a device asks the CPU for its features, which is slow in a virtual machine.
std::uint64_t draw_number() {
  static std::mutex mutex;  // guards the device
  static std::random_device device;
  const std::lock_guard lock(mutex);
  return (std::uint64_t{device()} << 32) | device();
}

RequestOptions take_request_options(NodeOptions& given) {
  return {.self = given.self.id,
          .first_id = draw_number() / 2,  // far from the largest number
          .timeout_ticks =
              static_cast<std::uint32_t>(given.election_timeout / given.heartbeat_interval),
          .max_bytes = given.max_request_bytes,
          .max_pending = given.max_pending_requests,
          .answer = std::exchange(given.answer, nullptr)};
}

driver::DriverOptions driver_options(const NodeOptions& given,
                                     StateMachineKind kind,
                                     std::uint64_t incarnation) {
  const auto ticks = [&](milliseconds time) {
    constexpr auto kMost = std::numeric_limits<std::uint32_t>::max();
    return static_cast<std::uint32_t>(
        std::min<std::int64_t>(time / given.heartbeat_interval, kMost));
  };
  const milliseconds request_timeout = given.request_timeout > milliseconds(0)
                                           ? given.request_timeout
                                           : milliseconds(5'000) + 2 * given.election_timeout;
  driver::DriverOptions options;
  options.raft.id = given.self.id;
  options.raft.seed = given.seed ? *given.seed : draw_number();
  options.raft.election_timeout_ticks = ticks(given.election_timeout);
  options.raft.heartbeat_interval_ticks = 1;
  options.raft.pre_vote = given.pre_vote;
  options.raft.check_quorum = given.check_quorum;
  options.raft.priority = given.priority;
  if (given.lease_reads) {
    options.raft.lease_reads = LeaseReads::by_clock;
    // A voter counts its ticks from some moment between two of them, and a tick may come late by
    // almost one interval: so two fewer.
    const std::chrono::nanoseconds promised =
        (options.raft.election_timeout_ticks - 2) * given.heartbeat_interval;
    options.lease_nanoseconds =
        static_cast<std::uint64_t>(promised.count()) / 100 * (100 - given.clock_drift_percent);
  }
  options.promote_learners = given.promote_learners;
  options.raft.storage_mode = StorageMode::asynchronous;
  options.raft.max_append_bytes = given.max_append_bytes;
  options.raft.max_inflight_messages = given.max_inflight_messages;
  options.raft.max_inflight_bytes = given.max_inflight_bytes;
  options.raft.max_uncommitted_bytes = given.max_uncommitted_bytes;
  options.raft.log_window_bytes = given.log_window_bytes;
  options.raft.entry_memory_bytes = kEntryMemoryBytes;
  options.self = given.self;
  options.self.settings.promise_milliseconds =
      given.lease_reads ? static_cast<std::uint64_t>(given.election_timeout.count()) : 0;
  options.tick_milliseconds = static_cast<std::uint32_t>(given.heartbeat_interval.count());
  options.kind = kind;
  options.held_level = given.held_level;
  options.awaits_all_founders = given.await_initial_members;
  options.withdraws_verdict = given.withdraw_verdict;
  options.waits_with_verdict = given.wait_with_verdict;
  options.incarnation = incarnation;
  options.request_timeout_ticks = std::max(1U, ticks(request_timeout));
  options.stall_timeout_ticks =
      ticks(given.stall_timeout > milliseconds(0)
                ? given.stall_timeout
                : std::max(2 * given.election_timeout, milliseconds(1'000)));
  options.max_pending_bytes = given.max_pending_bytes;
  options.max_pending_reads = given.max_pending_reads;
  options.max_batch_bytes = given.max_append_bytes;
  options.frequent_writes_per_tick =
      1 + static_cast<std::uint32_t>(given.heartbeat_interval.count()) /
              driver::Outgoing::kLongestWaitMilliseconds;
  options.snapshots = {.snapshot_count = given.snapshot_count,
                       .snapshot_bytes = given.snapshot_bytes,
                       .retained_entries = given.retained_entries,
                       .retained_bytes = given.retained_bytes,
                       .max_retained_bytes = given.max_retained_bytes};
  return options;
}

}  // namespace runtime

}  // namespace raftkit
