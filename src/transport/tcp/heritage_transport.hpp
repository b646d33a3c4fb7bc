// The TCP transport of a member or host that has a data directory.
#pragma once

#include <memory>

#include "raftkit/tcp_transport.hpp"

#include "base/heritage.hpp"

namespace raftkit::transport {

/// Works as make_tcp_transport(), and gives `heritage` to the transport's Encounters.
[[nodiscard]] std::unique_ptr<Transport> make_heritage_transport(
    boost::asio::any_io_executor executor,
    TcpTransportOptions options,
    std::shared_ptr<LogSink> log,
    base::Heritage heritage);

}  // namespace raftkit::transport
