// The unreplicated requests of one group.
#include <memory>
#include <utility>

#include "runtime/node_impl.hpp"

namespace raftkit::runtime {

Group::Exchanges& Group::exchanges() {
  if (exchanges_ != nullptr) return *exchanges_;
  exchanges_ = std::make_unique<Exchanges>(
      *engine_, group_, replica_->peers(), std::exchange(request_options_, {}));
  return *exchanges_;
}

void Group::request(NodeId to, Bytes request, detail::Completion<error_code, Bytes> done) {
  in_strand([this, to, request = std::move(request), done = std::move(done)]() mutable {
    if (life_ != Life::running) return done(Errc::stopped, {});
    exchanges().requests.ask(to, std::move(request), std::move(done));
    engine_->watch_requests(group_);
  });
}

bool Group::on_request(NodeId from, std::uint64_t id, Bytes request) {
  if (life_ == Life::stopped) return false;
  Exchanges& all = exchanges();
  all.requests.on_request(all.route.member_on(from), id, std::move(request));
  return true;
}

void Group::on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply) {
  if (exchanges_ == nullptr) return;
  exchanges_->requests.on_reply(exchanges_->route.member_on(from), id, std::move(reply));
}

void Group::fail_requests(PeerReport report) {
  if (exchanges_ == nullptr) return;
  report.peer = exchanges_->route.member_on(report.peer);
  exchanges_->requests.on_peer(report);
}

bool Group::tick_requests() {
  waiting_reads_.tick();
  if (exchanges_ != nullptr) exchanges_->requests.tick();
  return waiting_reads_.count() > 0 ||
         (exchanges_ != nullptr && exchanges_->requests.has_pending());
}

}  // namespace raftkit::runtime
