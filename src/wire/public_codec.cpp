// The functions of raftkit/codec.hpp. docs/storage-format.md describes their bytes.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "raftkit/codec.hpp"

#include "base/protobuf_wire.hpp"
#include "wire/codec.hpp"

namespace raftkit {

namespace {

constexpr std::size_t kLargestEnvelopeBytes = std::size_t{1} << 30;

enum class BatchField : std::uint8_t {
  group = 1,
  hard_state = 2,
  snapshot = 3,
  truncate_from = 4,
  entry = 5
};

/// A hard state, a snapshot or an entry.
struct BatchPart {
  EntryId id;
  std::uint64_t number = 0;  // the vote, or the entry's type
  std::string_view content;  // the membership, or the payload
};

void write_part(base::ProtoWriter& batch, BatchField field, const BatchPart& part) {
  base::ProtoWriter writer;
  writer.varint(1, part.id.term.value);
  writer.varint(2, part.id.index.value);
  writer.varint(3, part.number);
  writer.text(4, part.content);
  batch.always_text(static_cast<std::uint32_t>(field), writer.bytes());
}

Result<BatchPart> read_part(std::string_view bytes) {
  BatchPart part;
  base::ProtoReader reader(bytes);
  while (const auto field = reader.next()) {
    if (*field == 1) part.id.term = Term{reader.number()};
    if (*field == 2) part.id.index = Index{reader.number()};
    if (*field == 3) part.number = reader.number();
    if (*field == 4) part.content = reader.text();
  }
  if (reader.failed()) return Error(Errc::malformed, "malformed part of a log batch");
  return part;
}

Result<void> read_batch_field(std::uint32_t field,
                              const base::ProtoReader& reader,
                              PersistBatch& batch) {
  const auto unknown = [] {
    return Error(Errc::not_supported, "the log batch was written by a later release");
  };
  if (field > static_cast<std::uint32_t>(BatchField::entry)) return unknown();
  const auto part = read_part(reader.text());
  if (!part) return part.error();
  switch (static_cast<BatchField>(field)) {
    case BatchField::group:
      batch.group = GroupId{reader.number()};
      break;
    case BatchField::truncate_from:
      batch.truncate_from = Index{reader.number()};
      break;
    case BatchField::hard_state:
      batch.hard_state = HardState{part->id.term, {}, part->id.index};
      if (part->number != 0) batch.hard_state->voted_for = NodeId{part->number};
      break;
    case BatchField::snapshot: {
      auto members = decode_membership(Bytes::copy_of(part->content));
      if (!members) return std::move(members).error();
      batch.snapshot =
          SnapshotMeta{part->id, std::make_shared<const Membership>(*std::move(members))};
      break;
    }
    case BatchField::entry:
      if (part->number > static_cast<std::uint64_t>(EntryType::hollow)) return unknown();
      batch.append.push_back(
          {part->id, static_cast<EntryType>(part->number), Bytes::copy_of(part->content)});
      break;
  }
  return {};
}

}  // namespace

Result<Bytes> encode(const Envelope& envelope) {
  wire::EncodedMessage message;
  if (auto done = wire::Encoder(kLargestEnvelopeBytes).encode(envelope, message); !done)
    return std::move(done).error();
  const std::size_t payload_bytes = message.bytes - message.head.size();
  base::ProtoWriter writer;
  writer.varint(1, envelope.group.value);
  writer.always_text(2, message.head);
  writer.text_head(3, payload_bytes);
  return Bytes::build(writer.bytes().size() + payload_bytes, [&](std::span<std::byte> memory) {
    auto end = std::ranges::copy(std::as_bytes(std::span(writer.bytes())), memory.begin()).out;
    for (const Bytes& payload : message.payloads)
      end = std::ranges::copy(payload.span(), end).out;
  });
}

Result<Envelope> decode_envelope(const Bytes& bytes) {
  wire::ReceivedMessage message;
  base::ProtoReader reader(bytes.view());
  while (const auto field = reader.next()) {
    if (*field == 1) message.group = GroupId{reader.number()};
    if (*field == 2) message.head = std::as_bytes(std::span(reader.text()));
    if (*field == 3) message.payloads = std::as_bytes(std::span(reader.text()));
  }
  if (reader.failed() || message.head.empty()) return Error(Errc::malformed, "malformed message");
  return wire::Decoder(kLargestEnvelopeBytes).decode(message);
}

Bytes encode(const PersistBatch& batch) {
  base::ProtoWriter writer;
  writer.varint(static_cast<std::uint32_t>(BatchField::group), batch.group.value);
  if (const auto& hard = batch.hard_state)
    write_part(writer,
               BatchField::hard_state,
               {{hard->term, hard->commit}, hard->voted_for.value_or(NodeId{}).value, {}});
  if (const auto& snapshot = batch.snapshot)
    write_part(
        writer, BatchField::snapshot, {snapshot->last, 0, encode(*snapshot->membership).view()});
  if (batch.truncate_from)
    writer.always_varint(static_cast<std::uint32_t>(BatchField::truncate_from),
                         batch.truncate_from->value);
  for (const Entry& entry : batch.append)
    write_part(writer,
               BatchField::entry,
               {entry.id, static_cast<std::uint64_t>(entry.type), entry.payload.view()});
  return Bytes::copy_of(writer.bytes());
}

Result<PersistBatch> decode_persist_batch(const Bytes& bytes) {
  PersistBatch batch;
  base::ProtoReader reader(bytes.view());
  while (const auto field = reader.next()) {
    if (auto read = read_batch_field(*field, reader, batch); !read) return std::move(read).error();
  }
  if (reader.failed()) return Error(Errc::malformed, "malformed log batch");
  return batch;
}

}  // namespace raftkit
