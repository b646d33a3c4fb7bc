// Requests and answers as they lie in the log: four bytes that say what this is, and fields as in
// protocol buffers. Strict: all members must take the same bytes for the same request, so nothing
// is skipped, and a new field needs a new version.
//
//   request   C1 "rs" 1 · 1 kind · 2 cluster time · 3 session · 4 sequence · 5 first unanswered ·
//             6 timeout in ms · 7 max unanswered · 8 max answer bytes · 9 max sessions · 15 command
//             Version 2 is only for an opening that names its session.
//   answer    1 status · 2 index · 15 response
#include <algorithm>
#include <cstring>
#include <limits>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "raftkit/sessions.hpp"

#include "base/protobuf_wire.hpp"
#include "base/session_use.hpp"
#include "sessions/encoding.hpp"

namespace raftkit {

namespace {

// Who forgets the envelope must be told so, and not stop the cluster as a later release would. So
// the version after the magic is one of few.
constexpr std::string_view kMagic = base::kSessionRequestMagic;
constexpr std::uint8_t kVersion = 2;
constexpr std::uint8_t kLastVersion = 31;  // that a later release may have
constexpr std::size_t kPreambleBytes = 4;
constexpr std::uint32_t kContentField = 15;

enum class Kind : std::uint8_t { plain = 1, open = 2, command = 3, keep_alive = 4, close = 5 };

/// All fields of all kinds; what a kind does not have is 0.
struct Fields {
  std::uint64_t kind = 0;
  std::uint64_t time = 0;
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  std::uint64_t first_unanswered = 0;
  sessions::OptionFields options = {};
  std::string_view command = {};

  [[nodiscard]] std::uint8_t version() const {
    return kind == static_cast<std::uint64_t>(Kind::open) && session != 0 ? 2 : 1;
  }
  friend bool operator==(const Fields&, const Fields&) = default;
};

Fields fields_of(const PlainCommand& plain) {
  return {.kind = static_cast<std::uint64_t>(Kind::plain), .command = plain.command.view()};
}

Fields fields_of(const OpenSession& open) {
  return {.kind = static_cast<std::uint64_t>(Kind::open),
          .session = open.id.value,
          .options = sessions::OptionFields::of(open.options)};
}

Fields fields_of(const SessionCommand& command) {
  return {.kind = static_cast<std::uint64_t>(Kind::command),
          .session = command.session.value,
          .sequence = command.sequence,
          .first_unanswered = command.first_unanswered,
          .command = command.command.view()};
}

Fields fields_of(const KeepSessionAlive& alive) {
  return {.kind = static_cast<std::uint64_t>(Kind::keep_alive),
          .session = alive.session.value,
          .first_unanswered = alive.first_unanswered};
}

Fields fields_of(const CloseSession& close) {
  return {.kind = static_cast<std::uint64_t>(Kind::close), .session = close.session.value};
}

Result<void> check(const PlainCommand& plain) {
  if (plain.command.empty()) return Error(Errc::invalid_argument, "the command is empty");
  return {};
}

Result<void> check(const OpenSession& open) {
  if (open.id.value != 0 && !sessions::is_drawn(open.id))
    return Error(Errc::invalid_argument, "OpenSession::id is set: leave it 0");
  return open.options.validate();
}

Result<void> check_session(SessionId session, std::uint64_t first_unanswered) {
  if (session.value == 0) return Error(Errc::invalid_argument, "0 is not a valid session ID");
  if (first_unanswered == 0)
    return Error(Errc::invalid_argument, "first_unanswered is 0, but sequence numbers start at 1");
  return {};
}

Result<void> check(const SessionCommand& command) {
  if (command.command.empty()) return Error(Errc::invalid_argument, "the command is empty");
  if (command.first_unanswered > command.sequence) {
    return Error(Errc::invalid_argument,
                 "command " + std::to_string(command.sequence) +
                     " has a sequence number below first_unanswered");
  }
  return check_session(command.session, command.first_unanswered);
}

Result<void> check(const KeepSessionAlive& alive) {
  return check_session(alive.session, alive.first_unanswered);
}

Result<void> check(const CloseSession& close) {
  return check_session(close.session, 1);
}

Result<Fields> read_fields(std::string_view body) {
  Fields fields;
  base::ProtoReader reader(body);
  while (const auto field = reader.next()) {
    switch (*field) {
      case 1:
        fields.kind = reader.number();
        break;
      case 2:
        fields.time = reader.number();
        break;
      case 3:
        fields.session = reader.number();
        break;
      case 4:
        fields.sequence = reader.number();
        break;
      case 5:
        fields.first_unanswered = reader.number();
        break;
      case kContentField:
        fields.command = reader.text();
        break;
      default:
        if (!fields.options.take(*field, reader.number()))
          return Error(Errc::malformed,
                       "the session request has an unknown field " + std::to_string(*field));
    }
  }
  if (reader.failed()) return Error(Errc::malformed, "the session request is truncated");
  return fields;
}

Result<SessionRequest> request_of(const Fields& fields, const Bytes& command) {
  const SessionId session{fields.session};
  switch (static_cast<Kind>(fields.kind)) {
    case Kind::plain:
      return PlainCommand{command};
    case Kind::open: {
      const auto options = fields.options.options();
      if (!options) return Error(Errc::malformed, options.error().detail());
      return OpenSession{*options, session};
    }
    case Kind::command:
      return SessionCommand{session, fields.sequence, fields.first_unanswered, command};
    case Kind::keep_alive:
      return KeepSessionAlive{session, fields.first_unanswered};
    case Kind::close:
      return CloseSession{session};
  }
  return Error(Errc::malformed, "unknown type of session request");
}

/// The kind and the time are a request's first fields, and the time is left out if it is 0.
struct Stamp {
  static constexpr std::size_t kOffset = kPreambleBytes + 2;

