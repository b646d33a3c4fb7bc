// The ports of a hub, which only record what the hub asks for.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "hub/ports.hpp"

namespace raftkit::test {

/// A message, or encoded notices, on the way to a host.
struct Packet {
  NodeId to;
  std::variant<Envelope, Bytes> content;
};

class FakeHostPorts : public hub::HostPorts {
 public:
  void send(std::span<Envelope> envelopes) override {
    ++sends;
    for (Envelope& envelope : envelopes)
      packets.push_back({envelope.to, std::move(envelope)});
  }
  void set_peers(std::vector<PeerAddress> given) override { peers = std::move(given); }
  [[nodiscard]] Result<std::string> normalize_peer_url(const std::string& url) const override {
    return url;
  }
  [[nodiscard]] bool carries_groups(NodeId host) const override {
    return !without_groups.contains(host);
  }
  void queue_notices(NodeId host, Bytes notices) override {
    packets.push_back({host, std::move(notices)});
  }
  [[nodiscard]] std::size_t queued_bytes(NodeId host) const override {
    return queued.contains(host) ? queued.at(host) : 0;
  }
  void report_when_drained(NodeId host) override { awaiting_drain.insert(host); }

  void write(PersistBatch batch) override { writes.push_back(std::move(batch)); }
  void wake_disk() override { ++disk_wakes; }
  void try_held() override { ++retries; }
  void maintain(hub::LogMaintenance maintenance) override {
    maintenances.push_back(std::move(maintenance));
  }

  [[nodiscard]] std::uint64_t now() const override { return clock; }
  void set_alarm(std::uint32_t milliseconds) override {
    alarm = clock + std::uint64_t{milliseconds} * 1'000'000;
  }
  void observe(const hub::HostEvent& event) override { events.push_back(event.kind); }
  void failed(const Error& error) override { failures.push_back(error); }

  [[nodiscard]] std::ptrdiff_t count(hub::HostEvent::Kind kind) const {
    return std::count(events.begin(), events.end(), kind);
  }

  std::vector<Packet> packets;
  std::size_t sends = 0;
  std::vector<PeerAddress> peers;
  std::set<NodeId> without_groups;
  std::map<NodeId, std::size_t> queued;
  std::set<NodeId> awaiting_drain;

  std::vector<PersistBatch> writes;
  std::size_t retries = 0;
  std::vector<hub::LogMaintenance> maintenances;
  std::size_t disk_wakes = 0;

  std::uint64_t clock = 0;  ///< in nanoseconds
  std::optional<std::uint64_t> alarm;
  std::vector<hub::HostEvent::Kind> events;
  std::vector<Error> failures;
};

}  // namespace raftkit::test
