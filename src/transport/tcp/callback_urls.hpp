// Fallback URLs for a peer that is not reachable at the URLs in the membership.
#pragma once

#include "transport/asio.hpp"
#include "transport/http/handshake.hpp"
#include "transport/peer/peer_link.hpp"

namespace raftkit::transport {

/// Returns the URLs that the connecting peer was started with. Loopback addresses are omitted if
/// the connection came from another machine. No URL is derived from the source address
/// `calls_from`, because that could bypass a proxy through which the operator routes all traffic.
[[nodiscard]] CallbackUrls callback_urls(const Hello& caller, const asio::ip::address& calls_from);

}  // namespace raftkit::transport
