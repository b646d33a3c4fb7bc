// Where a caller may be called back, should it not be where the members know it.
#pragma once

#include "transport/asio.hpp"
#include "transport/http/handshake.hpp"
#include "transport/peer/peer_link.hpp"

namespace raftkit::transport {

/// The URLs that the caller was started with, except for addresses such as localhost if the call
/// came from another machine. Nothing is guessed from `calls_from`: a port at that address may lie
/// behind a relay that the operator wants all traffic to pass.
[[nodiscard]] CallbackUrls callback_urls(const Hello& caller, const asio::ip::address& calls_from);

}  // namespace raftkit::transport