  std::uint64_t time = 0;
  std::size_t end = kOffset;
};

std::optional<Stamp> find_stamp(std::string_view bytes) {
  constexpr char kind_tag = 1 << 3;
  constexpr char time_tag = 2 << 3;
  const auto is_last = [](char byte) { return static_cast<std::uint8_t>(byte) < 0x80; };
  if (bytes.size() <= Stamp::kOffset || !bytes.starts_with(kMagic) ||
      bytes[kPreambleBytes - 1] < 1 || bytes[kPreambleBytes - 1] > static_cast<char>(kVersion) ||
      bytes[kPreambleBytes] != kind_tag || !is_last(bytes[kPreambleBytes + 1]))
    return std::nullopt;
  if (bytes[Stamp::kOffset] != time_tag) return Stamp();
  base::ProtoReader reader(bytes.substr(Stamp::kOffset));
  if (!reader.next()) return std::nullopt;
  Stamp stamp{reader.number(), Stamp::kOffset + 2};
  while (!is_last(bytes[stamp.end - 1]))
    ++stamp.end;
  return stamp;
}

/// Part of `whole`, which `part` must point into.
Bytes slice_of(const Bytes& whole, std::string_view part) {
  if (part.empty()) return {};
  return whole.slice(static_cast<std::size_t>(part.data() - whole.view().data()), part.size());
}

}  // namespace

// The bounds are part of the request's version: a request beyond them is malformed on every member,
// or the members part.
Result<void> SessionOptions::validate() const {
  using std::to_string;
  const auto bounds = [](const char* name, auto value, auto least, auto most) -> Result<void> {
    if (value >= least && value <= most) return {};
    return Error(Errc::invalid_option,
                 std::string(name) + " = " + to_string(value) + ", but it must be from " +
                     to_string(least) + " to " + to_string(most));
  };
  if (auto fits = bounds("timeout in milliseconds",
                         timeout.count(),
                         std::chrono::milliseconds::rep{1'000},
                         sessions::kLongestTimeout.count());
      !fits)
    return fits;
  if (auto fits = bounds("max_unanswered", max_unanswered, 1U, 1'024U); !fits) return fits;
  if (auto fits =
          bounds("max_answer_bytes", max_answer_bytes, std::uint64_t{0}, std::uint64_t{64} << 20);
      !fits)
    return fits;
  return bounds("max_sessions", max_sessions, 1U, sessions::kMostSessions);
}

Result<Bytes> encode_session_request(const SessionRequest& request, std::uint64_t cluster_time) {
  if (auto fits = std::visit([](const auto& its) { return check(its); }, request); !fits)
    return std::move(fits).error();
  const Fields fields = std::visit([](const auto& its) { return fields_of(its); }, request);
  base::ProtoWriter head;
  head.varint(1, fields.kind);
  head.varint(2, cluster_time);
  head.varint(3, fields.session);
  head.varint(4, fields.sequence);
  head.varint(5, fields.first_unanswered);
  fields.options.write(head);
  if (!fields.command.empty()) head.text_head(kContentField, fields.command.size());
  const auto version = static_cast<char>(fields.version());
  return sessions::concatenate(
      {kMagic, std::string_view(&version, 1), head.bytes(), fields.command});
}

Result<Bytes> encode_plain_command(Bytes command, std::uint64_t cluster_time) {
  return encode_session_request(PlainCommand{std::move(command)}, cluster_time);
}

Result<Bytes> encode_session_command(SessionId session,
                                     std::uint64_t sequence,
                                     std::uint64_t first_unanswered,
                                     Bytes command,
                                     std::uint64_t cluster_time) {
  return encode_session_request(
      SessionCommand{session, sequence, first_unanswered, std::move(command)}, cluster_time);
}

Result<StampedSessionRequest> decode_session_request(const Bytes& payload) {
  const std::string_view bytes = payload.view();
  if (bytes.size() < kPreambleBytes || !bytes.starts_with(kMagic))
    return Error(Errc::malformed, "not a session request");
  // Whether a plain char has a sign depends on the processor, and members must agree.
  const auto version = static_cast<std::uint8_t>(bytes[kPreambleBytes - 1]);
  if (version == 0 || version > kLastVersion)
    return Error(Errc::malformed, "not a session request");
  if (version > kVersion)
    return Error(Errc::not_supported, "the session request was written by a newer version");
  auto fields = read_fields(bytes.substr(kPreambleBytes));
  if (!fields) return std::move(fields).error();
  auto request = request_of(*fields, slice_of(payload, fields->command));
  if (!request) return std::move(request).error();
  const auto fits = std::visit([](const auto& its) { return check(its); }, *request);
  if (!fits) return Error(Errc::malformed, fits.error().detail());
  // Nothing that this kind does not have.
  Fields expected = std::visit([](const auto& its) { return fields_of(its); }, *request);
  expected.time = fields->time;
  if (expected != *fields || expected.version() != version)
    return Error(Errc::malformed, "the session request has a field of another request type");
  return StampedSessionRequest{*std::move(request), fields->time};
}

Result<SessionAnswer> decode_session_answer(const Bytes& result) {
  SessionAnswer answer;
  std::uint64_t status = 0;
  std::string_view response;
  base::ProtoReader reader(result.view());
  while (const auto field = reader.next()) {
    switch (*field) {
      case 1:
        status = reader.number();
        break;
      case 2:
        answer.index = Index{reader.number()};
        break;
      case kContentField:
        response = reader.text();
        break;
      default:
        break;  // of a later release, which answers; nothing depends on it here
    }
  }
  constexpr auto kFirst = static_cast<std::uint64_t>(SessionStatus::applied);
  constexpr auto kLast = static_cast<std::uint64_t>(SessionStatus::malformed);
  if (reader.failed() || status < kFirst || status > kLast)
    return Error(Errc::malformed, "not a session answer");
  answer.status = static_cast<SessionStatus>(status);
  answer.response = slice_of(result, response);
  return answer;
}

namespace sessions {

OptionFields OptionFields::of(const SessionOptions& options) {
  return {static_cast<std::uint64_t>(options.timeout.count()),
          options.max_unanswered,
          options.max_answer_bytes,
          options.max_sessions};
}

bool OptionFields::take(std::uint32_t field, std::uint64_t value) {
  switch (field) {
    case 6:
      timeout_milliseconds = value;
      return true;
    case 7:
      max_unanswered = value;
      return true;
    case 8:
      max_answer_bytes = value;
      return true;
    case 9:
      max_sessions = value;
      return true;
    default:
      return false;
  }
}

void OptionFields::write(base::ProtoWriter& writer) const {
  writer.varint(6, timeout_milliseconds);
  writer.varint(7, max_unanswered);
  writer.varint(8, max_answer_bytes);
  writer.varint(9, max_sessions);
}

Result<SessionOptions> OptionFields::options() const {
  const auto narrow = [](std::uint64_t value) {
    constexpr std::uint64_t kMost = std::numeric_limits<std::uint32_t>::max();
    return static_cast<std::uint32_t>(std::min(value, kMost));  // which is out of bounds
  };
  constexpr std::uint64_t kMost = std::numeric_limits<std::int64_t>::max();
  const SessionOptions options{
      std::chrono::milliseconds(static_cast<std::int64_t>(std::min(timeout_milliseconds, kMost))),
      narrow(max_unanswered),
      max_answer_bytes,
      narrow(max_sessions)};
  if (auto fits = options.validate(); !fits) return std::move(fits).error();
  return options;
}

std::optional<StampedSessionRequest> decode_committed_request(const Bytes& payload) {
  auto stamped = decode_session_request(payload);
  if (stamped) return *std::move(stamped);
  if (stamped.error() == Errc::not_supported) throw std::runtime_error(stamped.error().detail());
  return std::nullopt;
}

Bytes encode_answer(const SessionAnswer& answer) {
  base::ProtoWriter head;
  head.varint(1, static_cast<std::uint64_t>(answer.status));
  head.varint(2, answer.index.value);
  const std::string_view response = answer.response.view();
  if (!response.empty()) head.text_head(kContentField, response.size());
  return concatenate({head.bytes(), response});
}

std::optional<std::uint64_t> stamp_of(const Bytes& payload) {
  const auto stamp = find_stamp(payload.view());
  return stamp ? std::optional(stamp->time) : std::nullopt;
}

Bytes with_stamp(const Bytes& request, std::uint64_t cluster_time) {
  const std::string_view bytes = request.view();
  base::ProtoWriter time;
  time.varint(2, cluster_time);
  return concatenate(
      {bytes.substr(0, Stamp::kOffset), time.bytes(), bytes.substr(find_stamp(bytes).value().end)});
}

void complete_opening(Bytes& request, base::Random& random, bool has_client_port) {
  if (!find_stamp(request.view()) ||
      request.view()[kPreambleBytes + 1] != static_cast<char>(Kind::open))
    return;
  auto stamped = decode_session_request(request);
  auto* const open = stamped ? std::get_if<OpenSession>(&stamped->request) : nullptr;
  if (open == nullptr || (has_client_port && is_for_client(*open))) return;
  open->id = SessionId{kFirstDrawnId + random.next() % kFirstDrawnId};
  open->options.max_sessions = kMostSessions;
  request = encode_session_request(*open, stamped->cluster_time).value();
}

Bytes concatenate(std::initializer_list<std::string_view> parts) {
  std::size_t size = 0;
  for (const std::string_view part : parts)
    size += part.size();
  return Bytes::build(size, [&](std::span<std::byte> bytes) {
    for (const std::string_view part : parts) {
      if (!part.empty()) std::memcpy(bytes.data(), part.data(), part.size());
      bytes = bytes.subspan(part.size());
    }
  });
}

}  // namespace sessions

}  // namespace raftkit
