// Writes and reads the items of MessagePack. The library that does it stays out of the headers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit::detail {

/// Structs lie at most this deep in each other, so that no input can overflow the stack.
inline constexpr std::size_t kDeepestStruct = 256;

/// Owner: one thread.
class Packer {
 public:
  void nil();
  void boolean(bool value);
  void integer(std::int64_t value);
  void natural(std::uint64_t value);
  void real(double value);
  void text(std::string_view value);
  void binary(std::string_view value);
  void array(std::size_t size);
  void map(std::size_t size);
  /// Throws std::length_error beyond kDeepestStruct.
  void begin_struct(std::size_t fields);
  void end_struct() { --depth; }
  /// Sorts the items that begin at the ascending offsets, of which the last one ends the bytes.
  void sort(const std::vector<std::size_t>& offsets);

  std::string bytes;
  std::size_t depth = 0;
};

/// After the first mistake, it returns only zeros and empty items. Owner: one thread.
class Unpacker {
 public:
  /// `bytes` must outlive the object.
  explicit Unpacker(std::string_view bytes);

  /// Takes the next item if it is nil.
  [[nodiscard]] bool nil();
  [[nodiscard]] bool boolean();
  [[nodiscard]] std::int64_t integer(std::int64_t least, std::int64_t most);
  [[nodiscard]] std::uint64_t natural(std::uint64_t most);
  [[nodiscard]] double real();
  /// Takes a text or binary data.
  [[nodiscard]] std::string_view text();
  [[nodiscard]] std::size_t array();
  void array_of(std::size_t size);
  [[nodiscard]] std::size_t map();
  [[nodiscard]] std::size_t begin_struct();
  /// Passes the fields that the struct lacks.
  void end_struct(std::size_t unknown_fields, bool may_skip);

  void fail(std::string_view why);
  [[nodiscard]] bool has_failed() const { return !failure_.empty(); }
  [[nodiscard]] Error error() const { return {Errc::malformed, failure_}; }

 private:
  enum class Kind : std::uint8_t { nil, boolean, natural, negative, real, text, array, map };
  struct Item {
    Kind kind = Kind::nil;
    std::uint32_t size = 0;
    std::uint64_t value = 0;  // of a text, its offset
  };
  struct Visitor;

  [[nodiscard]] Item take(Kind wanted, const char* name);
  [[nodiscard]] bool is_next(Kind kind) const {
    return next_ < items_.size() && items_[next_].kind == kind;
  }

  std::string_view bytes_;
  std::vector<Item> items_;
  std::size_t next_ = 0;
  std::size_t depth_ = 0;
  std::string failure_;
};

}  // namespace raftkit::detail
