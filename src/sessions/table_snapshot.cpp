#include "sessions/table_snapshot.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "raftkit/detail/endian.hpp"

#include "sessions/encoding.hpp"
#include "sessions/session_fields.hpp"
#include "wire/crc32c.hpp"

namespace raftkit::sessions {

namespace {

constexpr std::string_view kMagic = "rkitsess";
constexpr std::uint32_t kVersion = 2;
constexpr std::uint64_t kMaxPieceBytes = std::uint64_t{1} << 40;
constexpr std::size_t kCrcBytes = sizeof(std::uint32_t);

std::span<const std::byte> bytes_of(std::string_view text) {
  return std::as_bytes(std::span(text.data(), text.size()));
}

template <class Number>
std::string number_bytes(Number number) {
  std::string bytes;
  append_little_endian(bytes, number);
  return bytes;
}

std::string encode(SessionId id, const SessionTable::Session& session) {
  base::ProtoWriter writer;
  writer.varint(1, id.value);
  SessionFields::of(session).write(writer);
  for (const SessionTable::Kept& kept : session.kept) {
    writer.always_varint(10, kept.sequence);
    writer.always_text(11, kept.answer.view());
  }
  return writer.bytes();
}

}  // namespace

// --- writing

TableWriter::TableWriter(SessionTable::Sessions sessions, std::uint64_t cluster_time, Index applied)
    : sessions_(std::move(sessions)), next_(sessions_.begin()) {
  put(kMagic);
  put(number_bytes(SessionTable::format_version(sessions_)));
  base::ProtoWriter head;
  head.varint(1, applied.value);
  head.varint(2, cluster_time);
  head.varint(3, sessions_.size());
  put_piece(head.bytes());
}

void TableWriter::put(std::string_view bytes) {
  crc_ = wire::crc32c(bytes_of(bytes), crc_);
  pending_ += bytes;
}

void TableWriter::put_crc() {
  pending_ += number_bytes(crc_);
}

void TableWriter::put_piece(const std::string& bytes) {
  put(number_bytes(std::uint64_t{bytes.size()}));
  put_crc();
  put(bytes);
  put_crc();
}

std::size_t TableWriter::read(std::span<std::byte> buffer) {
  if (taken_ == pending_.size()) {
    pending_.clear();
    taken_ = 0;
    if (next_ == sessions_.end()) return 0;
    put_piece(encode(next_->first, next_->second));
    ++next_;
  }
  const std::size_t count = std::min(buffer.size(), pending_.size() - taken_);
  std::memcpy(buffer.data(), pending_.data() + taken_, count);
  taken_ += count;
  return count;
}

// --- reading

bool TableReader::may_begin_with(std::span<const std::byte> bytes) {
  const std::size_t count = std::min(bytes.size(), kMagic.size());
  return std::ranges::equal(bytes.first(count), bytes_of(kMagic).first(count));
}

std::size_t TableReader::size_of_part() const {
  switch (expects_) {
    case Part::preamble:
      return kMagic.size() + sizeof kVersion;
    case Part::length:
      return sizeof length_ + kCrcBytes;
    case Part::bytes:
      return length_ + kCrcBytes;
    case Part::nothing:
      return 0;
  }
  return 0;
}

Result<void> TableReader::write(std::span<const std::byte>& bytes) {
  while (!is_complete() && !bytes.empty()) {
    const std::size_t count = std::min(bytes.size(), size_of_part() - part_.size());
    part_.append(reinterpret_cast<const char*>(bytes.data()), count);
    bytes = bytes.subspan(count);
    if (part_.size() < size_of_part()) return {};
    if (auto finished = finish_part(); !finished) return finished;
    part_.clear();
  }
  return {};
}

Result<void> TableReader::check_crc(const char* what) {
  const std::size_t content = part_.size() - kCrcBytes;
  crc_ = wire::crc32c(bytes_of(part_).first(content), crc_);
  if (load_little_endian<std::uint32_t>(bytes_of(part_).subspan(content)) != crc_)
    return damaged(std::string(what) + " fails its checksum");
  return {};
}

Result<void> TableReader::finish_part() {
  const auto bytes = bytes_of(part_);
  if (expects_ == Part::preamble) {
    if (!std::string_view(part_).starts_with(kMagic))
      return damaged("the snapshot does not begin with a table of sessions");
    const auto version = load_little_endian<std::uint32_t>(bytes.subspan(kMagic.size()));
    if (version == 0 || version > kVersion)
      return Error(Errc::not_supported,
                   "sessions: the snapshot's session table has the unsupported format version " +
                       std::to_string(version));
    crc_ = wire::crc32c(bytes);
    expects_ = Part::length;
    return {};
  }
  if (expects_ == Part::length) {
    if (auto fits = check_crc("a length"); !fits) return fits;
    length_ = load_little_endian<std::uint64_t>(bytes);
    if (length_ > kMaxPieceBytes)
      return damaged("a record of the session table exceeds the maximum length");
    expects_ = Part::bytes;
    return {};
  }
  if (auto fits = check_crc("a record of the session table"); !fits) return fits;
  const std::string_view piece = std::string_view(part_).substr(0, length_);
  if (auto taken = sessions_left_ ? take_session(piece) : take_head(piece); !taken) return taken;
  expects_ = *sessions_left_ == 0 ? Part::nothing : Part::length;
  return {};
}

Result<void> TableReader::take_head(std::string_view piece) {
  std::uint64_t applied = 0;
  std::uint64_t cluster_time = 0;
  std::uint64_t count = 0;
  base::ProtoReader reader(piece);
  while (const auto field = reader.next()) {
    if (*field == 1) applied = reader.number();
    if (*field == 2) cluster_time = reader.number();
    if (*field == 3) count = reader.number();
    if (*field > 3) return damaged("the session table's header has an unknown field");
  }
  if (reader.failed()) return damaged("the session table's header is malformed");
  if (Index{applied} != applied_) {
    return damaged("the session table is at index " + std::to_string(applied) +
                   ", but the snapshot is at index " + to_string(applied_));
  }
  sessions_left_ = count;
  table_ = SessionTable(cluster_time);
  return {};
}

Result<void> TableReader::take_session(std::string_view piece) {
  SessionId id;
  std::vector<SessionTable::Kept> kept;
  SessionFields fields;
  base::ProtoReader reader(piece);
  while (const auto field = reader.next()) {
    switch (*field) {
      case 1:
        id.value = reader.number();
        break;
      case 10:
        kept.push_back({reader.number(), {}});
        break;
      case 11:
        if (kept.empty()) return damaged("an answer has no sequence number");
        kept.back().answer = Bytes::copy_of(reader.text());
        break;
      default:
        if (!fields.take(*field, reader.number())) return damaged("a session has an unknown field");
    }
  }
  if (reader.failed()) return damaged("a session is malformed");
  auto session = fields.session();
  if (!session) return std::move(session).error();
  session->kept = std::move(kept);
  --*sessions_left_;
  return table_.restore(id, *std::move(session), applied_);
}

}  // namespace raftkit::sessions
