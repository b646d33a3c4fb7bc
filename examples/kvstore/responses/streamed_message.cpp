#include "responses/streamed_message.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "state_machine/field_encoding.hpp"
#include "state_machine/request_error.hpp"

namespace kvstore {

using raftkit::Bytes;
using raftkit::Result;

void StreamedMessage::append(std::string_view bytes) {
  if (bytes.empty()) return;
  parts_.push_back({Bytes::copy_of(bytes)});
  size_ += bytes.size();
}

void StreamedMessage::append(StreamedMessage&& other) {
  parts_.splice(parts_.end(), other.parts_);
  size_ += other.size_;
  if (other.oldest_revision_) need(*other.oldest_revision_);
}

Result<void> StreamedMessage::append(std::shared_ptr<Items> items,
                                     std::int64_t oldest_revision,
                                     const mvcc::View& view,
                                     Meter& meter) {
  StreamedMessage list;
  list.parts_.push_back({{}, std::move(items)});
  PieceWriter out(view, meter);
  if (auto passed = list.pass(list.parts_.begin(), out); !passed) return passed;
  list.size_ = out.size();
  if (!list.parts_.empty() && list.parts_.back().items != nullptr) need(oldest_revision);
  append(std::move(list));
  return {};
}

void StreamedMessage::wrap(int field) {
  FieldHeads head;
  head.length(field, size_);
  parts_.push_front({Bytes::copy_of(head.view())});
  size_ += head.view().size();
}

std::optional<Bytes> StreamedMessage::take() {
  if (parts_.empty() || parts_.front().items != nullptr) return std::nullopt;
  Bytes piece = std::move(parts_.front().bytes);
  parts_.pop_front();
  return piece;
}

StreamedMessage StreamedMessage::copy() {
  forget();
  StreamedMessage twin = *this;
  for (Part& part : twin.parts_) {
    if (part.items != nullptr) part.items = part.items->copy();
  }
  return twin;
}

Result<void> StreamedMessage::read_more(const mvcc::View& view, Meter& meter) {
  if (parts_.front().view != view.serial()) {
    if (view.compacted() > oldest_revision_) return make_error(RequestError::compacted);
    parts_.front().items->forget();
  }
  PieceWriter out(view, meter, parts_.front().cut);
  return pass(parts_.begin(), out);
}

Result<void> StreamedMessage::pass(Parts::iterator part, PieceWriter& out) {
  part->view = out.view().serial();
  if (auto written = part->items->write(out); !written) return written;
  std::vector<Bytes> pieces;
  const auto cut = out.finish(pieces);
  if (!cut) return cut.error();
  for (Bytes& piece : pieces)
    parts_.insert(part, {std::move(piece)});
  part->cut = *cut;
  if (cut->rest_bytes == 0) parts_.erase(part);
  return {};
}

std::size_t StreamedMessage::cached_bytes() const {
  std::size_t bytes = 0;
  for (const Part& part : parts_)
    bytes += part.items == nullptr ? 0 : part.items->cached_bytes();
  return bytes;
}

std::size_t StreamedMessage::request_bytes() const {
  std::size_t bytes = 0;
  for (const Part& part : parts_)
    bytes += part.items == nullptr ? 0 : part.items->request_bytes();
  return bytes;
}

void StreamedMessage::forget() {
  for (const Part& part : parts_) {
    if (part.items != nullptr) part.items->forget();
  }
}

}  // namespace kvstore
