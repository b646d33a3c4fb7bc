// The checks of a host's options, and their conversion for the engine.
#include <algorithm>
#include <memory>
#include <string>

#include "raftkit/detail/text.hpp"

#include "runtime/driver_options.hpp"
#include "runtime/group_manager.hpp"

namespace raftkit {

namespace {

Result<void> check_range(const char* field,
                         std::uint64_t value,
                         std::uint64_t least,
                         std::optional<std::uint64_t> most = {}) {
  if (value >= least && (!most || value <= *most)) return {};
  const std::string bound =
      most ? format_text("from {} to {}", least, *most) : "at least " + std::to_string(least);
  return Error(Errc::invalid_option, format_text("{} = {}: must be {}", field, value, bound));
}

}  // namespace

Result<void> HostOptions::validate() const {
  constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20;
  for (const Result<void>& checked : {runtime::node_options_of(*this).validate(),
                                      check_range("apply_threads", apply_threads, 1, 256),
                                      check_range("max_log_bytes", max_log_bytes, mebibyte),
                                      check_range("max_held_bytes", max_held_bytes, mebibyte),
                                      check_range("max_groups", max_groups, 1),
                                      check_range("max_waking", max_waking, 1),
                                      check_range("max_snapshots", max_snapshots, 1)}) {
    if (!checked) return checked;
  }
  if (restart_pause.count() < 0)
    return Error(Errc::invalid_option,
                 format_text("restart_pause = {} ms: must not be negative", restart_pause.count()));
  return {};
}

NodeOptions Host::node_options() const {
  return runtime::node_options_of(impl_->options());
}

MembershipPtr founding_membership(const std::vector<Member>& hosts) {
  std::map<NodeId, Member> sorted;
  for (const Member& host : hosts)
    sorted.emplace(
        host.id, Member{.id = host.id, .peer_urls = host.peer_urls, .is_witness = host.is_witness});
  Membership membership;
  for (auto& [id, member] : sorted) {
    std::sort(member.peer_urls.begin(), member.peer_urls.end());
    membership.voters.push_back(id);
    membership.members.push_back(std::move(member));
  }
  return std::make_shared<const Membership>(std::move(membership));
}

namespace runtime {

NodeOptions node_options_of(const HostOptions& host) {
  NodeOptions node;
  node.cluster = host.cluster;
  node.self = host.self;
  node.heartbeat_interval = host.heartbeat_interval;
  node.election_timeout = host.election_timeout;
  node.worker_spin = host.worker_spin;
  node.health = host.health;
  return node;
}

EngineOptions engine_options(const HostOptions& options) {
  const Member& self = options.self;
  const auto ticks = options.election_timeout / options.heartbeat_interval;
  return {
      .hub = {.self = self.id,
              .is_hosted = true,
              .epoch = draw_number(),
              .election_timeout_ticks = static_cast<std::uint32_t>(ticks),
              .tick_milliseconds = static_cast<std::uint32_t>(options.heartbeat_interval.count()),
              .max_log_bytes = options.max_log_bytes,
              .max_held_bytes = options.max_held_bytes,
              .max_groups = options.max_groups,
              .max_waking = options.max_waking,
              .max_snapshots = options.max_snapshots,
              .balance_leaders = options.balance_leaders,
              .rank = options.rank},
      .identity = {options.cluster, self.id, self.store, self.name, self.peer_urls},
      .heartbeat_interval = options.heartbeat_interval,
      .apply_threads = options.apply_threads,
      .worker_spin = options.worker_spin,
      .health = options.health,
      .remedies = &driver::kHostRemedies};
}

Result<void> check_group_options(const NodeOptions& group, const HostOptions& host) {
  const char* differing = nullptr;
  if (group.election_timeout != host.election_timeout) differing = "election_timeout";
  if (group.heartbeat_interval != host.heartbeat_interval) differing = "heartbeat_interval";
  if (group.self.store != host.self.store) differing = "self.store";
  if (group.cluster != host.cluster) differing = "cluster";
  if (differing == nullptr) return group.validate();
  return Error(
      Errc::invalid_option,
      std::string(differing) + " of a group must be the host's: begin with Host::node_options()");
}

}  // namespace runtime

}  // namespace raftkit
