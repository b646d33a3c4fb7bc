#include "driver/peers/outgoing.hpp"

#include <algorithm>
#include <utility>

#include "driver/erase.hpp"

namespace raftkit::driver {

namespace {

constexpr std::uint8_t kForwardingTicks = 2;  // at least one whole tick
constexpr std::size_t kManyEntries = 128;     // worth a packet of their own

bool is_empty_append(const Envelope& envelope) {
  const auto* append = std::get_if<AppendRequest>(&envelope.message);
  return append != nullptr && append->entries.empty();
}

}  // namespace

void Outgoing::add(Envelope&& envelope) {
  Queue& queue = queues_[envelope.to];
  Urgency urgency = Urgency::immediate;
  if (std::holds_alternative<ProposeResponse>(envelope.message)) {
    queue.forwarding_ticks = kForwardingTicks;
    urgency = Urgency::entries;
  } else if (const auto* append = std::get_if<AppendRequest>(&envelope.message)) {
    if (!queue.envelopes.empty() && is_empty_append(queue.envelopes.back()))
      queue.envelopes.pop_back();
    if (!append->entries.empty()) {
      if (append->entries.size() < kManyEntries) urgency = Urgency::entries;
    } else if (queue.forwarding_ticks == 0 && are_writes_frequent_) {
      urgency = Urgency::commit_index;
    }
  }
  queue.urgency = std::max(queue.urgency, urgency);
  queue.envelopes.push_back(std::move(envelope));
}

void Outgoing::on_written() {
  ++writes_in_tick_;
  for (auto& [peer, queue] : queues_) {
    if (queue.urgency == Urgency::entries) queue.urgency = Urgency::immediate;
  }
}

void Outgoing::tick() {
  are_writes_frequent_ = std::exchange(writes_in_tick_, 0) >= frequent_writes_;
  erase_over(queues_, [](auto& item) {
    Queue& queue = item.second;
    if (queue.forwarding_ticks > 0) --queue.forwarding_ticks;
    return queue.forwarding_ticks == 0 && queue.envelopes.empty();
  });
}

bool Outgoing::is_empty() const {
  return std::all_of(queues_.begin(), queues_.end(), [](const auto& item) {
    return item.second.envelopes.empty();
  });
}

void Outgoing::release_memory() {
  std::erase_if(queues_, [](const auto& item) { return item.second.envelopes.empty(); });
}

bool Outgoing::take_alarm_request() {
  if (is_alarm_set_) return false;
  is_alarm_set_ = !is_empty();
  return is_alarm_set_;
}

void Outgoing::on_alarm() {
  is_alarm_set_ = false;
  for (auto& [peer, queue] : queues_) {
    if (!queue.envelopes.empty()) queue.urgency = Urgency::immediate;
  }
}

}  // namespace raftkit::driver
