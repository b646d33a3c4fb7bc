#include "assembly/member_settings.hpp"

#include <algorithm>
#include <chrono>

#include "raftkit/config.hpp"

namespace raftkit::assembly {

namespace {

constexpr std::size_t kMessageOverhead = std::size_t{1} << 20;

}  // namespace

Result<void> complete_and_validate(config::MemberOptions& options, LogSink& log) {
  config::log_notices(log, config::complete(options));
  if (options.unsafe_no_fsync)
    log.log(LogLevel::warn,
            "unsafe_no_fsync",
            "fsync is disabled, so no write is durable: if this machine loses power, remove this "
            "member from the cluster, and add it again with an empty --data-dir");
  return config::validate(options);
}

void apply_group_settings(const config::MemberOptions& member, NodeOptions& node) {
  node.pre_vote = member.pre_vote;
  node.shorten_first_wait = member.initial_election_tick_advance;
  node.snapshot_count = member.snapshot_count;
  node.retained_entries = member.snapshot_catchup_entries;
  node.promote_learners = false;  // In etcd, the operator promotes learners.
}

TcpTransportOptions transport_settings(const config::MemberOptions& member,
                                       const NodeOptions& node,
                                       const TlsOptions& tls) {
  TcpTransportOptions transport;
  const std::size_t largest =
      std::max({node.max_command_bytes, node.max_append_bytes, node.max_request_bytes});
  transport.max_message_bytes = std::max(transport.max_message_bytes, largest + kMessageOverhead);
  transport.listen_urls = config::texts(member.listen_peer_urls);
  transport.tls = tls;
  transport.checks_certificate_hosts = !member.skip_peer_san_verification;
  transport.dial_timeout =
      std::chrono::milliseconds(1000) + std::chrono::milliseconds(member.election_timeout);
  transport.snapshot_bytes_per_second = member.snapshot_bytes_per_second;
  return transport;
}

}  // namespace raftkit::assembly
