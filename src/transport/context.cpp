#include "transport/context.hpp"

namespace raftkit::transport {

namespace {

void deliver_to_group(GroupHandler& handler, wire::Exchange exchange) {
  if (auto* request = std::get_if<wire::Exchange::Request>(&exchange.content))
    return handler.on_group_request(
        exchange.group, exchange.from, exchange.id, std::move(request->body));
  auto& reply = std::get<wire::Exchange::Reply>(exchange.content);
  handler.on_group_reply(exchange.group, exchange.from, exchange.id, std::move(reply.outcome));
}

}  // namespace

void report(const ContextPtr& context, PeerReport report) {
  asio::post(context->executor, [context, report = std::move(report)]() mutable {
    if (context->handler != nullptr) context->handler->on_peer(std::move(report));
  });
}

void report_drained(const ContextPtr& context, NodeId peer) {
  asio::post(context->executor, [context, peer] {
    if (context->group_handler != nullptr) context->group_handler->on_drained(peer);
  });
}

void deliver(const TransportContext& context, wire::Exchange exchange) {
  if (exchange.group != GroupId{}) {
    if (context.group_handler != nullptr)
      deliver_to_group(*context.group_handler, std::move(exchange));
    return;
  }
  if (context.request_handler == nullptr) return;
  if (auto* request = std::get_if<wire::Exchange::Request>(&exchange.content)) {
    return context.request_handler->on_request(
        exchange.from, exchange.id, std::move(request->body));
  }
  auto& reply = std::get<wire::Exchange::Reply>(exchange.content);
  context.request_handler->on_reply(exchange.from, exchange.id, std::move(reply.outcome));
}

}  // namespace raftkit::transport
