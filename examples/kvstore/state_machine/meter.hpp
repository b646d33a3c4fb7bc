// Counts what a response costs this member while it is built.
#pragma once

#include <cstddef>
#include <limits>
#include <memory>

#include "mvcc/types.hpp"
#include "platform/memory_pool.hpp"

namespace kvstore {

/// Unlike Limits, a meter differs between members, so it must not change what a command does. A
/// command therefore goes on, and leaves out the keys that do not fit. The meter of a read may
/// throw instead. Owner: one thread at a time.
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
  [[nodiscard]] mvcc::Pace pace() {
    return [this] { visit(); };
  }

  /// Is called with the size of each item of a streamed response.
  virtual void count(std::size_t /*bytes*/) {}
  /// Memory for a piece of a streamed response. It counts for as long as `holder` lives.
  struct Room {
    std::size_t bytes = 0;
    std::shared_ptr<const void> holder = nullptr;
  };
  /// Returns room for at most `bytes`. It never waits, and only the first call is sure to get some.
  [[nodiscard]] virtual Room room_for(std::size_t bytes) { return {bytes}; }
  /// The memory for the keys that a streamed response sorts at a time.
  [[nodiscard]] virtual std::size_t max_sorted_bytes() const { return max_bytes_; }
  /// Counts the sorted keys that a streamed response keeps until its next pass. It never waits.
  /// Returns null if the response must forget them.
  [[nodiscard]] virtual platform::Reservation keep(std::size_t /*bytes*/) { return nullptr; }

  /// Counts memory that cannot be divided into pieces, before it is allocated.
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

}  // namespace kvstore
