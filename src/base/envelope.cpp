#include "base/envelope.hpp"

#include <algorithm>

namespace raftkit::base {

namespace {

constexpr std::string_view kEnvelopeMagic = "\xC1t";

// Never reuse a number. The body ends its item.
constexpr std::uint32_t kNumberField = 1;
constexpr std::uint32_t kVersionField = 2;
constexpr std::uint32_t kReaderField = 3;
constexpr std::uint32_t kBodyField = 4;

}  // namespace

Bytes envelope_of(std::span<const Item> items) {
  constexpr std::size_t most_head_bytes = 24;
  std::size_t size = kEnvelopeMagic.size();
  for (const Item& item : items)
    size += most_head_bytes + item.body.size();
  std::size_t used = 0;
  const Bytes room = Bytes::build(size, [&](std::span<std::byte> out) {
    const auto append = [&](std::string_view part) {
      std::ranges::copy(std::as_bytes(std::span(part)),
                        out.subspan(std::exchange(used, used + part.size())).begin());
    };
    append(kEnvelopeMagic);
    ProtoWriter head;
    for (const Item& item : items) {
      head = ProtoWriter(head.take());
      head.varint(kNumberField, item.number);
      head.varint(kVersionField, item.version);
      head.varint(kReaderField, item.reader_version);
      head.text_head(kBodyField, item.body.size());
      append(head.bytes());
      append(item.body);
    }
  });
  return room.slice(0, used);
}

Items::Items(std::string_view envelope)
    : reader_(envelope.starts_with(kEnvelopeMagic) ? envelope.substr(kEnvelopeMagic.size()) : "") {}

std::optional<Item> Items::next() {
  is_whole_ = has_item_ && reader_.is_used_up();
  Item item;
  while (const auto field = reader_.next()) {
    if (*field > kBodyField || reader_.is_text() != (*field == kBodyField) ||
        reader_.number() > UINT32_MAX)
      break;
    const auto number = static_cast<std::uint32_t>(reader_.number());
    if (*field == kNumberField) item.number = number;
    if (*field == kVersionField) item.version = number;
    if (*field == kReaderField) item.reader_version = number;
    if (*field != kBodyField) continue;
    item.body = reader_.text();
    has_item_ = true;
    return item;
  }
  return std::nullopt;
}

Result<Bytes> take_answer(Bytes& result) {
  ProtoReader reader(result.view());
  if (reader.next() != 1 || !reader.is_text())
    return Error(Errc::commit_unknown, "the command's result is not that of a typed state machine");
  const auto begin = static_cast<std::size_t>(reader.text().data() - result.view().data());
  Bytes answer = result.slice(begin, reader.text().size());
  result = result.slice(begin + answer.size(), result.size());
  return answer;
}

}  // namespace raftkit::base
