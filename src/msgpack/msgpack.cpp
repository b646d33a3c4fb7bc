#include "raftkit/detail/msgpack.hpp"

#include <algorithm>
#include <bit>
#include <msgpack.hpp>
#include <stdexcept>

#include "raftkit/detail/text.hpp"

namespace raftkit::detail {

namespace {

struct Appender {
  // NOLINTNEXTLINE(readability-make-member-function-const): as msgpack wants it
  void write(const char* data, std::size_t size) { bytes->append(data, size); }

  std::string* bytes;
};

template <class Write>
void pack_into(std::string& bytes, const Write& write) {
  Appender out{&bytes};
  write(msgpack::packer<Appender>(out));
}

std::uint32_t size_of(std::size_t size) {
  if (size > UINT32_MAX) throw std::length_error("a text or a container has 2^32 elements or more");
  return static_cast<std::uint32_t>(size);
}

/// The fields that follow a long text would otherwise copy it once more.
void append_text(std::string& bytes, std::string_view text) {
  constexpr std::size_t spare_bytes = 32;
  if (bytes.capacity() - bytes.size() < text.size())
    bytes.reserve(bytes.size() + text.size() + spare_bytes);
  bytes.append(text);
}

}  // namespace

// --- writing

void Packer::nil() {
  pack_into(bytes, [](auto out) { out.pack_nil(); });
}

void Packer::boolean(bool value) {
  pack_into(bytes, [&](auto out) { value ? out.pack_true() : out.pack_false(); });
}

void Packer::integer(std::int64_t value) {
  pack_into(bytes, [&](auto out) { out.pack_int64(value); });
}

void Packer::natural(std::uint64_t value) {
  pack_into(bytes, [&](auto out) { out.pack_uint64(value); });
}

/// Some releases of the library write a whole number as an integer, which would lose -0.0 and make
/// the bytes depend on the release. A 64-bit integer has the same layout after its first byte.
void Packer::real(double value) {
  const std::size_t at = bytes.size();
  pack_into(bytes, [&](auto out) { out.pack_fix_uint64(std::bit_cast<std::uint64_t>(value)); });
  bytes[at] = '\xCB';
}

void Packer::text(std::string_view value) {
  pack_into(bytes, [&](auto out) { out.pack_str(size_of(value.size())); });
  append_text(bytes, value);
}

void Packer::binary(std::string_view value) {
  pack_into(bytes, [&](auto out) { out.pack_bin(size_of(value.size())); });
  append_text(bytes, value);
}

void Packer::array(std::size_t size) {
  pack_into(bytes, [&](auto out) { out.pack_array(size_of(size)); });
}

void Packer::map(std::size_t size) {
  pack_into(bytes, [&](auto out) { out.pack_map(size_of(size)); });
}

void Packer::begin_struct(std::size_t fields) {
  if (++depth > kDeepestStruct)
    throw std::length_error(format_text("structs are nested more than {} deep", kDeepestStruct));
  array(fields);
}

void Packer::sort(const std::vector<std::size_t>& offsets) {
  if (offsets.empty()) return;
  const std::string unsorted = bytes.substr(offsets.front());
  std::vector<std::string_view> items;
  std::string_view rest = unsorted;
  for (std::size_t left = offsets.size(); left > 0; --left) {
    items.push_back(rest.substr(offsets[left - 1] - offsets.front()));
    rest.remove_suffix(items.back().size());
  }
  std::ranges::sort(items);
  bytes.resize(offsets.front());
  for (const std::string_view item : items)
    bytes.append(item);
}

// --- reading

/// It allocates only for the items that are there, whatever size an array claims to have.
struct Unpacker::Visitor : msgpack::null_visitor {
  explicit Visitor(Unpacker& owner) : own(owner) {}

