// The operator<< and the std::formatter of all of raftkit's printable types. A program's own take
// precedence.
#pragma once

// clang-format off: the check of the toolchain comes before the headers that need it
#include "raftkit/version.hpp"
// clang-format on

#include <concepts>
#include <format>
#include <iosfwd>
#include <string>
#include <string_view>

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

// NOLINTBEGIN(bugprone-std-namespace-modification,cert-dcl58-cpp): these are raftkit's own types
template <raftkit::detail::Printable Value>
struct std::formatter<Value> : std::formatter<std::string_view> {
  auto format(const Value& value, auto& context) const {
    return std::formatter<std::string_view>::format(raftkit::detail::Printer<Value>::text_of(value),
                                                    context);
  }
};
// NOLINTEND(bugprone-std-namespace-modification,cert-dcl58-cpp)
