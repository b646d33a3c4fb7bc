// How the requests, answers and states of a typed machine become bytes.
//
// Tier: start.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"

namespace raftkit {

/// A field that the version `Version` of a machine has added to a struct. It follows all older
/// fields, and is empty in data that an earlier version has written. A request that sets it needs
/// that level. Below that level, raftkit leaves it out of answers, rows and snapshots.
///
///     struct Object { std::string key; raftkit::Since<1, std::string> tier = {}; };
template <std::uint32_t Version, class T>
struct Since : std::optional<T> {
  using std::optional<T>::optional;
  using std::optional<T>::operator=;

  /// Compares as std::optional does, whose own operators are ambiguous for a derived class.
  template <std::same_as<Since> Same>
  [[nodiscard]] bool operator==(const Same& other) const {
    return this->has_value() == other.has_value() && (!other.has_value() || **this == *other);
  }
};

/// Tells a codec which fields it may write. Owner: one call of Codec::encode().
class FieldLevel {
 public:
  /// Admits the fields up to the version `level`.
  explicit FieldLevel(std::uint32_t level = UINT32_MAX) : level_(level) {}

  /// Returns whether a field of the version `since` may be written. Ask only for one that is set.
  [[nodiscard]] bool admits(std::uint32_t since) {
    highest_ = std::max(highest_, since);
    return since <= level_;
  }
  /// Returns the highest version for which admits() was called.
  [[nodiscard]] std::uint32_t highest() const { return highest_; }

 private:
  std::uint32_t level_;
  std::uint32_t highest_ = 0;
};

/// What a codec does with a field that only a later release knows.
enum class UnknownFields : std::uint8_t {
  refuse,  ///< Decoding fails, because the replica would lose the field.
  skip,    ///< The caller of a request does without the field.
};

/// Turns a `T` into bytes and back. Unless it is specialized, it writes MessagePack, and takes:
/// - Numbers, enums, std::string, Bytes, durations, time points, and raftkit's IDs.
/// - Structs without constructors, base classes and private members. A struct is the array of its
///   fields, so never remove or reorder a field.
/// - The standard containers, optional, expected, variant, pair and tuple.
///
/// typed_protobuf.hpp adds protobuf's messages. For any other type, specialize both functions.
/// Equal values must give equal bytes, in all releases.
template <class T>
struct Codec {
  /// Only this template has the name, and no specialization.
  using IsPlain = void;

  /// Returns the bytes of `value`, without the fields that `level` does not admit.
  [[nodiscard]] static std::string encode(const T& value, FieldLevel& level);
  /// Returns the value of `bytes`, which may come from anyone, or an error that says what is wrong.
  [[nodiscard]] static Result<T> decode(std::string_view bytes, UnknownFields unknown);
};

/// Bytes stand for themselves.
template <>
struct Codec<Bytes> {
  /// Returns a copy of the bytes.
  [[nodiscard]] static std::string encode(const Bytes& value, FieldLevel& /*level*/) {
    return std::string(value.view());
  }
  /// Returns a copy of the bytes.
  [[nodiscard]] static Result<Bytes> decode(std::string_view bytes, UnknownFields /*unknown*/) {
    return Bytes::copy_of(bytes);
  }
};

/// The answer of a request that has nothing to say is no bytes.
template <>
struct Codec<void> {
  /// Accepts any bytes.
  [[nodiscard]] static Result<void> decode(std::string_view /*bytes*/, UnknownFields /*unknown*/) {
    return {};
  }
};

/// A value follows the byte 0, and an error the byte 1.
template <class T, class E>
struct Codec<std::expected<T, E>> {
  /// Returns the byte, and what the codec of `T` or `E` writes.
  [[nodiscard]] static std::string encode(const std::expected<T, E>& value, FieldLevel& level) {
    if (!value) return '\1' + Codec<E>::encode(value.error(), level);
    if constexpr (std::is_void_v<T>) {
      return {'\0'};
    } else {
      return '\0' + Codec<T>::encode(*value, level);
    }
  }
  /// Reads the byte, and lets the codec of `T` or `E` read the rest.
  [[nodiscard]] static Result<std::expected<T, E>> decode(std::string_view bytes,
                                                          UnknownFields unknown) {
    using Made = Result<std::expected<T, E>>;
    if (bytes.starts_with('\1')) {
      auto error = Codec<E>::decode(bytes.substr(1), unknown);
      return error ? Made(std::in_place, std::unexpect, *std::move(error)) : Made(error.error());
    }
    if (!bytes.starts_with('\0'))
      return Error(Errc::malformed, "it is neither a value nor an error");
    auto value = Codec<T>::decode(bytes.substr(1), unknown);
    if (!value) return std::move(value).error();
    if constexpr (std::is_void_v<T>) {
      return Made(std::in_place);
    } else {
      return Made(std::in_place, std::in_place, *std::move(value));
    }
  }
};

}  // namespace raftkit

#include "raftkit/detail/plain_codec.hpp"  // It defines the two functions of the primary template.
