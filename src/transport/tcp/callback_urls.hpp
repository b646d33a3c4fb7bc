// Where a caller may be called back, should it not be where the members know it.
#pragma once

#include "transport/asio.hpp"
#include "transport/http/handshake.hpp"
#include "transport/peer/peer_link.hpp"

namespace raftkit::transport {

/// What the caller gives, but for addresses such as localhost if the call came from another
/// machine; and the ports on which it listens at the address from which it calls, because who moves
/// a member does not always tell it so.
[[nodiscard]] CallbackUrls callback_urls(const Hello& caller, const asio::ip::address& calls_from);

}  // namespace raftkit::transport
