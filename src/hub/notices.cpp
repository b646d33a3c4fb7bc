#include "hub/notices.hpp"

#include <optional>
#include <string_view>

#include "base/protobuf_wire.hpp"

namespace raftkit::hub {

namespace {

void set_notice_field(Notice& notice, std::uint32_t field, std::uint64_t number) {
  if (field == 2) notice.group = GroupId{number};
  if (field == 3) notice.from = NodeId{number};
  if (field == 4) notice.to = NodeId{number};
  if (field == 5) notice.term = Term{number};
  if (field == 6) notice.index = Index{number};
  if (field == 7) notice.error = static_cast<Errc>(number & 0xffffU);
  if (field == 8) notice.founding_digest = number;
  if (field == 9) notice.wants_welcome = number != 0;
  if (field == 10) notice.is_witness = number != 0;
  if (field == 11) notice.is_newcomer = number != 0;
  if (field == 12) notice.mark = static_cast<std::uint32_t>(number);
  if (field == 13) notice.marked_index = Index{number};
  if (field == 14) notice.time = number;
}

void set_results_field(driver::ResultReport& results, std::uint32_t field, std::uint64_t number) {
  if (field == 15) results.since = Index{number};
  if (field == 16) results.last = Index{number};
  if (field >= 17 && field <= 19) results.checksums.at(field - 17) = number;
}

void set_header_field(Notices& notices, std::uint32_t field, std::uint64_t number) {
  if (field == 1) notices.epoch = number;
  if (field == 2) notices.number = number;
  if (field == 4) notices.wants_beats = number != 0;
  if (field == 5) notices.cannot_write = number != 0;
  if (field == 7) notices.ticket = number;
  if (field == 8) notices.granted_ticket = number;
  if (field == 9) notices.beat_milliseconds = static_cast<std::uint32_t>(number);
  if (field == 10) notices.origin = number;
}

/// Returns nothing for a kind of a newer version.
Result<std::optional<Notice>> notice_from(std::string_view bytes) {
  Notice notice;
  std::uint64_t kind = 0;
  base::ProtoReader reader(bytes);
  while (const auto field = reader.next()) {
    const std::uint64_t number = reader.number();
    if (*field == 1) kind = number;
    set_notice_field(notice, *field, number);
    set_results_field(notice.results, *field, number);
  }
  if (reader.failed()) return Error(Errc::malformed, "malformed notice");
  if (kind == 0 || kind > static_cast<std::uint64_t>(NoticeKind::commit))
    return std::optional<Notice>();
  notice.kind = static_cast<NoticeKind>(kind);
  return std::optional(notice);
}

}  // namespace

Bytes encode(const Notices& notices) {
  base::ProtoWriter writer;
  writer.always_varint(1, notices.epoch);
  writer.varint(2, notices.number);
  writer.varint(4, notices.wants_beats ? 1 : 0);
  writer.varint(5, notices.cannot_write ? 1 : 0);
  writer.varint(7, notices.ticket);  // Field 6 is reserved.
  writer.varint(8, notices.granted_ticket);
  writer.varint(9, notices.beat_milliseconds);
  writer.varint(10, notices.origin);
  for (const Notice& notice : notices.notices) {
    writer.nested(3, [&] {
      writer.varint(1, static_cast<std::uint64_t>(notice.kind));
      writer.varint(2, notice.group.value);
      writer.varint(3, notice.from.value);
      writer.varint(4, notice.to.value);
      writer.varint(5, notice.term.value);
      writer.varint(6, notice.index.value);
      writer.varint(7, static_cast<std::uint64_t>(notice.error));
      writer.varint(8, notice.founding_digest);
      writer.varint(9, notice.wants_welcome ? 1 : 0);
      writer.varint(10, notice.is_witness ? 1 : 0);
      writer.varint(11, notice.is_newcomer ? 1 : 0);
      writer.varint(12, notice.mark);
      writer.varint(13, notice.marked_index.value);
      writer.varint(14, notice.time);
      writer.varint(15, notice.results.since.value);
      writer.varint(16, notice.results.last.value);
      for (std::uint32_t field = 17; const std::uint64_t each : notice.results.checksums)
        writer.varint(field++, each);
    });
  }
  return Bytes::copy_of(writer.bytes());
}

Result<Notices> decode_notices(const Bytes& bytes) {
  Notices notices;
  base::ProtoReader reader(bytes.view());
  while (const auto field = reader.next()) {
    if (*field != 3) {
      set_header_field(notices, *field, reader.number());
      continue;
    }
    const auto notice = notice_from(reader.text());
    if (!notice) return notice.error();
    if (*notice) notices.notices.push_back(**notice);
  }
  if (reader.failed()) return Error(Errc::malformed, "malformed notices");
  return notices;
}

}  // namespace raftkit::hub
