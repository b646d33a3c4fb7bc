// What the hub asks of its engine, and the disk's reports to the hub.
#include <utility>

#include "base/no_throw.hpp"
#include "runtime/engine.hpp"

namespace raftkit::runtime {

// --- the transport, which must not be called once it is stopped

void Engine::send(std::span<Envelope> envelopes) {
  if (phase_ == Phase::running) transport_->send(envelopes);
}

void Engine::set_peers(std::vector<PeerAddress> peers) {
  if (phase_ == Phase::running) transport_->set_peers(std::move(peers));
}

Result<std::string> Engine::normalize_peer_url(const std::string& url) const {
  if (phase_ != Phase::running) return Errc::stopped;
  return base::no_throw(Errc::invalid_argument,
                        [&] { return transport_->normalize_peer_url(url); });
}

bool Engine::can_use(const std::vector<std::string>& peer_urls) const {
  return is_finished() || std::ranges::all_of(peer_urls, [this](const std::string& url) {
           return normalize_peer_url(url).has_value();
         });
}

bool Engine::carries_groups(NodeId host) const {
  return phase_ == Phase::running && group_transport_ != nullptr &&
         group_transport_->carries_groups(host);
}

void Engine::queue_notices(NodeId host, Bytes notices) {
  if (phase_ == Phase::running) group_transport_->queue_notices(host, std::move(notices));
}

std::size_t Engine::queued_bytes(NodeId host) const {
  return phase_ == Phase::running ? group_transport_->queued_bytes(host) : 0;
}

void Engine::report_when_drained(NodeId host) {
  if (phase_ == Phase::running) group_transport_->report_when_drained(host);
}

void Engine::send_snapshot(Envelope request,
                           std::unique_ptr<SnapshotSource> source,
                           std::function<void(const Result<void>&)> ended) {
  auto done = [weak = weak_from_this(), host = request.to, ended = std::move(ended)](
                  const Result<void>& outcome) {
    const auto self = weak.lock();
    if (self == nullptr || self->phase_ != Phase::running) return;
    ended(outcome);
    self->hub_.end_transfer(host, outcome);
    self->schedule_turn();
  };
  transport_->send_snapshot(std::move(request), std::move(source), std::move(done));
}

Result<void> Engine::send_request(GroupId group, NodeId to, std::uint64_t id, Bytes request) {
  if (group == GroupId{0}) return request_transport_->send_request(to, id, std::move(request));
  return group_transport_->send_group_request(group, to, id, std::move(request));
}

Result<void> Engine::send_reply(GroupId group, NodeId to, std::uint64_t id, Result<Bytes> reply) {
  if (group == GroupId{0} && request_transport_ == nullptr) return Errc::not_supported;
  if (group == GroupId{0}) return request_transport_->send_reply(to, id, std::move(reply));
  return group_transport_->send_group_reply(group, to, id, std::move(reply));
}

// --- the disk

void Engine::write(PersistBatch batch) {
  if (GroupTracer* tracer = tracer_of(batch.group)) tracer->on_write(batch);
  disk_.write_later(std::move(batch));
}

void Engine::maintain(hub::LogMaintenance maintenance) {
  if (tracer_ != nullptr) tracer_->on_maintenance(maintenance);
  // A host disconnects after its last group, and then only waits for the disk to become idle.
  if (phase_ == Phase::running || !hub_.is_empty()) disk_.maintain(std::move(maintenance));
}

template <class Report>
void Engine::tell_hub(Report report) {
  in_strand({nullptr, [this, report = std::move(report)]() mutable {
               if (!is_finished()) report();
             }});
}

DiskWorker::Reports Engine::disk_reports() {
  return {.written =
              [this](hub::WriteReport&& report) {
                tell_hub([this, report = std::move(report)] { hub_.written(report); });
              },
          .is_full =
              [this](Error error) {
                tell_hub([this, error = std::move(error)] {
                  log_lacks_ = base::what_is_lacking(error.message());
                  hub_.log_is_full(error);
                });
              },
          .has_room = [this] { tell_hub([this] { hub_.log_has_room(); }); },
          .took = [slow = SlownessLog(log_sink_, options_.heartbeat_interval),
                   what = std::string("writing to the log")](
                      auto time) mutable { slow.report("slow_disk", what, time); },
          .maintained =
              [this](hub::MaintenanceReport report) {
                tell_hub([this, report = std::move(report)] { hub_.maintained(report); });
              }};
}

void Engine::failed(const Error& error) {
  if (listener_ == nullptr) return;  // a single Node reports its own failure
  log_sink_->log(LogLevel::error,
                 "host_failed",
                 "the host has stopped with all its groups after a fatal error",
                 {{"error", error.code().message()}, {"detail", error.detail()}});
  listener_->on_failed();
}

// --- time

std::uint64_t Engine::now() const {
  return loop_.boot_nanoseconds();
}

void Engine::set_alarm(std::uint32_t milliseconds) {
  if (phase_ != Phase::running) return;
  alarm_timer_.wait_until(loop_.now() + std::chrono::milliseconds(milliseconds),
                          [weak = weak_from_this()] {
                            const auto self = weak.lock();
                            if (self == nullptr || self->phase_ != Phase::running) return;
                            self->hub_.alarm();
                            self->schedule_turn();
                          });
}

}  // namespace raftkit::runtime
