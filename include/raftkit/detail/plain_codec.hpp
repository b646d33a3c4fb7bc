// Maps plain types to the items of MessagePack. Only typed_codec.hpp includes this header.
#pragma once

#include <array>
#include <chrono>
#include <limits>
#include <source_location>
#include <tuple>
#include <variant>
#include <vector>

#include "raftkit/detail/msgpack.hpp"
#include "raftkit/typed_codec.hpp"  // NOLINT(misc-header-include-cycle): so that it compiles alone
#include "raftkit/typed_request.hpp"
#include "raftkit/types.hpp"

namespace raftkit::detail {

template <class T, template <class...> class Template>
inline constexpr bool kIsA = false;
template <class... Parts, template <class...> class Template>
inline constexpr bool kIsA<Template<Parts...>, Template> = true;

template <class T>
inline constexpr bool kIsSince = false;
template <std::uint32_t Version, class T>
inline constexpr bool kIsSince<Since<Version, T>> = true;

template <class T>
inline constexpr std::uint32_t kSinceOf = 0;
template <std::uint32_t Version, class T>
inline constexpr std::uint32_t kSinceOf<Since<Version, T>> = Version;

template <class T>
concept Nullable = kIsA<T, std::optional> || kIsSince<T>;

enum class Shape : std::uint8_t {
  none,
  own,
  boolean,
  number,
  real,
  text,
  nullable,
  variant,
  tuple,
  map,
  list,
  record
};

template <class T>
consteval Shape shape_of_class() {
  if constexpr (Nullable<T>) {
    return Nullable<typename T::value_type> ? Shape::none : Shape::nullable;
  } else if constexpr (kIsA<T, std::variant>) {
    return Shape::variant;
  } else if constexpr (requires(T list) { list.insert(list.end(), *list.begin()); }) {
    return requires { typename T::mapped_type; } ? Shape::map : Shape::list;
  } else if constexpr (requires { std::tuple_size<T>::value; }) {
    return Shape::tuple;
  } else if constexpr (kIsA<T, std::chrono::duration> || kIsA<T, std::chrono::time_point>) {
    return std::is_integral_v<typename T::rep> ? Shape::number : Shape::none;
  } else {
    if (std::is_base_of_v<StrongInt<T>, T>) return Shape::number;
    return std::is_aggregate_v<T> ? Shape::record : Shape::none;
  }
}

template <class T>
consteval Shape shape_of() {
  if constexpr (!requires { typename Codec<T>::IsPlain; }) {
    return Shape::own;
  } else if constexpr (std::is_same_v<T, std::string>) {
    return Shape::text;
  } else if constexpr (std::is_class_v<T>) {
    return shape_of_class<T>();
  } else {
    if (std::is_same_v<T, bool>) return Shape::boolean;
    if (sizeof(T) > sizeof(std::uint64_t)) return Shape::none;
    if (std::is_floating_point_v<T>) return Shape::real;
    return std::is_integral_v<T> || std::is_enum_v<T> ? Shape::number : Shape::none;
  }
}

/// The compiler instantiates it once, so a type without a codec gives one error.
template <class T>
struct ShapeOf {
  static constexpr Shape kValue = shape_of<T>();
  static_assert(
      kValue != Shape::none,
      "this type has no codec: use a struct with public fields and no constructor, include "
      "raftkit/typed_protobuf.hpp for a message, or specialize raftkit::Codec");
};

/// Returns the integer that stands for a number. A `char` is signed on only some processors.
template <class T>
auto number_of(const T& value) {
  if constexpr (std::is_same_v<T, char>) {
    return static_cast<unsigned char>(value);
  } else if constexpr (std::is_integral_v<T>) {
    return value;
  } else if constexpr (std::is_enum_v<T>) {
    return number_of(std::to_underlying(value));
  } else if constexpr (kIsA<T, std::chrono::duration>) {
    return value.count();
  } else if constexpr (kIsA<T, std::chrono::time_point>) {
    return value.time_since_epoch().count();
  } else {
    return value.value;
  }
}

template <class... Fields>
struct FieldList {
  static constexpr std::array<std::uint32_t, sizeof...(Fields)> kVersions{kSinceOf<Fields>...};
  static_assert(std::ranges::is_sorted(kVersions),
                "a raftkit::Since must follow all older fields of its struct");
};

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"
/// Calls `visit` with the fields of a struct, or with the elements of a tuple.
template <class T, class Visit>
void with_fields(T& record, const Visit& visit) {
  [[maybe_unused]] auto& [... fields] = record;
  visit(fields...);
}
#pragma GCC diagnostic pop

// --- writing

template <class T>
void pack(Packer& out, const T& value, FieldLevel& level);

template <class Field>
bool is_written(const Field& field, FieldLevel& level) {
  if constexpr (kIsSince<Field>) {
    return field.has_value() && level.admits(kSinceOf<Field>);
  } else {
    return true;
  }
}

template <class T>
void pack_container(Packer& out, const T& container, FieldLevel& level) {
  constexpr bool is_map = ShapeOf<T>::kValue == Shape::map;
  constexpr bool is_unordered = requires { typename T::hasher; };
  is_map ? out.map(container.size()) : out.array(container.size());
  std::vector<std::size_t> offsets;
  for (const typename T::value_type& each : container) {
    if constexpr (is_unordered) offsets.push_back(out.bytes.size());
    if constexpr (is_map) {
      detail::pack(out, each.first, level);
      detail::pack(out, each.second, level);
    } else {
      detail::pack(out, each, level);
    }
  }
  if constexpr (is_unordered) out.sort(offsets);
}

/// A struct ends with its last field that is written, so an empty new field changes no byte.
template <class T>
void pack_record(Packer& out, const T& record, FieldLevel& level) {
  detail::with_fields(record, [&]<class... Fields>(const Fields&... fields) {
    // NOLINTNEXTLINE(bugprone-sizeof-expression): it instantiates the check
    static_assert(sizeof(FieldList<Fields...>) > 0);
    [[maybe_unused]] std::size_t seen = 0;
    std::size_t kept = 0;
    ((++seen, kept = detail::is_written(fields, level) ? seen : kept), ...);
    out.begin_struct(kept);
    ((kept > 0 ? (--kept, detail::pack(out, fields, level)) : void()), ...);
    out.end_struct();
  });
}

template <class T>
void pack(Packer& out, const T& value, FieldLevel& level) {
  constexpr Shape shape = ShapeOf<T>::kValue;
  if constexpr (shape == Shape::own) {
    out.binary(Codec<T>::encode(value, level));
  } else if constexpr (shape == Shape::boolean) {
    out.boolean(value);
  } else if constexpr (shape == Shape::number) {
    const auto number = detail::number_of(value);
    std::is_signed_v<decltype(number)> ? out.integer(static_cast<std::int64_t>(number))
                                       : out.natural(static_cast<std::uint64_t>(number));
  } else if constexpr (shape == Shape::real) {
    out.real(value);
  } else if constexpr (shape == Shape::text) {
    out.text(value);
  } else if constexpr (shape == Shape::nullable) {
    value.has_value() && detail::is_written(value, level) ? detail::pack(out, *value, level)
                                                          : out.nil();
  } else if constexpr (shape == Shape::variant) {
    out.array(2);
    out.natural(value.index());
    std::visit([&](const auto& held) { detail::pack(out, held, level); }, value);
  } else if constexpr (shape == Shape::tuple) {
    out.array(std::tuple_size_v<T>);
    detail::with_fields(value, [&](const auto&... each) { (detail::pack(out, each, level), ...); });
  } else if constexpr (shape == Shape::map || shape == Shape::list) {
    detail::pack_container(out, value, level);
  } else if constexpr (shape == Shape::record) {
    detail::pack_record(out, value, level);
  }
}

// --- reading

template <class T>
void unpack(Unpacker& in, T& value, UnknownFields unknown);

template <class T>
void unpack_number(Unpacker& in, T& value) {
  using Number = decltype(detail::number_of(value));
  using Limits = std::numeric_limits<Number>;
  Number number{};
  if constexpr (std::is_signed_v<Number>) {
    number = static_cast<Number>(in.integer(Limits::min(), Limits::max()));
  } else {
    number = static_cast<Number>(in.natural(Limits::max()));
  }
  if constexpr (kIsA<T, std::chrono::time_point>) {
    value = T(typename T::duration(number));
  } else {
    value = static_cast<T>(number);
  }
}

template <class T>
void unpack_container(Unpacker& in, T& container, UnknownFields unknown) {
  constexpr bool is_map = ShapeOf<T>::kValue == Shape::map;
  container.clear();
  const std::size_t count =
      in.reserve(is_map ? in.map() : in.array(), sizeof(typename T::value_type));
  for (std::size_t left = count; left > 0 && !in.has_failed(); --left) {
    if constexpr (is_map) {
      std::pair<typename T::key_type, typename T::mapped_type> each{};
      detail::unpack(in, each.first, unknown);
      detail::unpack(in, each.second, unknown);
      container.insert(container.end(), std::move(each));
    } else {
      typename T::value_type each{};
      detail::unpack(in, each, unknown);
      container.insert(container.end(), std::move(each));
    }
  }
}

template <class T>
void unpack_variant(Unpacker& in, T& value, UnknownFields unknown) {
  in.array_of(2);
  const std::uint64_t index = in.natural(std::variant_size_v<T> - 1);
  [&]<std::size_t... All>(std::index_sequence<All...>) {
    ((All == index ? detail::unpack(in, value.template emplace<All>(), unknown) : void()), ...);
  }(std::make_index_sequence<std::variant_size_v<T>>());
}

/// A field that the bytes lack keeps its default, but a Since becomes empty.
template <class Field>
void unpack_field(Unpacker& in, Field& field, UnknownFields unknown, std::size_t& left) {
  if constexpr (kIsSince<Field>) field.reset();
  if (left == 0) return;
  --left;
  detail::unpack(in, field, unknown);
}

template <class T>
void unpack(Unpacker& in, T& value, UnknownFields unknown) {
  constexpr Shape shape = ShapeOf<T>::kValue;
  if constexpr (shape == Shape::own) {
    auto decoded = Codec<T>::decode(in.text(), unknown);
    decoded ? void(value = *std::move(decoded)) : in.fail(decoded.error().message());
  } else if constexpr (shape == Shape::boolean) {
    value = in.boolean();
  } else if constexpr (shape == Shape::number) {
    detail::unpack_number(in, value);
  } else if constexpr (shape == Shape::real) {
    value = static_cast<T>(in.real());
  } else if constexpr (shape == Shape::text) {
    value = in.text();
  } else if constexpr (shape == Shape::nullable) {
    in.nil() ? value.reset() : detail::unpack(in, value.emplace(), unknown);
  } else if constexpr (shape == Shape::variant) {
    detail::unpack_variant(in, value, unknown);
  } else if constexpr (shape == Shape::tuple) {
    in.array_of(std::tuple_size_v<T>);
    detail::with_fields(value, [&](auto&... each) { (detail::unpack(in, each, unknown), ...); });
  } else if constexpr (shape == Shape::map || shape == Shape::list) {
    detail::unpack_container(in, value, unknown);
  } else if constexpr (shape == Shape::record) {
    std::size_t left = in.begin_struct();
    detail::with_fields(
        value, [&](auto&... fields) { (detail::unpack_field(in, fields, unknown, left), ...); });
    in.end_struct(left, unknown == UnknownFields::skip);
  }
}

// --- describing

/// The compiler's texts that name a struct and its fields, or an enum and its first values.
struct Names {
  const char* of_type = "";
  const char* of_parts = "";
  bool is_enum = false;
};

/// The layout of a type at one level. A release that changes it has forgotten a version.
struct Layout {
  FieldLevel level;
  std::string text = {};  ///< It has no names.
  std::vector<Names> names = {};
  std::vector<const void*> open = {};  ///< The structs that are being described.
};

/// A later release may add alternatives before the end.
inline constexpr char kVariantBegins = 'V';
inline constexpr char kVariantEnds = '!';

template <class T>
inline constexpr char kTagOf = 0;

template <class T>
void describe(Layout& out);

template <class... Parts>
void describe_all(Layout& out, char begin, char end) {
  out.text += begin;
  (detail::describe<Parts>(out), ...);
  out.text += end;
}

template <auto... Parts>
constexpr const char* signature_with_parts() {
  return std::source_location::current().function_name();
}

/// It never holds a value. Only the addresses of the fields are used.
template <class T>
union Unmade {  // NOLINT(cppcoreguidelines-special-member-functions): it is never copied
  constexpr Unmade() : none() {}
  constexpr ~Unmade() {}  // NOLINT(modernize-use-equals-default): that one would be deleted

