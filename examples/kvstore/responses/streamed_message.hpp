// An encoded message whose size is known, and whose bytes are read from the store as they are sent.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string_view>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"

#include "responses/piece_writer.hpp"

namespace kvstore {

/// A list of keys or events that remembers where its last pass was cut. Every pass must show the
/// same items, also in another view, which may have the values in other places. Only what forget()
/// drops may depend on those. Owner: one thread at a time.
class Items {
 public:
  Items() = default;
  Items& operator=(const Items&) = delete;
  Items(Items&&) = delete;
  Items& operator=(Items&&) = delete;
  virtual ~Items() = default;

  /// Makes one pass. If the meter throws, the pass can be repeated. Errors: io_error, corrupt_data.
  [[nodiscard]] virtual raftkit::Result<void> write(PieceWriter& out) = 0;
  /// Returns a list that goes on at the same place.
  [[nodiscard]] virtual std::shared_ptr<Items> copy() const = 0;
  /// The memory that it keeps between passes to save time. It owns the Meter::keep() for that
  /// memory, so forget() frees both.
  [[nodiscard]] virtual std::size_t cached_bytes() const { return 0; }
  virtual void forget() {}
  /// The size of what it has copied from the request.
  [[nodiscard]] virtual std::size_t request_bytes() const { return 0; }

 protected:
  Items(const Items&) = default;
};

/// Protobuf parses concatenated messages as one message with the fields of all, so a message can be
/// put together from parts. Owner: one thread at a time.
class StreamedMessage {
 public:
  void append(std::string_view bytes);
  void append(StreamedMessage&& other);
  /// Makes the first pass over `items`, which read no revision before `oldest_revision`. Errors: as
  /// Items::write() and PieceWriter::finish().
  [[nodiscard]] raftkit::Result<void> append(std::shared_ptr<Items> items,
                                             std::int64_t oldest_revision,
                                             const mvcc::View& view,
                                             Meter& meter);
  /// Declares that this message or a later one of its source reads at `revision`.
  void need(std::int64_t revision) {
    oldest_revision_ = std::min(revision, oldest_revision_.value_or(revision));
  }
  /// Turns the message into the field `field` of another one.
  void wrap(int field);

  /// The size of the whole message.
  [[nodiscard]] std::size_t size() const { return size_; }
  /// The oldest revision that is needed, or nothing if the message needs no view any more.
  [[nodiscard]] std::optional<std::int64_t> oldest_revision() const { return oldest_revision_; }
  /// Whether take() has returned all bytes.
  [[nodiscard]] bool is_taken() const { return parts_.empty(); }
  /// Removes the next piece, or returns nothing if read_more() must come first.
  [[nodiscard]] std::optional<raftkit::Bytes> take();
  /// Returns a message with the same remaining bytes. It shares those that are in memory.
  [[nodiscard]] StreamedMessage copy();
  /// Reads at least one piece. Errors: as append() · RequestError::compacted: `view` lacks the
  /// oldest revision.
  [[nodiscard]] raftkit::Result<void> read_more(const mvcc::View& view, Meter& meter);

  /// See Items.
  [[nodiscard]] std::size_t cached_bytes() const;
  void forget();
  [[nodiscard]] std::size_t request_bytes() const;

  /// Whether the call has another message from the same source.
  bool has_successor = false;

 private:
  /// Either bytes or items.
  struct Part {
    raftkit::Bytes bytes;
    std::shared_ptr<Items> items = nullptr;
    PieceWriter::Cut cut = {};
    std::uint64_t view = 0;  ///< View::serial() of the last pass
  };
  using Parts = std::list<Part>;

  /// Makes a pass over the items of `part`, and inserts its bytes before it.
  [[nodiscard]] raftkit::Result<void> pass(Parts::iterator part, PieceWriter& out);

  Parts parts_;
  std::size_t size_ = 0;
  std::optional<std::int64_t> oldest_revision_;
};

/// Returns the next message of a call. If the meter throws, the call can be repeated.
using MessageSource = std::function<raftkit::Result<StreamedMessage>(const mvcc::View&, Meter&)>;

}  // namespace kvstore
