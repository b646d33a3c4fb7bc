// The limit on file descriptors, and its division between client connections and files.
#pragma once

#include <atomic>

namespace kvstore {

/// Raises the process's soft limit to its hard limit, as Go programs do, and returns the new limit.
/// The soft limit is low for the sake of programs that use select(), which kvstore does not.
[[nodiscard]] int raise_descriptor_limit();

/// Divides the descriptors so that clients and table files always leave enough for what a member
/// needs: its log, its peer connections, and the files that its store is writing. Thread-safe.
class DescriptorBudget {
 public:
  explicit DescriptorBudget(int limit);

  /// Whether a client may keep the connection for which accept() has just returned `accepted`. The
  /// kernel returns the lowest free number, so the number tells how many descriptors are in use.
  [[nodiscard]] bool is_enough_left(int accepted) const;

  /// Reserves a descriptor to keep a file open that could also be reopened for each read. Returns
  /// false if none is left.
  [[nodiscard]] bool take_for_reading();
  void give_back_from_reading() { --reading_; }

  [[nodiscard]] int limit() const { return limit_; }

 private:
  const int limit_;
  const int kept_back_;
  const int max_reading_;
  std::atomic<int> reading_ = 0;
};

}  // namespace kvstore
