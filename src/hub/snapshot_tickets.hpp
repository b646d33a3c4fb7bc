// The admission of snapshots by the host that is to receive them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "raftkit/types.hpp"

namespace raftkit::hub {

/// A capture can copy a whole database, so a sender first asks for a place with a numbered
/// *ticket*. The receiver grants the oldest tickets. Both repeat the numbers in every beat, so a
/// lost message costs one tick. 0 stands for no ticket.
///
/// Owner: hub.
class SnapshotTickets {
 public:
  explicit SnapshotTickets(std::size_t places) : places_(places) {}

  // --- as the sender

  /// Returns whether the ticket is new.
  bool ask(NodeId host) { return own_.try_emplace(host, Own{++last_number_}).second; }
  /// Returns whether there was a ticket.
  bool give_back(NodeId host) { return own_.erase(host) > 0; }
  void on_grant(NodeId host, std::uint64_t number) {
    if (const auto at = own_.find(host); at != own_.end())
      at->second.is_granted = at->second.number == number;
  }
  [[nodiscard]] std::uint64_t asked_of(NodeId host) const {
    const auto at = own_.find(host);
    return at == own_.end() ? 0 : at->second.number;
  }
  [[nodiscard]] bool is_granted_by(NodeId host) const {
    const auto at = own_.find(host);
    return at != own_.end() && at->second.is_granted;
  }

  // --- as the receiver

  /// Replaces the ticket of `host`. Returns whether it has changed.
  bool on_ticket(NodeId host, std::uint64_t number) {
    const auto at = std::ranges::find(queue_, host, &Ticket::first);
    if ((at == queue_.end() ? 0 : at->second) == number) return false;
    if (at != queue_.end()) queue_.erase(at);
    if (number != 0) queue_.emplace_back(host, number);
    return true;
  }
  [[nodiscard]] std::uint64_t granted_to(NodeId host) const {
    for (std::size_t place = 0; place < std::min(places_, queue_.size()); ++place) {
      if (queue_[place].first == host) return queue_[place].second;
    }
    return 0;
  }

 private:
  using Ticket = std::pair<NodeId, std::uint64_t>;
  struct Own {
    std::uint64_t number = 0;
    bool is_granted = false;
  };

  std::size_t places_;
  std::uint64_t last_number_ = 0;
  std::map<NodeId, Own> own_;
  std::vector<Ticket> queue_;  // of other hosts, the oldest first
};

}  // namespace raftkit::hub
