// File descriptors: how many there are, and how clients and files share them.
#pragma once

#include <atomic>

namespace kvstore {

/// Lifts this process' soft limit to its hard one, as Go's programs do, and says what it is now.
/// The soft one is low for the sake of programs that use select(); nothing here does.
[[nodiscard]] int raise_descriptor_limit();

/// Divides them, so that clients and data never leave too few for what a member cannot do without:
/// its log, its connections to the others, the files that its store is writing. Thread-safe.
class DescriptorBudget {
 public:
  explicit DescriptorBudget(int limit);

  /// Whether a client may keep the connection that accept() has just given this number. The system
  /// gives out the lowest free number, so it tells how many clients and files use together.
  [[nodiscard]] bool is_enough_left(int accepted) const;

  /// One for a file that could also be opened for each read. False: there is none.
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