  char none;
  T value;
};
template <class T>
inline constexpr Unmade<T> kUnmade;

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"
template <class T, std::size_t At>
consteval const auto* address_of_field() {
  const auto& [... fields] = kUnmade<T>.value;
  return std::addressof(fields...[At]);
}
#pragma GCC diagnostic pop

template <class T, std::size_t... All>
void add_names(Layout& out, std::index_sequence<All...> /*parts*/) {
  if constexpr (std::is_enum_v<T>) {
    out.names.push_back(
        {signature_with<T>(), signature_with_parts<static_cast<T>(All)...>(), true});
  } else if constexpr (ShapeOf<T>::kValue == Shape::record) {
    out.names.push_back(
        {signature_with<T>(), signature_with_parts<detail::address_of_field<T, All>()...>()});
  }
}

template <class T>
void describe_record(Layout& out) {
  for (const void* outer : out.open) {
    if (outer == &kTagOf<T>) return out.text.push_back('^');
  }
  out.open.push_back(&kTagOf<T>);
  T sample{};
  detail::with_fields(sample, [&]<class... Fields>(Fields&...) {
    detail::add_names<T>(out, std::index_sequence_for<Fields...>());
    detail::describe_all<Fields...>(out, '{', '}');
  });
  out.open.pop_back();
}

template <class T>
void describe(Layout& out) {
  constexpr Shape shape = ShapeOf<T>::kValue;
  if constexpr (requires { Codec<T>::describe(out); }) {
    Codec<T>::describe(out);
  } else if constexpr (kIsA<T, std::expected>) {
    detail::describe_all<typename T::value_type, typename T::error_type>(out, '<', '>');
  } else if constexpr (shape == Shape::nullable) {
    if (out.level.admits(kSinceOf<T>)) detail::describe_all<typename T::value_type>(out, '(', ')');
  } else if constexpr (shape == Shape::variant) {
    [&]<class... All>(std::variant<All...>*) {
      detail::describe_all<All...>(out, kVariantBegins, kVariantEnds);
    }(static_cast<T*>(nullptr));
  } else if constexpr (shape == Shape::number) {
    using Number = decltype(detail::number_of(T{}));
    out.text += (std::is_signed_v<Number> ? "i" : "u") + std::to_string(sizeof(Number));
    // Only an enum with a fixed type can have a constant that is none of its values.
    if constexpr (std::is_enum_v<T> && requires { T{std::underlying_type_t<T>()}; })
      detail::add_names<T>(out, std::make_index_sequence<64>());
    if constexpr (requires { typename T::period; })
      out.text += '*' + std::to_string(T::period::num) + '/' + std::to_string(T::period::den);
  } else if constexpr (shape == Shape::map) {
    detail::describe_all<typename T::key_type, typename T::mapped_type>(out, '[', ']');
  } else if constexpr (shape == Shape::list) {
    detail::describe_all<typename T::value_type>(out, '[', ']');
  } else if constexpr (shape == Shape::tuple || shape == Shape::record) {
    detail::describe_record<T>(out);
  } else {
    out.text += "??b?rs"[std::to_underlying(shape)];
  }
}

/// A type that the program stores in a Database. It is listed while it exists.
class RowType {
 public:
  RowType(const char* name, void (*describer)(Layout&));
  RowType(const RowType&) = delete;
  RowType(RowType&&) = delete;
  RowType& operator=(const RowType&) = delete;
  RowType& operator=(RowType&&) = delete;
  ~RowType();

  const char* signature;
  void (*describe)(Layout&);
};

/// To mention it lists the type before main(), so that the start can compare its layout.
template <class T>
inline const RowType kRowType(signature_with<T>(), describe<T>);

}  // namespace raftkit::detail

template <class T>
std::string raftkit::Codec<T>::encode(const T& value, FieldLevel& level) {
  detail::Packer out;
  detail::pack(out, value, level);
  return std::move(out.bytes);
}

template <class T>
raftkit::Result<T> raftkit::Codec<T>::decode(std::string_view bytes, UnknownFields unknown) {
  if constexpr (detail::ShapeOf<T>::kValue == detail::Shape::none) {
    return Errc::not_supported;
  } else {
    detail::Unpacker in(bytes);
    T value{};
    detail::unpack(in, value, unknown);
    if (in.has_failed()) return in.error();
    return Result<T>(std::in_place, std::move(value));
  }
}
