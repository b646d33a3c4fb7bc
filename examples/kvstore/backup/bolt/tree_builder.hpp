// A builder of one bbolt B+ tree from sorted records, which emits each page as soon as it is full.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/result.hpp"

namespace kvstore::backup::bolt {

/// Receives bytes in order.
using Output = std::function<raftkit::Result<void>(std::string_view)>;
/// Writes one value to the output, in any number of pieces.
using ValueSource = std::function<raftkit::Result<void>(const Output&)>;

/// The pages of a file that is written from its beginning to its end.
struct PageStream {
  static constexpr std::size_t kPageBytes = 4096;

  Output output = nullptr;  ///< If it is null, pages are only counted and no value is read.
  std::uint64_t next_page = 0;

  /// Returns the header of the next page, and allocates as many pages as `body_bytes` need.
  [[nodiscard]] std::string begin_page(std::uint16_t flags,
                                       std::size_t count,
                                       std::size_t body_bytes);
  /// Writes the zeros that follow a body of this size.
  [[nodiscard]] raftkit::Result<void> end_page(std::size_t body_bytes) const;
};

/// Appends the lowest `bytes` bytes of `number`, in little-endian order.
void append_little_endian(std::string& out, std::uint64_t number, std::size_t bytes);

/// It keeps one open page per level in memory. All functions can fail with the errors of the output
/// and of the value sources. Owner: one thread at a time.
class TreeBuilder {
 public:
  // These are bbolt's limits.
  static constexpr std::size_t kLongestKey = 32768;
  static constexpr std::size_t kLongestValue = (std::size_t{1} << 31) - 2;

  /// The values are the flags of a leaf element.
  enum class Holds : std::uint8_t { values = 0, buckets = 1 };

  /// `pages` must outlive it.
  TreeBuilder(PageStream& pages, Holds holds) : pages_(pages), holds_(holds) {}

  /// Errors: invalid_argument: bbolt cannot store the record, the key is not above the previous
  /// one, or `value` has not written `value_bytes`.
  [[nodiscard]] raftkit::Result<void> add(std::string_view key,
                                          std::size_t value_bytes,
                                          const ValueSource& value);
  /// Writes the open pages, and returns the number of the root page.
  [[nodiscard]] raftkit::Result<std::uint64_t> finish();

 private:
  struct Element {
    std::size_t key_bytes = 0;
    std::size_t value_bytes = 0;
  };
  struct Child {
    std::string first_key;
    std::uint64_t page = 0;
  };
  /// The children that wait for a branch page.
  struct Level {
    std::vector<Child> children;
    std::size_t body_bytes = 0;
  };

  [[nodiscard]] bool should_close_leaf(std::size_t record_bytes) const;
  /// `rest` writes the part of the leaf's last value that is not in leaf_data_.
  [[nodiscard]] raftkit::Result<void> emit_leaf(const ValueSource& rest);
  [[nodiscard]] raftkit::Result<void> add_child(std::size_t level, Child child);
  /// Writes a branch page with the first `count` children of the level.
  [[nodiscard]] raftkit::Result<void> emit_branch(std::size_t level, std::size_t count);

  PageStream& pages_;
  const Holds holds_;
  std::string last_key_;
  std::vector<Element> leaf_elements_;
  std::string leaf_data_;
  std::size_t leaf_body_bytes_ = 0;
  std::deque<Level> levels_;  // The first one has the leaves as its children.
};

}  // namespace kvstore::backup::bolt
