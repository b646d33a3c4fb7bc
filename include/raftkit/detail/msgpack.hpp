// Writes and reads the items of MessagePack. The library that does it stays out of the headers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit::detail {

/// Structs lie at most this deep in each other, so that no input can overflow the stack.
inline constexpr std::size_t kDeepestStruct = 256;

/// What this thread's decoding has used, and may use. It spans the codecs of all fields.
struct DecodingRoom {
  std::size_t depth = 0;
  std::size_t deepest = kDeepestStruct;
  std::size_t element_bytes = SIZE_MAX;
};
inline thread_local DecodingRoom decoding_room;  // NOLINT(*-avoid-non-const-global-variables)

/// Narrows the room while a request is checked. A handler can then store the request inside other
/// structs, and a few bytes cannot stand for many large elements.
class RoomForRequest {
 public:
  explicit RoomForRequest(std::size_t bytes) {
    constexpr std::size_t always_bytes = std::size_t{64} << 20;
    decoding_room = {0, kDeepestStruct / 4, std::max(always_bytes, sizeof(std::string) * bytes)};
  }
  RoomForRequest(const RoomForRequest&) = delete;
  RoomForRequest(RoomForRequest&&) = delete;
  RoomForRequest& operator=(const RoomForRequest&) = delete;
  RoomForRequest& operator=(RoomForRequest&&) = delete;
  ~RoomForRequest() { decoding_room = {}; }
};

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
  Unpacker(const Unpacker&) = delete;
  Unpacker(Unpacker&&) = delete;
  Unpacker& operator=(const Unpacker&) = delete;
  Unpacker& operator=(Unpacker&&) = delete;
  ~Unpacker() { decoding_room.depth = outer_depth_; }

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
  /// Returns `count`, or fails if the room lacks that many elements of this size.
  [[nodiscard]] std::size_t reserve(std::size_t count, std::size_t element_bytes) {
    if (count > decoding_room.element_bytes / element_bytes)
      fail("its elements take too much memory");
    if (has_failed()) return 0;
    decoding_room.element_bytes -= count * element_bytes;
    return count;
  }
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
  std::size_t outer_depth_ = decoding_room.depth;
  std::string failure_;
};

}  // namespace raftkit::detail
