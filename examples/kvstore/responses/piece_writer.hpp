// Encodes as many items of a response as fit into memory, and counts the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"

#include "mvcc/view.hpp"
#include "state_machine/meter.hpp"

namespace kvstore {

/// An *item* is a key or an event. The *first pass* over a list of items finds its size, and keeps
/// the bytes that the meter has room for. Each later pass continues at the byte where the one
/// before was *cut*, which may be in the middle of a value. Owner: one thread at a time.
class PieceWriter {
 public:
  /// A later pass stays within these limits, and so within the cost of a page.
  static constexpr std::size_t kMaxPassBytes = std::size_t{1} << 20;
  static constexpr std::size_t kMaxPassItems = 4096;

  struct Cut {
    std::size_t rest_bytes = 0;  ///< of all items
    std::size_t offset = 0;      ///< in the first of these items
    std::uint32_t checksum = 0;  ///< of the part of a value before the cut
  };

  /// `view` and `meter` must outlive the writer. Without `from`, it is the first pass.
  PieceWriter(const mvcc::View& view, Meter& meter, std::optional<Cut> from = {});

  [[nodiscard]] const mvcc::View& view() const { return view_; }
  [[nodiscard]] Meter& meter() const { return meter_; }
  [[nodiscard]] bool is_first_pass() const { return !end_; }
  /// The bytes of the items so far. Only for the first pass.
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool is_cut() const { return is_cut_; }
  /// Whether the caller should add another item.
  [[nodiscard]] bool wants_more() const {
    return outcome_ && (is_first_pass() || (!is_cut_ && kept_bytes() < *end_));
  }

  /// Adds an item of `bytes`, which `encode` passes to write() and write_key_value(). Returns true
  /// if the pass was cut before the end of this item, so that the next one must begin with it.
  template <class Encode>
  [[nodiscard]] bool add(std::size_t bytes, const Encode& encode) {
    if (!begin_item(bytes)) return false;
    if (!is_cut_) encode();
    return is_cut_;
  }
  /// In the first pass, counts the `bytes` of all further items without adding them.
  void skip_rest(std::size_t bytes);

  void write(std::string_view bytes) {
    if (bytes.size() > free_.size() || skip_ > 0) return write_across_pieces(bytes);
    if (!bytes.empty()) std::memcpy(free_.data(), bytes.data(), bytes.size());
    free_ = free_.subspan(bytes.size());
  }
  /// Writes the encoded_size() bytes of `version` as the field `field`.
  void write_key_value(int field, const mvcc::KeyValueView& version);

  /// Moves the bytes of this pass to `pieces`. Errors: io_error, corrupt_data, and
  /// RequestError::response_too_large.
  [[nodiscard]] raftkit::Result<Cut> finish(std::vector<raftkit::Bytes>& pieces);

 private:
  /// Returns false if the pass was cut at an earlier item.
  [[nodiscard]] bool begin_item(std::size_t bytes);
  [[nodiscard]] std::size_t kept_bytes() const { return allocated_bytes_ - free_.size(); }
  void write_across_pieces(std::string_view bytes);
  void write_from_memory(std::string_view value);
  void write_from_file(const mvcc::KeyValueView& version);
  /// Returns how many of the next `bytes` an earlier pass has written.
  [[nodiscard]] std::size_t skip(std::size_t bytes);
  /// Returns the memory for at most `bytes`. It is empty if the pass is cut here.
  [[nodiscard]] std::span<std::byte> take_free(std::size_t bytes);
  void add_piece();

  const mvcc::View& view_;
  Meter& meter_;
  const std::optional<std::size_t> end_;  // the bytes that were left before a later pass
  std::size_t skip_;
  std::uint32_t checksum_;
  std::size_t size_ = 0;  // of the items of this pass, including what was skipped
  std::size_t item_begin_ = 0;
  const std::size_t skipped_bytes_ = skip_;
  std::size_t items_ = 0;
  std::vector<raftkit::Bytes> pieces_;
  std::size_t allocated_bytes_ = 0;
  std::span<std::byte> free_;  // the end of the last piece
  bool is_cut_ = false;
  raftkit::Result<void> outcome_;
};

}  // namespace kvstore
