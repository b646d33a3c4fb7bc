// Counts what a response costs this member while it is built.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <mutex>
#include <set>

#include "raftkit/bytes.hpp"

#include "mvcc/types.hpp"

namespace kvstore {

/// Unlike Limits, a meter differs between members, so it must not change what a command does. A
/// command therefore goes on, and leaves out the keys that do not fit. The meter of a read may wait
/// or throw instead. Owner: one thread at a time.
class Meter {
 public:
  explicit Meter(std::size_t max_bytes = std::numeric_limits<std::size_t>::max())
      : max_bytes_(max_bytes) {}
  Meter(const Meter&) = delete;
  Meter(Meter&&) = delete;
  Meter& operator=(const Meter&) = delete;
  Meter& operator=(Meter&&) = delete;
  virtual ~Meter() = default;

  /// The memory of a key in a protobuf message, together with its encoded copy.
  [[nodiscard]] static std::size_t cost_of(const mvcc::KeyValueView& version) {
    constexpr std::size_t overhead = 200;
    return overhead + 2 * (version.key.size() + version.value_size());
  }

  /// Is called for each record that a read passes.
  virtual void visit() {}
  /// Counts memory before it is allocated.
  virtual void take(std::size_t bytes) { bytes_ += bytes; }
  void give_back(std::size_t bytes) { bytes_ -= bytes; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool is_exhausted() const { return bytes_ > max_bytes_; }

  /// What the keys that were left out would have counted against Limits::response_bytes.
  [[nodiscard]] std::size_t omitted_bytes() const { return omitted_bytes_; }
  void omit(std::size_t bytes) { omitted_bytes_ += bytes; }

 private:
  std::size_t max_bytes_;
  std::size_t bytes_ = 0;
  std::size_t omitted_bytes_ = 0;
};

/// Under a memory limit, a member builds only the responses that its own clients wait for.
/// Thread-safe.
class AwaitedResponses : public std::enable_shared_from_this<AwaitedResponses> {
 public:
  /// `max_bytes` is the memory for the responses of one batch of commands.
  explicit AwaitedResponses(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  [[nodiscard]] std::size_t max_bytes() const { return max_bytes_; }

  /// Sets `bytes` aside for a response that has not been measured, for as long as the result lives.
  /// Returns null if that would take more than half of max_bytes().
  [[nodiscard]] std::shared_ptr<void> set_aside(std::size_t bytes) {
    const bool fits = (unmeasured_bytes_ += bytes) <= max_bytes_ / 2;
    const std::shared_ptr<void> room(
        this, [self = shared_from_this(), bytes](void*) { self->unmeasured_bytes_ -= bytes; });
    return fits ? room : nullptr;
  }

  /// Returns a ticket for remove().
  [[nodiscard]] std::size_t add(const raftkit::Bytes& command) {
    const std::size_t ticket = ticket_of(command);
    const std::lock_guard lock(mutex_);
    return *tickets_.insert(ticket);
  }
  void remove(std::size_t ticket) {
    const std::lock_guard lock(mutex_);
    tickets_.extract(ticket);
  }
  /// A wrong `true` costs only memory.
  [[nodiscard]] bool contains(const raftkit::Bytes& command) const {
    const std::size_t ticket = ticket_of(command);
    const std::lock_guard lock(mutex_);
    return tickets_.contains(ticket);
  }

 private:
  static std::size_t ticket_of(const raftkit::Bytes& command) {
    constexpr std::size_t hashed_bytes = 256;
    return std::hash<std::string_view>()(command.view().substr(0, hashed_bytes)) + command.size();
  }

  const std::size_t max_bytes_;
  std::atomic<std::size_t> unmeasured_bytes_ = 0;
  mutable std::mutex mutex_;  // guards tickets_
  std::multiset<std::size_t> tickets_;
};

}  // namespace kvstore