  // NOLINTBEGIN(bugprone-derived-method-shadowing-base-method): as msgpack wants it
  bool visit_nil() { return add({Kind::nil}); }
  bool visit_boolean(bool value) { return add({Kind::boolean, 0, value ? 1U : 0U}); }
  bool visit_positive_integer(std::uint64_t value) { return add({Kind::natural, 0, value}); }
  bool visit_negative_integer(std::int64_t value) {
    return add({value < 0 ? Kind::negative : Kind::natural, 0, static_cast<std::uint64_t>(value)});
  }
  bool visit_float32(float value) { return visit_float64(value); }
  bool visit_float64(double value) {
    return add({Kind::real, 0, std::bit_cast<std::uint64_t>(value)});
  }
  bool visit_str(const char* data, std::uint32_t size) {
    return add(
        {Kind::text, size, size == 0 ? 0 : static_cast<std::uint64_t>(data - own.bytes_.data())});
  }
  bool visit_bin(const char* data, std::uint32_t size) { return visit_str(data, size); }
  static bool visit_ext(const char* /*data*/, std::uint32_t /*size*/) { return false; }
  bool start_array(std::uint32_t size) { return add({Kind::array, size}); }
  bool start_map(std::uint32_t size) { return add({Kind::map, size}); }
  // NOLINTEND(bugprone-derived-method-shadowing-base-method)

  bool add(const Item& item) {  // NOLINT(readability-make-member-function-const): it changes `own`
    own.items_.push_back(item);
    return true;
  }

  Unpacker& own;
};

Unpacker::Unpacker(std::string_view bytes) : bytes_(bytes) {
  constexpr std::size_t usual_items = 16;
  items_.reserve(std::min(bytes.size(), usual_items));
  Visitor visitor(*this);
  std::size_t offset = 0;
  if (!msgpack::parse(bytes.data(), bytes.size(), offset, visitor) || offset != bytes.size())
    fail("it is not one item of MessagePack");
}

void Unpacker::fail(std::string_view why) {
  if (failure_.empty()) failure_ = why;
  items_.clear();
}

Unpacker::Item Unpacker::take(Kind wanted, const char* name) {
  if (is_next(wanted)) return items_[next_++];
  if (!has_failed()) fail(format_text("its item {} is not {}", next_ + 1, name));
  return {};
}

bool Unpacker::nil() {
  if (!is_next(Kind::nil)) return has_failed();
  ++next_;
  return true;
}

bool Unpacker::boolean() {
  return take(Kind::boolean, "true or false").value != 0;
}

std::int64_t Unpacker::integer(std::int64_t least, std::int64_t most) {
  if (!is_next(Kind::negative))
    return static_cast<std::int64_t>(natural(static_cast<std::uint64_t>(most)));
  const auto value = static_cast<std::int64_t>(items_[next_++].value);
  if (value >= least) return value;
  fail(format_text("the number {} is below {}", value, least));
  return 0;
}

std::uint64_t Unpacker::natural(std::uint64_t most) {
  const std::uint64_t value = take(Kind::natural, "a whole number in the field's range").value;
  if (value <= most) return value;
  fail(format_text("the number {} is above {}", value, most));
  return 0;
}

double Unpacker::real() {
  if (is_next(Kind::natural)) return static_cast<double>(natural(UINT64_MAX));
  if (is_next(Kind::negative)) return static_cast<double>(integer(INT64_MIN, 0));
  return std::bit_cast<double>(take(Kind::real, "a number").value);
}

std::string_view Unpacker::text() {
  const Item item = take(Kind::text, "a text");
  return bytes_.substr(item.value, item.size);
}

std::size_t Unpacker::array() {
  return take(Kind::array, "an array").size;
}

void Unpacker::array_of(std::size_t size) {
  if (const std::size_t found = array(); found != size)
    fail(format_text("an array has {} elements instead of {}", found, size));
}

std::size_t Unpacker::map() {
  return take(Kind::map, "a map").size;
}

std::size_t Unpacker::begin_struct() {
  if (++decoding_room.depth > decoding_room.deepest)
    fail(format_text("structs are nested more than {} deep", decoding_room.deepest));
  return array();
}

void Unpacker::end_struct(std::size_t unknown_fields, bool may_skip) {
  --decoding_room.depth;
  if (unknown_fields > 0 && !may_skip)
    fail("a struct has more fields than this release knows; declare a new field as raftkit::Since");
  for (std::size_t left = unknown_fields; left > 0 && next_ < items_.size(); --left) {
    const Item& item = items_[next_++];
    if (item.kind == Kind::array) left += item.size;
    if (item.kind == Kind::map) left += std::size_t{2} * item.size;
  }
}

}  // namespace raftkit::detail
