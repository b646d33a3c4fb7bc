// The events of a host and of its connections, as log lines.
#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "base/full_disk.hpp"
#include "runtime/engine.hpp"

namespace raftkit::runtime {

namespace {

std::string first_of(const std::vector<GroupId>& groups) {
  constexpr std::size_t most = 10;
  std::string text;
  for (std::size_t at = 0; at < std::min(groups.size(), most); ++at)
    text += (at == 0 ? "" : ",") + std::to_string(groups[at].value);
  return groups.size() > most ? text + ",..." : text;
}

void log_holders(LogSink& sink, const hub::HubStatus& status, const std::string& error) {
  sink.log(LogLevel::warn,
           "log_held",
           "the log cannot be freed because some groups are not started, cannot "
           "take snapshots or have stalled; start or erase them",
           {{"groups", first_of(status.holding_log)},
            {"log_bytes", std::to_string(status.log_bytes)},
            {"error", error}});
}

}  // namespace

void Engine::observe(const hub::HostEvent& event) {
  using Kind = hub::HostEvent::Kind;
  if (tracer_ != nullptr) tracer_->on_event(event);
  switch (event.kind) {
    case Kind::log_full:
      return log_sink_->log(
          LogLevel::error,
          "log_full",
          log_lacks_ == base::Lacking::descriptors
              ? "no file descriptor for the log: proposals are refused until one is free"
              : "no disk space for the log: proposals are refused until disk space is freed",
          {{"error", event.detail}});
    case Kind::compaction_held:
      return log_sink_->log(LogLevel::warn,
                            "log_not_compacted",
                            "no disk space to compact the log, so snapshots wait; free disk space",
                            {{"error", event.detail}});
    case Kind::log_has_room:
      if (phase_ != Phase::running || hub_.failure()) return;  // The held writes were given up.
      return log_sink_->log(LogLevel::info, "log_has_room", "the log has disk space again");
    case Kind::log_held:
      return log_holders(*log_sink_, hub_.status(), event.detail);
    case Kind::disk_hung:
      return log_sink_->log(LogLevel::warn,
                            "log_hung",
                            "the log's disk makes no progress, so this host transfers the "
                            "leadership of its groups; check the disk");
    case Kind::peer_silent:
      return log_sink_->log(LogLevel::warn,
                            "host_silent",
                            "another host has been silent for an election timeout",
                            {{"peer", to_string(event.peer)}});
    case Kind::founders_differ:
      return log_sink_->log(
          LogLevel::error,
          "founders_differ",
          "another host has founded the group with different members or roles, so "
          "the replicas refuse each other; erase those with the wrong bootstrap, "
          "and add their hosts as new members",
          {{"group", std::to_string(event.group.value)}, {"peer", to_string(event.peer)}});
    case Kind::member_differs:
      return log_sink_->log(LogLevel::warn,
                            "member_differs",
                            "another host expects a different member of the group here; a replica "
                            "that joins needs the ID from async_add_learner() as self.id, and "
                            "initial members need the same seed and generation",
                            {{"group", std::to_string(event.group.value)},
                             {"expected", event.detail},
                             {"peer", to_string(event.peer)}});
    case Kind::peer_foreign:
      return log_sink_->log(LogLevel::error,
                            "host_foreign",
                            "another host belongs to a different cluster that was founded with the "
                            "same options, so the two ignore each other; stop the hosts of the "
                            "wrong cluster, and start them with empty data directories",
                            {{"peer", to_string(event.peer)}});
    case Kind::peer_unreachable:
      return log_sink_->log(LogLevel::warn,
                            "peer_unreachable",
                            "cannot connect to a peer; check that it runs, that its "
                            "--listen-peer-urls covers this URL, and that no firewall blocks it",
                            {{"peer", to_string(event.peer)}, {"error", event.detail}});
    case Kind::peer_heard:
      return log_sink_->log(LogLevel::info,
                            "host_heard",
                            "another host is reachable",
                            {{"peer", to_string(event.peer)}});
  }
}

void Engine::log_peer(const PeerReport& report) {
  const auto peer = to_string(report.peer);
  // The hub reports a peer whose attempts keep failing.
  const bool is_attempt =
      report.state == PeerState::disconnected && hub_.links().connection(report.peer) == nullptr;
  switch (is_attempt ? PeerState::connecting : report.state) {
    case PeerState::connecting:
    case PeerState::refused:
      log_sink_->log(LogLevel::debug, "peer_connecting", "no connection yet", {{"peer", peer}});
      break;
    case PeerState::connected:
      // Start scripts for etcd wait for these words.
      log_sink_->log(LogLevel::info,
                     "peer_connected",
                     "established TCP streaming connection with remote peer",
                     {{"peer", peer}});
      break;
    case PeerState::disconnected:
      log_sink_->log(LogLevel::warn,
                     "peer_disconnected",
                     "lost the connection to a peer",
                     {{"peer", peer}, {"error", report.error.message()}});
      break;
    case PeerState::dropping:
      log_sink_->log(LogLevel::warn,
                     "peer_slow",
                     "messages to a peer were dropped",
                     {{"peer", peer}, {"error", report.error.message()}});
      break;
    case PeerState::rejected:
      log_sink_->log(LogLevel::warn,
                     report.by == PeerReport::By::peer ? "peer_rejected_us" : "peer_rejected",
                     report.error.message(),
                     {{"peer", peer}});
      break;
  }
}

}  // namespace raftkit::runtime
