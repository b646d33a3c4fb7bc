#include "runtime/group_requests.hpp"

#include <utility>

#include "runtime/group.hpp"

namespace raftkit::runtime {

GroupRequests::GroupRequests(Group& group, RequestOptions options)
    : group_(group), options_(std::move(options)) {
  if (!options_.answer) return;
  if (const auto* placed = options_.answer.target<AnswerOn>()) executor_ = placed->executor;
  permit_ = std::make_shared<char>();
  options_.answer = [permit = std::weak_ptr(permit_), answer = std::move(options_.answer)](
                        NodeId from, auto request, auto reply) {
    if (!permit.expired()) answer(from, std::move(request), std::move(reply));
  };
}

Requests& GroupRequests::get() {
  if (requests_ != nullptr) return *requests_;
  const Engine& engine = group_.engine();
  requests_ = std::make_unique<Requests>(engine.strand(),
                                         executor_ != nullptr ? executor_ : engine.executor(),
                                         std::exchange(options_, {}));
  if (group_.id() != GroupId{0} || engine.request_transport() != nullptr) requests_->use(*this);
  return *requests_;
}

void GroupRequests::on_request(NodeId host, std::uint64_t id, Bytes request) {
  get().on_request(member_on(host), id, std::move(request));
}

void GroupRequests::on_reply(NodeId host, std::uint64_t id, Result<Bytes> reply) {
  if (requests_ != nullptr) requests_->on_reply(member_on(host), id, std::move(reply));
}

void GroupRequests::on_peer(PeerReport report) {
  report.peer = member_on(report.peer);
  if (requests_ != nullptr) requests_->on_peer(report);
}

bool GroupRequests::tick() {
  if (requests_ != nullptr) requests_->tick();
  return requests_ != nullptr && requests_->has_pending();
}

void GroupRequests::stop() {
  if (requests_ != nullptr) requests_->stop();
  options_.answer = nullptr;
}

Result<void> GroupRequests::send_request(NodeId to, std::uint64_t id, Bytes request) {
  const hub::Peer* peer = group_.replica().peers().find(to);
  if (peer == nullptr) return Errc::peer_not_found;
  if (request.size() > limit_of(to)) return Errc::message_too_large;
  return group_.engine().send_request(group_.id(), peer->host.node, id, std::move(request));
}

Result<void> GroupRequests::send_reply(NodeId to, std::uint64_t id, Result<Bytes> reply) {
  const NodeId host = group_.replica().peers().host_of(to);
  if (reply && reply->size() > limit_of(to)) reply = Errc::message_too_large;
  return group_.engine().send_reply(group_.id(), host, id, std::move(reply));
}

std::size_t GroupRequests::limit_of(NodeId member) const {
  return group_.replica().driver().payload_limits().limit_of(member);
}

NodeId GroupRequests::member_on(NodeId host) const {
  for (const hub::Peer& peer : group_.replica().peers().all()) {
    if (peer.host.node == host) return peer.member;
  }
  return host;
}

}  // namespace raftkit::runtime
