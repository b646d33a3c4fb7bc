#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <utility>

#include "base/protobuf_wire.hpp"
#include "wire/codec.hpp"
#include "wire/codec_checks.hpp"
#include "wire/message_fields.hpp"

namespace raftkit::wire {

namespace {

std::size_t count_packed(std::string_view list) {
  return static_cast<std::size_t>(std::ranges::count_if(
      list, [](char each) { return static_cast<unsigned char>(each) < 0x80; }));
}

/// Fills an envelope through map_fields(), and keeps the first error.
class FieldReader {
 public:
  FieldReader(const ReceivedMessage& received, std::size_t max_bytes)
      : received_(received), max_bytes_(max_bytes) {}

  [[nodiscard]] std::optional<Error> read(Envelope& envelope) {
    const auto [kind, body] =
        split({reinterpret_cast<const char*>(received_.head.data()), received_.head.size()});
    envelope.group = received_.group;
    map_fields(*this, envelope);
    if (envelope.from == NodeId{0} || envelope.to == NodeId{0})
      refuse("the message has no sender or no receiver");
    term_ = envelope.term;
    fields_ = {};
    split(body);
    read_message(kind, envelope.message);
    if (taken_bytes_ != received_.payloads.size()) {
      refuse("the message declares payloads of " + std::to_string(taken_bytes_) + " bytes, but " +
             std::to_string(received_.payloads.size()) + " arrived");
    }
    return std::move(error_);
  }

  template <class Number>
  void number(std::uint32_t field, Number& value) {
    value = static_cast<Number>(fields_.at(field).number);
  }
  void number(std::uint32_t field, VoteKind& kind) {
    kind = enumerator(fields_.at(field).number, VoteKind::transfer, "unknown vote type ");
  }
  void fixed(std::uint32_t field, std::uint64_t& value) { number(field, value); }
  void bytes(std::uint32_t field, Bytes& value) {
    if (!text(field).empty()) value = Bytes::copy_of(text(field));
  }
  template <class Value>
  bool has(std::uint32_t field, std::optional<Value>& value) {
    if (fields_.at(field).number != 0) value = Value{};
    return value.has_value();
  }

  void membership(std::uint32_t field, MembershipPtr& value) {
    auto decoded = decode_membership(Bytes::copy_of(text(field)));
    if (!decoded) return fail(decoded.error());
    value = std::make_shared<const Membership>(*std::move(decoded));
  }

  void entries(std::uint32_t terms_field, ListFields lists, AppendRequest& request) {
    payloads(lists, request.entries);
    Index index = request.previous.index;
    if (index.value > std::numeric_limits<std::uint64_t>::max() - request.entries.size())
      return refuse("entries beyond the last possible index");
    base::ProtoReader terms(text(terms_field));
    for (Entry& entry : request.entries)
      entry.id = {Term{terms.next_packed()}, ++index};
    if (!terms.is_used_up()) refuse("the numbers of entry terms and payloads differ");
    if (auto wrong = what_is_wrong(request, term_)) refuse(*std::move(wrong));
  }

  template <class Items>
  void payloads(ListFields lists, Items& items) {
    const std::size_t count = count_packed(text(lists.lengths));
    if (kMessageOverheadBytes + received_.payloads.size() + count * Entry::kOverheadBytes >
        max_bytes_) {
      return fail({Errc::message_too_large,
                   std::to_string(count) + " entries in one message exceed the limit"});
    }
    // A message's entries come and go together, so they share one piece of memory. Only what would
    // pin a whole receive buffer is copied.
    const Bytes all = received_.owner != nullptr
                          ? Bytes::aliasing(received_.owner, received_.payloads)
                          : Bytes::copy_of(received_.payloads);
    base::ProtoReader types(text(lists.types));
    base::ProtoReader lengths(text(lists.lengths));
    items.reserve(count);
    while (items.size() < count) {
      const std::uint64_t length = lengths.next_packed();
      if (length > all.size() - taken_bytes_)
        return refuse("the message declares more than the " + std::to_string(all.size()) +
                      " bytes of payloads that arrived");
      auto& item = items.emplace_back();
      if (!text(lists.types).empty())
        item.type = enumerator(types.next_packed(), EntryType::hollow, "unknown entry type ");
      item.payload = all.slice(taken_bytes_, length);
      taken_bytes_ += length;
    }
    if (!types.is_used_up() || !lengths.is_used_up())
      refuse("the numbers of entry types and payloads differ");
  }

 private:
  struct Field {
    std::uint64_t number = 0;
    std::string_view text;
  };

  /// Fills `fields_`. Returns the field that holds an envelope's message, and its content.
  std::pair<std::uint32_t, std::string_view> split(std::string_view encoded) {
    std::pair<std::uint32_t, std::string_view> message;
    base::ProtoReader in(encoded);
    while (const auto field = in.next()) {
      if (*field <= kLastField) {
        fields_[*field] = {in.number(), in.text()};
      } else if (in.is_text() && std::ranges::contains(kMessageFields, *field)) {
        message = {*field, in.text()};
      }
    }
    if (in.failed()) refuse("the message head is not a valid protocol buffer");
    return message;
  }

  template <std::size_t Alternative = 0>
  void read_message(std::uint32_t field, Message& message) {
    if constexpr (Alternative == kMessageFields.size()) {
      refuse("unknown message type");
    } else if (field == kMessageFields[Alternative]) {
      map_fields(*this, message.emplace<Alternative>());
    } else {
      read_message<Alternative + 1>(field, message);
    }
  }

  template <class Enum>
  Enum enumerator(std::uint64_t value, Enum last, const char* complaint) {
    if (value <= static_cast<std::uint64_t>(last)) return static_cast<Enum>(value);
    refuse(complaint + std::to_string(value));
    return last;
  }

  [[nodiscard]] std::string_view text(std::uint32_t field) const { return fields_.at(field).text; }
  void refuse(std::string what) { fail({Errc::malformed, std::move(what)}); }
  void fail(Error error) {
    if (!error_) error_ = std::move(error);
  }

  const ReceivedMessage& received_;
  std::size_t max_bytes_;
  std::array<Field, kLastField + 1> fields_;
  Term term_;
  std::size_t taken_bytes_ = 0;  // of the payloads
  std::optional<Error> error_;
};

}  // namespace

Result<Envelope> Decoder::decode(const ReceivedMessage& received) const {
  if (received.head.size() > max_head_bytes(max_message_bytes_))
    return Error(
        Errc::message_too_large,
        "the message head is too large: " + std::to_string(received.head.size()) + " bytes");
  Envelope envelope;
  if (auto error = FieldReader(received, max_message_bytes_).read(envelope))
    return *std::move(error);
  return envelope;
}

}  // namespace raftkit::wire
