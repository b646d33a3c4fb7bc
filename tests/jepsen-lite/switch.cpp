#include "jepsen-lite/switch.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <poll.h>
#include <unistd.h>

namespace raftkit::jepsen {

namespace {

constexpr std::size_t kFrameBytes = 65536;
constexpr int kLongestWaitMs = 50;
constexpr int kFramesAtOnce = 64;  // the others have something to say, too

// Offsets in an Ethernet frame, and numbers of protocols.
constexpr std::size_t kType = 12;
constexpr std::size_t kPayload = 14;
constexpr std::size_t kArpTarget = kPayload + 24;
constexpr std::size_t kIpProtocol = kPayload + 9;
constexpr std::size_t kIpTarget = kPayload + 16;
constexpr std::size_t kAddressBytes = 4;
constexpr unsigned kArp = 0x0806;
constexpr unsigned kIp = 0x0800;
constexpr std::uint8_t kTcp = 6;
// In a TCP segment.
constexpr std::size_t kFlags = 12;  // with the length of the header before them
constexpr std::size_t kChecksum = 16;
constexpr unsigned kReset = 0x04;
constexpr unsigned kFinSynPush = 0x0b;

unsigned number_at(std::span<const std::uint8_t> frame, std::size_t offset) {
  return static_cast<unsigned>(frame[offset]) << 8U | frame[offset + 1];
}

/// The host that a frame is for; empty: not one of ours.
std::optional<std::size_t> target_of(std::span<const std::uint8_t> frame) {
  if (frame.size() < kArpTarget + kAddressBytes) return std::nullopt;
  const unsigned type = number_at(frame, kType);
  if (type != kArp && type != kIp) return std::nullopt;
  const std::size_t address = type == kArp ? kArpTarget : kIpTarget;
  return std::size_t{frame[address + kAddressBytes - 1]} - 1;
}

bool is_for_port(std::span<const std::uint8_t> frame, unsigned port) {
  if (number_at(frame, kType) != kIp || frame[kIpProtocol] != kTcp) return false;
  const std::size_t target = kPayload + 4 * std::size_t{frame[kPayload] & 0x0fU} + 2;
  return frame.size() >= target + 2 && number_at(frame, target) == port;
}

/// Makes a TCP segment say that its connection is no more. The receiver believes it, since the
/// sequence number is the one that it expects.
void make_reset(std::span<std::uint8_t> frame) {
  if (number_at(frame, kType) != kIp || frame[kIpProtocol] != kTcp) return;
  const std::size_t tcp = kPayload + 4 * std::size_t{frame[kPayload] & 0x0fU};
  if (frame.size() < tcp + kChecksum + 2) return;
  const unsigned before = number_at(frame, tcp + kFlags);
  const unsigned after = (before & ~kFinSynPush) | kReset;
  // As RFC 1624 changes a checksum.
  unsigned sum = (~number_at(frame, tcp + kChecksum) & 0xffffU) + (~before & 0xffffU) + after;
  sum = (sum & 0xffffU) + (sum >> 16U);
  sum = ~((sum & 0xffffU) + (sum >> 16U)) & 0xffffU;
  frame[tcp + kFlags + 1] = static_cast<std::uint8_t>(after);
  frame[tcp + kChecksum] = static_cast<std::uint8_t>(sum >> 8U);
  frame[tcp + kChecksum + 1] = static_cast<std::uint8_t>(sum);
}

/// A host that cannot take it loses it, as hosts do.
void send(int device, std::span<const std::uint8_t> frame) {
  [[maybe_unused]] const ssize_t written = ::write(device, frame.data(), frame.size());
}

}  // namespace

// NOLINTNEXTLINE(cert-msc51-cpp): each run is to lose the same packets
Switch::Switch(std::vector<int> devices)
    : devices_(std::move(devices)),
      links_(devices_.size(), std::vector<Link>(devices_.size())),
      thread_([this] { run(); }) {}

Switch::~Switch() {
  is_stopping_ = true;
  thread_.join();
}

void Switch::change_links(const std::function<void(std::size_t, std::size_t, Link&)>& change) {
  const std::lock_guard lock(mutex_);
  for (std::size_t from = 0; from < links_.size(); ++from) {
    for (std::size_t to = 0; to < links_.size(); ++to) {
      if (from != to) change(from, to, links_[from][to]);
    }
  }
}

void Switch::run() {
  std::vector<pollfd> sources;
  for (const int device : devices_)
    sources.push_back({device, POLLIN, 0});
  while (!is_stopping_) {
    if (::poll(sources.data(), sources.size(), milliseconds_until_next()) > 0) {
      for (std::size_t host = 0; host < sources.size(); ++host) {
        if ((sources[host].revents & POLLIN) != 0) take_from(host);
      }
    }
    deliver_delayed();
  }
}

void Switch::take_from(std::size_t host) {
  std::array<std::uint8_t, kFrameBytes> buffer;  // NOLINT(*-member-init): read() fills it
  for (int i = 0; i < kFramesAtOnce; ++i) {
    const ssize_t size = ::read(devices_[host], buffer.data(), buffer.size());
    if (size <= 0) return;
    carry(host, std::span(buffer).first(static_cast<std::size_t>(size)));
  }
}

void Switch::carry(std::size_t from, std::span<std::uint8_t> frame) {
  const auto to = target_of(frame);
  if (!to || *to >= devices_.size() || *to == from) return;
  const Link link = [&] {
    const std::lock_guard lock(mutex_);
    return links_[from][*to];
  }();
  if (link.is_cut || is_for_port(frame, link.closed_port) || happens(link.loss)) return;
  if (happens(link.resets)) make_reset(frame);
  if (link.delay.count() == 0 && link.bytes_per_second == 0) return send(devices_[*to], frame);
  Clock::time_point sent = Clock::now();
  if (link.bytes_per_second != 0) {
    constexpr std::chrono::milliseconds longest_queue{200};
    Clock::time_point& busy_until = busy_until_[{from, *to}];
    if (busy_until > sent + longest_queue) return;
    sent = busy_until = std::max(sent, busy_until) +
                        std::chrono::microseconds(frame.size() * 1'000'000 / link.bytes_per_second);
  }
  delayed_.emplace(sent + link.delay, Frame{*to, {frame.begin(), frame.end()}});
}

void Switch::deliver_delayed() {
  const auto now = Clock::now();
  while (!delayed_.empty() && delayed_.begin()->first <= now) {
    const Frame& frame = delayed_.begin()->second;
    send(devices_[frame.to], frame.bytes);
    delayed_.erase(delayed_.begin());
  }
}

int Switch::milliseconds_until_next() const {
  if (delayed_.empty()) return kLongestWaitMs;
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(delayed_.begin()->first - Clock::now());
  return static_cast<int>(std::clamp<std::int64_t>(left.count(), 0, kLongestWaitMs));
}

bool Switch::happens(double share) {
  return share > 0 && std::uniform_real_distribution<double>()(random_) < share;
}

}  // namespace raftkit::jepsen
