// Encodes plain structs in protobuf's wire format, for messages that are on no commit's path.
//
// A record lists its fields in a function `fields`. Their places in that list are their numbers, so
// a new field goes at the end, and an older release skips it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"

#include "base/protobuf_wire.hpp"

namespace raftkit::base {

namespace records {

template <class T, template <class...> class Template>
inline constexpr bool kIs = false;
template <class... Parts, template <class...> class Template>
inline constexpr bool kIs<Template<Parts...>, Template> = true;

template <class T>
inline constexpr bool kIsNumber = std::is_integral_v<T> || std::is_enum_v<T>;
template <class T>
inline constexpr bool kIsId = std::is_base_of_v<raftkit::detail::StrongInt<T>, T>;

template <class Record>
auto fields_of(Record& record) {
  using Plain = std::remove_const_t<Record>;
  if constexpr (kIs<Plain, std::pair>) {
    return std::tie(record.first, record.second);
  } else if constexpr (std::is_same_v<Plain, EntryId>) {
    return std::tie(record.term, record.index);
  } else if constexpr (std::is_same_v<Plain, Member>) {
    return std::tie(record.id,
                    record.name,
                    record.peer_urls,
                    record.store,
                    record.attributes,
                    record.host,
                    record.is_witness);
  } else {
    return Plain::fields(record);
  }
}

template <class Record>
void write_record(ProtoWriter& out, const Record& record);
template <class Record>
bool read_record(std::string_view bytes, Record& record);

template <class T>
void write_field(ProtoWriter& out, std::uint32_t number, const T& value) {
  if constexpr (kIsNumber<T>) {
    out.always_varint(number, static_cast<std::uint64_t>(value));
  } else if constexpr (kIsId<T>) {
    out.always_varint(number, value.value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    out.always_text(number, value);
  } else if constexpr (std::is_same_v<T, Bytes>) {
    out.text(number, value.view());
  } else if constexpr (kIs<T, std::optional>) {
    if (value) write_field(out, number, *value);
  } else if constexpr (kIs<T, std::vector> || kIs<T, std::map>) {
    for (const auto& each : value)
      write_field(out, number, each);
  } else {
    out.nested(number, [&] { write_record(out, value); });
  }
}

template <class T>
bool read_field(const ProtoReader& in, T& value) {
  if constexpr (kIsNumber<T> || kIsId<T>) {
    value = static_cast<T>(in.number());
    return !in.is_text();
  } else if constexpr (std::is_same_v<T, std::string>) {
    value = in.text();
    return in.is_text();
  } else if constexpr (std::is_same_v<T, Bytes>) {
    value = Bytes::copy_of(in.text());
    return in.is_text();
  } else if constexpr (kIs<T, std::optional>) {
    return read_field(in, value.emplace());
  } else if constexpr (kIs<T, std::vector>) {
    return read_field(in, value.emplace_back());
  } else if constexpr (kIs<T, std::map>) {
    std::pair<typename T::key_type, typename T::mapped_type> item;
    return read_field(in, item) && value.insert(std::move(item)).second;
  } else {
    return in.is_text() && read_record(in.text(), value);
  }
}

template <class Record>
void write_record(ProtoWriter& out, const Record& record) {
  std::uint32_t number = 0;
  std::apply([&](const auto&... each) { (write_field(out, ++number, each), ...); },
             fields_of(record));
}

template <class Record>
bool read_record(std::string_view bytes, Record& record) {
  ProtoReader in(bytes);
  while (const auto found = in.next()) {
    std::uint32_t number = 0;
    const auto read = [&](auto&... each) {
      return ((++number != *found || read_field(in, each)) && ...);
    };
    if (!std::apply(read, fields_of(record))) return false;
  }
  return !in.failed();
}

}  // namespace records

template <class Record>
[[nodiscard]] Bytes encode_record(const Record& record) {
  ProtoWriter out;
  records::write_record(out, record);
  return Bytes::copy_of(out.bytes());
}

/// Passes on an error of `bytes`. Errors: malformed.
template <class Record>
[[nodiscard]] Result<Record> decode_record(const Result<Bytes>& bytes) {
  if (!bytes) return bytes.error();
  Record record;
  if (!records::read_record(bytes->view(), record)) return Errc::malformed;
  return record;
}

}  // namespace raftkit::base
