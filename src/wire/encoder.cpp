#include <algorithm>
#include <utility>

#include "base/protobuf_wire.hpp"
#include "wire/codec.hpp"
#include "wire/codec_checks.hpp"
#include "wire/message_fields.hpp"

namespace raftkit::wire {

namespace {

/// Writes the head through map_fields(), and collects the payloads.
struct FieldWriter {
  base::ProtoWriter out;
  std::vector<Bytes>& shared;

  void number(std::uint32_t field, auto value) {
    out.varint(field, static_cast<std::uint64_t>(value));
  }
  void fixed(std::uint32_t field, std::uint64_t value) { out.fixed64(field, value); }
  void bytes(std::uint32_t field, const Bytes& value) { out.text(field, value.view()); }
  bool has(std::uint32_t field, const auto& optional) {
    number(field, optional.has_value());
    return optional.has_value();
  }
  void membership(std::uint32_t field, const MembershipPtr& value) {
    bytes(field, raftkit::encode(*value));
  }

  void entries(std::uint32_t terms_field, ListFields lists, const AppendRequest& request) {
    list(terms_field, request.entries, [](const Entry& entry) { return entry.id.term.value; });
    payloads(lists, request.entries);
  }
  void payloads(ListFields lists, const auto& items) {
    const auto type_of = [](const auto& item) { return static_cast<std::uint64_t>(item.type); };
    if (std::ranges::any_of(items, [](const auto& item) { return item.type != EntryType::normal; }))
      list(lists.types, items, type_of);
    list(lists.lengths, items, [](const auto& item) { return item.payload.size(); });
    for (const auto& item : items) {
      if (!item.payload.empty()) shared.push_back(item.payload);
    }
  }
  void list(std::uint32_t field, const auto& items, const auto& number_of) {
    if (items.empty()) return;
    out.nested(field, [&] {
      for (const auto& item : items)
        out.packed(number_of(item));
    });
  }
};

Result<void> check(const Envelope& envelope) {
  if (const auto* append = std::get_if<AppendRequest>(&envelope.message)) {
    if (auto wrong = what_is_wrong(*append, envelope.term))
      return Error(Errc::invalid_argument, *std::move(wrong));
  }
  const auto* snapshot = std::get_if<SnapshotRequest>(&envelope.message);
  if (snapshot != nullptr && snapshot->snapshot.membership == nullptr)
    return Error(Errc::invalid_argument, "the snapshot has no membership");
  return {};
}

Error too_large(const Envelope& envelope, std::size_t size, std::size_t limit) {
  return {Errc::message_too_large,
          std::string(message_name(envelope.message)) + " of " + std::to_string(size) +
              " bytes is over the limit of " + std::to_string(limit)};
}

}  // namespace

void EncodedMessage::clear() {
  head.clear();
  payloads.clear();
  bytes = 0;
}

Result<void> Encoder::encode(const Envelope& envelope, EncodedMessage& encoded) const {
  encoded.clear();
  encoded.message_class = message_class(envelope.message);
  encoded.group = envelope.group;
  const std::size_t size = size_bytes(envelope);
  if (size > max_message_bytes_) return too_large(envelope, size, max_message_bytes_);
  if (auto checked = check(envelope); !checked) return checked;

  FieldWriter writer{base::ProtoWriter(std::move(encoded.head)), encoded.payloads};
  map_fields(writer, envelope);
  writer.out.nested(kMessageFields.at(envelope.message.index()), [&] {
    std::visit([&writer](const auto& message) { map_fields(writer, message); }, envelope.message);
  });
  encoded.head = writer.out.take();

  encoded.bytes = encoded.head.size();
  for (const Bytes& payload : encoded.payloads)
    encoded.bytes += payload.size();
  if (encoded.bytes > max_message_bytes_ ||
      encoded.head.size() > max_head_bytes(max_message_bytes_)) {
    return too_large(envelope, encoded.bytes, max_message_bytes_);
  }
  return {};
}

}  // namespace raftkit::wire
