#include "responses/piece_writer.hpp"

#include <algorithm>
#include <utility>

#include "raftkit/crc32c.hpp"

#include "proto/rpc.pb.h"
#include "state_machine/field_encoding.hpp"
#include "state_machine/limits.hpp"
#include "state_machine/request_error.hpp"

namespace kvstore {

using raftkit::Bytes;

PieceWriter::PieceWriter(const mvcc::View& view, Meter& meter, std::optional<Cut> from)
    : view_(view),
      meter_(meter),
      end_(from ? std::optional(from->rest_bytes) : std::nullopt),
      skip_(from ? from->offset : 0),
      checksum_(from ? from->checksum : 0) {}

bool PieceWriter::begin_item(std::size_t bytes) {
  // Large values are in files of their own, so a second pass over their keys costs less than fresh
  // memory for all of them.
  constexpr std::size_t large_item_bytes = 2048;
  const std::size_t begin = std::exchange(size_, size_ + bytes);
  if (is_first_pass()) meter_.count(bytes);
  if (size_ > kMaxMessageBytes) outcome_ = make_error(RequestError::response_too_large);
  if (is_cut_) return false;
  item_begin_ = begin;
  is_cut_ = is_first_pass() ? begin > kMaxPassBytes && begin > items_ * large_item_bytes
                            : items_ == kMaxPassItems;
  ++items_;
  return true;
}

void PieceWriter::skip_rest(std::size_t bytes) {
  if (!is_cut_) item_begin_ = size_;
  is_cut_ = true;
  (void)begin_item(bytes);
}

void PieceWriter::write_key_value(int field, const mvcc::KeyValueView& version) {
  using Fields = mvccpb::KeyValue;
  write(FieldHeads()
            .length(field, key_value_bytes(version))
            .length(Fields::kKeyFieldNumber, version.key.size())
            .view());
  write(version.key);
  write(FieldHeads()
            .number(Fields::kCreateRevisionFieldNumber, version.info.create_revision)
            .number(Fields::kModRevisionFieldNumber, version.info.mod_revision)
            .number(Fields::kVersionFieldNumber, version.info.version)
            .length(Fields::kValueFieldNumber, version.value_size())
            .view());
  version.is_loaded() ? write_from_memory(version.value) : write_from_file(version);
  if (version.info.lease != 0)
    write(FieldHeads().number(Fields::kLeaseFieldNumber, version.info.lease).view());
}

void PieceWriter::write_across_pieces(std::string_view bytes) {
  bytes.remove_prefix(skip(bytes.size()));
  while (!bytes.empty()) {
    const std::span<std::byte> place = take_free(bytes.size());
    if (place.empty()) return;
    std::memcpy(place.data(), bytes.data(), place.size());
    bytes.remove_prefix(place.size());
  }
}

/// Another view may have the value in a file, or have had it there. The checksum therefore always
/// covers the part that was sent.
void PieceWriter::write_from_memory(std::string_view value) {
  if (value.size() <= free_.size() && skip_ == 0) return write(value);
  if (is_cut_) return;
  const auto checksum_of = [&](std::size_t bytes) {
    return raftkit::crc32c(std::as_bytes(std::span(value.substr(0, bytes))));
  };
  const std::size_t sent = std::min(skip_, value.size());
  if (sent > 0 && sent < value.size() && checksum_of(sent) != checksum_)
    outcome_ = raftkit::Error(raftkit::Errc::unavailable, "the store has changed under a response");
  const std::size_t before = kept_bytes();
  write(value);
  if (is_cut_) checksum_ = checksum_of(sent + kept_bytes() - before);
}

/// A wrong checksum shows only at the value's end. The message then stays incomplete, so no client
/// takes the damaged bytes for a value.
void PieceWriter::write_from_file(const mvcc::KeyValueView& version) {
  if (is_cut_) return;
  mvcc::ValueFiles::Progress done = {skip(version.ref.size), checksum_};
  if (done.bytes == 0) done.checksum = 0;
  while (done.bytes < version.ref.size && outcome_) {
    const std::span<std::byte> place = take_free(version.ref.size - done.bytes);
    if (place.empty()) return;
    outcome_ = view_.values().read_part(version.key, version.ref, done, place);
    checksum_ = done.checksum;
  }
}

std::size_t PieceWriter::skip(std::size_t bytes) {
  const std::size_t skipped = std::min(skip_, bytes);
  skip_ -= skipped;
  return skipped;
}

std::span<std::byte> PieceWriter::take_free(std::size_t bytes) {
  if (free_.empty() && !is_cut_) add_piece();
  is_cut_ = is_cut_ || free_.empty();
  if (is_cut_) return {};
  const std::span<std::byte> place = free_.first(std::min(bytes, free_.size()));
  free_ = free_.subspan(place.size());
  return place;
}

void PieceWriter::add_piece() {
  struct Piece {
    std::shared_ptr<const void> room;  // is released after the memory
    std::unique_ptr<std::byte[]> memory;
  };
  // The heap reuses blocks of this size, whereas each larger one costs page faults.
  constexpr std::size_t most = std::size_t{64} << 10;
  constexpr std::size_t least = 1024;
  const std::size_t rest_of_item = size_ - skipped_bytes_ - allocated_bytes_;
  const std::size_t wanted =
      is_first_pass() ? std::clamp(std::max(rest_of_item, allocated_bytes_), least, most)
                      : std::min(most, std::min(*end_, kMaxPassBytes) - allocated_bytes_);
  Meter::Room room = wanted == 0 ? Meter::Room() : meter_.room_for(wanted);
  if (room.bytes == 0) return;
  const auto piece = std::make_shared<Piece>(
      Piece{std::move(room.holder), std::make_unique_for_overwrite<std::byte[]>(room.bytes)});
  free_ = {piece->memory.get(), room.bytes};
  pieces_.push_back(Bytes::aliasing(piece, free_));
  allocated_bytes_ += room.bytes;
}

raftkit::Result<PieceWriter::Cut> PieceWriter::finish(std::vector<Bytes>& pieces) {
  if (!outcome_) return outcome_.error();
  if (end_ && kept_bytes() == 0)
    return raftkit::Error(raftkit::Errc::unavailable, "the store has changed under a response");
  if (!free_.empty())
    pieces_.back() = pieces_.back().slice(0, pieces_.back().size() - free_.size());
  pieces = std::move(pieces_);
  const std::size_t offset = is_cut_ ? skipped_bytes_ + kept_bytes() - item_begin_ : 0;
  return Cut{end_.value_or(size_) - kept_bytes(), offset, checksum_};
}

}  // namespace kvstore
