// Watch clients that check that they receive every change.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "jepsen-lite/witness.hpp"

namespace raftkit::jepsen {

/// An event as a watcher hears it.
struct Heard {
  std::string key;
  std::size_t value_hash = 0;
  std::int64_t revision = 0;
  std::int64_t previous = 0;  ///< the revision of the version before; 0: there was none
  bool is_deletion = false;
  std::size_t previous_value_hash = 0;
  bool is_damaged = false;  ///< a register has a value that no client wrote

  friend bool operator==(const Heard&, const Heard&) = default;
};

/// Each watches all keys from the first revision on. When its member goes, and every few seconds
/// anyway, it goes on at another one behind the last revision that it heard of.
class Watchers final : public Witness {
 public:
  static constexpr std::size_t kCount = 4;

  explicit Watchers(std::vector<std::string> endpoints);
  Watchers(const Watchers&) = delete;
  Watchers& operator=(const Watchers&) = delete;
  Watchers(Watchers&&) = delete;
  Watchers& operator=(Watchers&&) = delete;
  ~Watchers() override;

  /// To be called when nothing is changed any more. Returns what a watcher has missed, heard twice,
  /// or in another order than the store has it.
  std::vector<std::string> finish() override;
  [[nodiscard]] std::string summary() const override;
  [[nodiscard]] std::uint64_t operations() const override { return events_ * kCount; }

 private:
  /// Until the last change.
  void listen(std::size_t first_member, std::vector<Heard>& heard);
  void join();

  std::vector<std::string> endpoints_;
  std::vector<std::vector<Heard>> heard_{kCount};
  std::vector<std::thread> threads_;
  std::size_t events_ = 0;                 // that each should have heard
  std::atomic<std::size_t> finished_ = 0;  // how many have heard of the last change
  std::atomic<bool> has_ended_ = false;    // for those that never will
};

}  // namespace raftkit::jepsen
