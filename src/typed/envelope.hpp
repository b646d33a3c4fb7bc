// The bytes around typed requests and their answers. docs/storage-format.md describes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raftkit/detail/channel.hpp"

#include "base/protobuf_wire.hpp"

namespace raftkit::typed {

/// The number of the command that runs the timers that are due.
inline constexpr std::uint32_t kTickNumber = 0;

/// One request. A command holds one or more, and a question one.
struct Item {
  std::uint32_t number = kTickNumber;
  std::uint32_t version = 0;         ///< the level that it needs
  std::uint32_t reader_version = 0;  ///< as in TypedCall; 0 in a command
  std::string_view body = {};
};

[[nodiscard]] Item item_of(const detail::TypedCall& call);
[[nodiscard]] Bytes envelope_of(const Item& item);

/// Walks over the items of an envelope, which must outlive it.
class Items {
 public:
  explicit Items(std::string_view envelope);

  [[nodiscard]] std::optional<Item> next();
  /// Returns whether next() has come to the end of a well-formed envelope.
  [[nodiscard]] bool is_whole() const { return is_whole_; }

 private:
  base::ProtoReader reader_;
  bool has_item_ = false;
  bool is_whole_ = false;
};

/// The result of a command has the answer of each item as a field 1.
inline void add_answer(base::ProtoWriter& result, std::string_view answer) {
  result.always_text(1, answer);
}
/// Removes the first answer from `result`, and returns it. Errors: commit_unknown.
[[nodiscard]] Result<Bytes> take_answer(Bytes& result);

}  // namespace raftkit::typed
