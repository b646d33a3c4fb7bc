#include "typed/envelope.hpp"

#include <algorithm>

namespace raftkit::typed {

namespace {

constexpr std::string_view kEnvelopeMagic = "\xC1t";

// Never reuse a number. The body ends its item.
constexpr std::uint32_t kNumberField = 1;
constexpr std::uint32_t kVersionField = 2;
constexpr std::uint32_t kReaderField = 3;
constexpr std::uint32_t kBodyField = 4;

}  // namespace

Item item_of(const detail::TypedCall& call) {
  return {call.type->number,
          std::max(call.type->since, call.version),
          call.type->kind == detail::RequestKind::query ? call.reader_version : 0,
          call.body};
}

Bytes envelope_of(const Item& item) {
  base::ProtoWriter head;
  head.varint(kNumberField, item.number);
  head.varint(kVersionField, item.version);
  head.varint(kReaderField, item.reader_version);
  head.text_head(kBodyField, item.body.size());
  const std::array<std::string_view, 3> parts = {kEnvelopeMagic, head.bytes(), item.body};
  return Bytes::build(parts[0].size() + parts[1].size() + parts[2].size(),
                      [&](std::span<std::byte> out) {
                        auto next = out.begin();
                        for (const std::string_view part : parts)
                          next = std::ranges::copy(std::as_bytes(std::span(part)), next).out;
                      });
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
  base::ProtoReader reader(result.view());
  if (reader.next() != 1 || !reader.is_text())
    return Error(Errc::commit_unknown, "the command's result is not that of a typed state machine");
  const auto begin = static_cast<std::size_t>(reader.text().data() - result.view().data());
  Bytes answer = result.slice(begin, reader.text().size());
  result = result.slice(begin + answer.size(), result.size());
  return answer;
}

}  // namespace raftkit::typed
