// What recent reads of many keys have cost, and who asked for them.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "rpc/readers.hpp"

namespace kvstore {

/// Thread-safe.
class ScanHistory {
 public:
  struct Source {
    std::string address;
    std::string user;
    std::string prefix;

    friend auto operator<=>(const Source&, const Source&) = default;
  };
  /// The number of records that each source has read.
  using Records = std::map<Source, std::uint64_t>;

  /// Returns the kind of read that the request with this hash needed the last time.
  [[nodiscard]] Readers::Kind kind_of(std::size_t hash) const {
    const std::size_t slot = kinds_.at(hash % kSlots);
    return slot / kSlots == hash / kSlots ? static_cast<Readers::Kind>(slot % kSlots)
                                          : Readers::Kind::key;
  }
  void set_kind(std::size_t hash, Readers::Kind kind) {
    kinds_.at(hash % kSlots) = hash / kSlots * kSlots + static_cast<std::size_t>(kind);
  }

  void add(Source source, std::uint64_t records) {
    constexpr std::size_t most_sources = 256;
    const std::lock_guard lock(mutex_);
    if (records_.size() == most_sources && !records_.contains(source))
      records_.erase(std::ranges::min_element(records_, {}, &Records::value_type::second));
    records_[std::move(source)] += records;
  }
  /// Returns the heaviest sources since the last call.
  [[nodiscard]] Records take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(records_, {});
  }

 private:
  static constexpr std::size_t kSlots = 1024;

  std::array<std::atomic<std::size_t>, kSlots> kinds_ = {};
  std::mutex mutex_;  // guards records_
  Records records_;
};

}  // namespace kvstore
