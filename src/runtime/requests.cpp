#include "runtime/requests.hpp"

#include <utility>

namespace raftkit::runtime {

Requests::Requests(const boost::asio::any_io_executor& strand,
                   const boost::asio::any_io_executor& executor,
                   RequestOptions options)
    : options_(std::move(options)),
      answers_(strand,
               executor,
               std::exchange(options_.answer, nullptr),
               [this](NodeId from, std::uint64_t id, Result<Bytes> answer) {
                 reply(from, id, std::move(answer));
               }),
      next_id_(options_.first_id) {}

void Requests::ask(NodeId to, Bytes request, Done done) {
  const std::uint64_t id = next_id_++;
  if (const auto sent = send(to, id, std::move(request)); !sent)
    return done(sent.error().code(), {});
  // One more than asked for: the first of them may come at once.
  pending_[to].emplace(id, Pending{ticks_ + options_.timeout_ticks + 1, std::move(done)});
}

Result<void> Requests::send(NodeId to, std::uint64_t id, Bytes request) {
  if (is_stopped_) return Errc::stopped;
  if (request.size() > options_.max_bytes) return Errc::message_too_large;
  const auto at = pending_.find(to);
  const std::size_t pending = at == pending_.end() ? 0 : at->second.size();
  if (pending >= options_.max_pending) return Errc::overloaded;
  if (to == options_.self) return answers_.ask(to, id, std::move(request));
  if (transport_ == nullptr) return Errc::not_supported;
  return transport_->send_request(to, id, std::move(request));
}

void Requests::tick() {
  ++ticks_;
  for (auto& [peer, requests] : pending_) {
    while (!requests.empty() && requests.begin()->second.deadline <= ticks_)
      requests.extract(requests.begin()).mapped().done(Errc::timed_out, {});
  }
  std::erase_if(pending_, [](const auto& entry) { return entry.second.empty(); });
}

void Requests::on_peer(const PeerReport& report) {
  switch (report.state) {
    case PeerState::connecting:
    case PeerState::connected:
    case PeerState::dropping:
      return;
    case PeerState::disconnected:
    case PeerState::refused:
    case PeerState::rejected:
      return fail(report.peer, Errc::peer_unreachable);
  }
}

void Requests::stop() {
  is_stopped_ = true;
  transport_ = nullptr;
  answers_.close();
  while (!pending_.empty())
    fail(pending_.begin()->first, Errc::stopped);
}

void Requests::on_request(NodeId from, std::uint64_t id, Bytes request) {
  if (is_stopped_) return;
  if (const auto asked = answers_.ask(from, id, std::move(request)); !asked)
    reply(from, id, asked.error());
}

void Requests::on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply) {
  const auto at = pending_.find(from);
  if (at == pending_.end()) return;
  auto request = at->second.extract(id);
  if (request.empty()) return;  // its time is over
  if (reply)
    request.mapped().done({}, *std::move(reply));
  else
    request.mapped().done(reply.error().code(), {});
}

void Requests::reply(NodeId to, std::uint64_t id, Result<Bytes> reply) {
  if (reply && reply->size() > options_.max_bytes) reply = Result<Bytes>(Errc::message_too_large);
  if (to == options_.self) return on_reply(to, id, std::move(reply));
  if (transport_ == nullptr) return;
  const auto sent = transport_->send_reply(to, id, std::move(reply));
  // The other node need not wait for its deadline. Should this fail, too, it does.
  if (!sent) static_cast<void>(transport_->send_reply(to, id, sent.error()));
}

void Requests::fail(NodeId peer, Errc why) {
  auto requests = pending_.extract(peer);
  if (requests.empty()) return;
  for (auto& [id, request] : requests.mapped())
    request.done(why, {});
}

}  // namespace raftkit::runtime
