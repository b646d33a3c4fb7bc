// raftkit prints its types, unless the program has an operator of its own.
#include <optional>
#include <ostream>
#include <sstream>
#include <string>
#include <utility>

#include <catch2/catch.hpp>

#include "raftkit/error.hpp"
#include "raftkit/types.hpp"

namespace printing_test {

using raftkit::EntryId;
using raftkit::Error;
using raftkit::Index;
using raftkit::NodeId;
using raftkit::Term;

constexpr NodeId kNode{255};
constexpr EntryId kEntry{Term{3}, Index{17}};

Error closed() {
  return {raftkit::Errc::stopped, "closed"};
}

TEST_CASE("IDs and errors print to any stream", "[base]") {
  std::ostringstream out;

  out << kNode << ' ' << Index{255} << ' ' << kEntry << ' ' << closed();

  CHECK(out.str() == "ff 255 3/17 closed");
}

namespace for_any_stream {

template <class Stream>
Stream& operator<<(Stream& out, const NodeId& /*node*/) {
  return out.put('n'), out;
}
template <class Stream>
Stream& operator<<(Stream& out, const EntryId& /*entry*/) {
  return out.put('i'), out;
}
template <class Stream>
Stream& operator<<(Stream& out, const Error& /*error*/) {
  return out.put('e'), out;
}

TEST_CASE("A program's operator for any stream takes precedence", "[base]") {
  std::ostringstream out;

  out << kNode << kEntry << closed();
  static_cast<std::ostream&>(out) << kNode << kEntry << closed();

  CHECK(out.str() == "nienie");
}

}  // namespace for_any_stream

namespace for_many_types {

template <class Value>
concept HasText = requires(const Value& value) { raftkit::to_string(value); };
template <class Stream, HasText Value>
Stream& operator<<(Stream& out, const Value& /*value*/) {
  return out.put('t'), out;
}
template <class Stream>
Stream&& operator<<(Stream&& out, const Error& /*error*/) {
  return out.put('e'), std::forward<Stream>(out);
}

TEST_CASE("A program's operator for many types, or for temporary streams, takes precedence",
          "[base]") {
  std::ostringstream out;
  const Error error = closed();

  static_cast<std::ostream&>(out) << kNode << NodeId{1} << error << closed();

  CHECK(out.str() == "ttee");
}

}  // namespace for_many_types

namespace for_ostream {

std::ostream& operator<<(std::ostream& out, const Error& /*error*/) {
  return out << 'e';
}
std::ostream& operator<<(std::ostream& out, const std::optional<NodeId>& node) {
  return node ? out << *node : out << '-';
}

TEST_CASE("A program's operator for std::ostream takes precedence, and may use raftkit's",
          "[base]") {
  std::ostringstream out;

  out << closed() << closed() << std::optional(kNode) << std::optional<NodeId>();

  CHECK(out.str() == "eeff-");
}

}  // namespace for_ostream

}  // namespace printing_test
