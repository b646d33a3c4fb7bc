// The histories that a node's cluster has replaced, and a transport that tells their replicas so.
#pragma once

#include <memory>
#include <vector>

#include "raftkit/tcp_transport.hpp"

namespace raftkit::transport {

/// One data directory of a replaced history. Its ID was drawn, whereas a cluster ID can repeat.
struct Predecessor {
  ClusterId cluster;  ///< 0 if it is not known, as after a restore
  StoreId store;

  friend bool operator==(const Predecessor&, const Predecessor&) = default;
};

/// Works as make_tcp_transport(), but refuses with history_mismatch a caller from another cluster
/// that runs on one of these directories, or expects one of them here.
[[nodiscard]] std::unique_ptr<Transport> make_successor_transport(
    boost::asio::any_io_executor executor,
    TcpTransportOptions options,
    std::shared_ptr<LogSink> log,
    std::vector<Predecessor> predecessors);

}  // namespace raftkit::transport
