// Memory that the calls of all groups share, so that one group leaves room for the others.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>

#include "raftkit/types.hpp"

#include "hub/memory.hpp"

namespace raftkit::runtime {

/// It shares the memory out by the rule of hub::Memory. Thread-safe.
class MemoryShares {
 public:
  explicit MemoryShares(std::size_t limit) : memory_(limit) {}

  [[nodiscard]] bool take(GroupId group, std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    std::size_t& held = held_[group];
    const bool is_taken = !memory_.refuses(held);
    if (is_taken) memory_.update(held, held + bytes);
    if (held == 0) held_.erase(group);
    return is_taken;
  }
  void give_back(GroupId group, std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    std::size_t& held = held_.at(group);
    memory_.update(held, held - bytes);
    if (held == 0) held_.erase(group);
  }
  [[nodiscard]] bool is_used() {
    const std::lock_guard lock(mutex_);
    return memory_.total() > 0;
  }

 private:
  std::mutex mutex_;  // guards what follows; a call's bytes may be released on any thread
  hub::Memory memory_;
  std::map<GroupId, std::size_t> held_;
};

}  // namespace raftkit::runtime
