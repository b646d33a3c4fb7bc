// The operator<< of all of raftkit's printable types. A program's own operator takes precedence.
#pragma once

#include <concepts>
#include <iosfwd>
#include <string>

namespace raftkit {

namespace detail {

/// A type becomes printable by specializing this with `static std::string text_of(const Value&)`.
template <class Value>
struct Printer;

template <class Value>
concept Printable = requires(const Value& value) { Printer<Value>::text_of(value); };

/// The text of a printable value.
struct Printed {
  template <Printable Value>
  Printed(const Value& value)  // NOLINT(google-explicit-constructor): operator<< converts with it
      : text(Printer<Value>::text_of(value)) {}

  std::string text;
};

/// This form takes any stream. It needs a conversion, so a program's operator for the type wins.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             const Printed& printed) {
  return out << printed.text;
}

/// Without this form, a program's operator for std::optional<NodeId> would call itself to print the
/// NodeId. It is less specialized than a program's operator for the type, and `volatile` makes it
/// worse than one for all types.
template <std::same_as<std::ostream> Stream, Printable Value>
Stream& operator<<(Stream& out, const volatile Value& value) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): the object is not volatile
  return out << Printer<Value>::text_of(const_cast<const Value&>(value));
}

}  // namespace detail

using detail::operator<<;

}  // namespace raftkit
