// The bytes around typed requests and their answers. docs/storage-format.md describes them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "raftkit/result.hpp"

#include "base/protobuf_wire.hpp"

namespace raftkit::base {

/// The number of the command that runs the timers that are due.
inline constexpr std::uint32_t kTickNumber = 0;

/// One request. A command holds one or more, and a question one.
struct Item {
  std::uint32_t number = kTickNumber;
  std::uint32_t version = 0;         ///< the level that it needs
  std::uint32_t reader_version = 0;  ///< as in TypedCall; 0 in a command
  std::string_view body = {};
};

[[nodiscard]] Bytes envelope_of(std::span<const Item> items);
[[nodiscard]] inline Bytes envelope_of(const Item& item) {
  return envelope_of(std::span(&item, 1));
}

/// Walks over the items of an envelope, which must outlive it.
class Items {
 public:
  explicit Items(std::string_view envelope);

  [[nodiscard]] std::optional<Item> next();
  /// Returns whether next() has come to the end of a well-formed envelope.
  [[nodiscard]] bool is_whole() const { return is_whole_; }

 private:
  ProtoReader reader_;
  bool has_item_ = false;
  bool is_whole_ = false;
};

/// A command's items are applied only until their answers are this large, so that its result fits
/// into a message. It is part of the meaning of the log: never change it.
inline constexpr std::size_t kEnoughAnswerBytes = std::size_t{1} << 20;

/// The result of a command has the answer of each item that was applied, as a field 1.
inline void add_answer(ProtoWriter& result, std::string_view answer) {
  result.always_text(1, answer);
}
/// Removes the first answer from `result`, and returns it. Errors: commit_unknown.
[[nodiscard]] Result<Bytes> take_answer(Bytes& result);

}  // namespace raftkit::base
