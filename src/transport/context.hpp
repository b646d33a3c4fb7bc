// What the parts of one transport share.
#pragma once

#include <map>
#include <memory>

#include "raftkit/group_transport.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/request_transport.hpp"
#include "raftkit/transport.hpp"

#include "transport/asio.hpp"
#include "transport/peer/peer_meter.hpp"
#include "transport/protocol_versions.hpp"
#include "wire/exchange.hpp"

namespace raftkit::transport {

/// The other side of a connection, as it introduced itself.
struct Sender {
  NodeId node;
  StoreId store;
};

/// Owner: the executor; `executor` and `log` never change.
struct TransportContext {
  TransportContext(asio::any_io_executor the_executor, std::shared_ptr<LogSink> the_log)
      : executor(std::move(the_executor)), log(std::move(the_log)) {}

  /// Null if that node is not a peer, or this kind of transport measures nothing.
  [[nodiscard]] PeerMeter* meter(NodeId peer) {
    const auto at = meters.find(peer);
    return at == meters.end() ? nullptr : &at->second;
  }
  void count(NodeId peer, PeerCounterMetric counter, std::uint64_t amount = 1) {
    if (PeerMeter* const its = meter(peer)) its->add(counter, amount);
  }
  /// Returns the protocol versions that this transport offers and accepts.
  [[nodiscard]] VersionRange versions() const {
    return group_handler == nullptr ? kSupportedVersions : kHostVersions;
  }

  asio::any_io_executor executor;
  std::shared_ptr<LogSink> log;
  LocalIdentity identity;                     ///< from start() on
  TransportHandler* handler = nullptr;        ///< from start() to stop()
  RequestHandler* request_handler = nullptr;  ///< until stop(), and only if the node wants requests
  GroupHandler* group_handler = nullptr;      ///< until stop(), and only on a host
  std::map<NodeId, PeerMeter> meters;
};

using ContextPtr = std::shared_ptr<TransportContext>;

/// Tells the handler, but not from inside the call that leads here.
void report(const ContextPtr& context, PeerReport report);

/// Calls GroupHandler::on_drained(), but not from inside the call that leads here.
void report_drained(const ContextPtr& context, NodeId peer);

/// Hands a request or a reply that has arrived to its handler, if there is one.
void deliver(const TransportContext& context, wire::Exchange exchange);

}  // namespace raftkit::transport
