// The translation of etcd's options into the options of a node and of its transport.
#pragma once

#include "raftkit/config_member.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/node.hpp"
#include "raftkit/tcp_transport.hpp"

namespace raftkit::assembly {

/// Completes and validates `options`, and logs what an operator should know about them. A command
/// line has passed these checks already, but options that an application filled in have not.
/// Errors: invalid_option.
[[nodiscard]] Result<void> complete_and_validate(config::MemberOptions& options, LogSink& log);

/// Copies the options that concern elections and snapshots to `node`, but not the timing.
void apply_group_settings(const config::MemberOptions& member, NodeOptions& node);

/// Returns the options of a transport that carries everything that a node with `node` sends.
[[nodiscard]] TcpTransportOptions transport_settings(const config::MemberOptions& member,
                                                     const NodeOptions& node,
                                                     const TlsOptions& tls);

}  // namespace raftkit::assembly
