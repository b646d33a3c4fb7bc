#include "runtime/host_requests.hpp"

#include <vector>

#include "raftkit/host_types.hpp"

#include "runtime/engine.hpp"

namespace raftkit::runtime {

bool HostRequests::is_self(NodeId host) const {
  return host == engine_.options().hub.self;
}

bool HostRequests::can_reach(NodeId host) const {
  const hub::Links& links = engine_.hub().links();
  return !is_stopped_ &&
         (is_self(host) || (links.connection(host) != nullptr && links.is_heard(host)));
}

void HostRequests::ask(
    NodeId host, Topic topic, const Bytes& request, std::uint64_t timeout_ticks, Reply done) {
  if (!can_reach(host)) return done(is_stopped_ ? Errc::stopped : Errc::peer_unreachable);
  // The epoch keeps a reply to the previous process from matching.
  const std::uint64_t id =
      (engine_.options().hub.epoch + ++count_) << 8U | static_cast<std::uint8_t>(topic);
  pending_.emplace(id, Pending{host, now_ + timeout_ticks + 1, std::move(done)});
  if (is_self(host)) return on_request(host, id, request);
  if (const auto sent = engine_.send_request(kHostListGroup, host, id, request); !sent)
    on_reply(host, id, sent.error());
}

void HostRequests::on_request(NodeId from, std::uint64_t id, const Bytes& request) {
  auto reply = [this, from, id](Result<Bytes> outcome) {
    if (is_stopped_) return;
    if (is_self(from)) return on_reply(from, id, std::move(outcome));
    const auto sent = engine_.send_reply(kHostListGroup, from, id, std::move(outcome));
    if (!sent) static_cast<void>(engine_.send_reply(kHostListGroup, from, id, sent.error()));
  };
  const auto handler = handlers_.find(static_cast<Topic>(id & 0xffU));
  handler == handlers_.end() ? reply(Errc::not_supported) : handler->second(from, request, reply);
}

void HostRequests::on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply) {
  const auto found = pending_.find(id);
  if (found == pending_.end() || found->second.host != from) return;
  Reply done = std::move(found->second.done);
  pending_.erase(found);
  done(std::move(reply));
}

void HostRequests::on_lost(NodeId host) {
  fail_if(Errc::peer_unreachable, [host](const Pending& each) { return each.host == host; });
}

void HostRequests::tick() {
  ++now_;
  fail_if(Errc::timed_out,
          [this](const Pending& each) { return each.deadline <= now_ || !can_reach(each.host); });
}

void HostRequests::stop() {
  is_stopped_ = true;
  fail_if(Errc::stopped, [](const Pending&) { return true; });
}

void HostRequests::fail_if(Errc why, const std::function<bool(const Pending&)>& is_over) {
  std::vector<std::pair<NodeId, std::uint64_t>> over;
  for (const auto& [id, each] : pending_) {
    if (is_over(each)) over.emplace_back(each.host, id);
  }
  for (const auto& [host, id] : over)
    on_reply(host, id, why);
}

}  // namespace raftkit::runtime
