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
  pending_.add(
      to, id, options_.timeout_ticks, [done = std::move(done)](Result<Bytes> reply) mutable {
        if (!reply) return done(reply.error().code(), {});
        done({}, *std::move(reply));
      });
}

Result<void> Requests::send(NodeId to, std::uint64_t id, Bytes request) {
  if (is_stopped_) return Errc::stopped;
  if (request.size() > options_.max_bytes) return Errc::message_too_large;
  if (pending_.count(to) >= options_.max_pending) return Errc::overloaded;
  if (to == options_.self) return answers_.ask(to, id, std::move(request));
  if (transport_ == nullptr) return Errc::not_supported;
  return transport_->send_request(to, id, std::move(request));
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
      return pending_.fail(report.peer, Errc::peer_unreachable);
  }
}

void Requests::stop() {
  is_stopped_ = true;
  transport_ = nullptr;
  answers_.close();
  pending_.fail_if(Errc::stopped, [](NodeId) { return true; });
}

void Requests::on_request(NodeId from, std::uint64_t id, Bytes request) {
  if (is_stopped_) return;
  if (const auto asked = answers_.ask(from, id, std::move(request)); !asked)
    reply(from, id, asked.error());
}

void Requests::reply(NodeId to, std::uint64_t id, Result<Bytes> reply) {
  if (reply && reply->size() > options_.max_bytes) reply = Result<Bytes>(Errc::message_too_large);
  if (to == options_.self) return on_reply(to, id, std::move(reply));
  if (transport_ == nullptr) return;
  const auto sent = transport_->send_reply(to, id, std::move(reply));
  // The other node need not wait for its deadline. Should this fail, too, it does.
  if (!sent) static_cast<void>(transport_->send_reply(to, id, sent.error()));
}

}  // namespace raftkit::runtime
