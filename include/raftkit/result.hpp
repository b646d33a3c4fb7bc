// A value or the reason why there is none.
//
// Tier: start.
#pragma once

#include <concepts>
#include <expected>
#include <memory>
#include <system_error>
#include <type_traits>
#include <utility>

#include "raftkit/error.hpp"

namespace raftkit {

template <class T>
class Result;

}  // namespace raftkit

// libstdc++ must know that a Result is a std::expected. Otherwise and_then() and or_else() refuse a
// function that returns one, and std::expected<bool, Error>(failed) holds `false` as its value.
template <class T>
inline constexpr bool std::__expected::__is_expected<raftkit::Result<T>> = true;

namespace raftkit {

namespace detail {

template <class T, class E>
void is_expected(const std::expected<T, E>&);
template <class E>
void is_expected(const std::unexpected<E>&);

/// Such a type can report a failure, so it must not turn into a value.
template <class U>
concept Outcome =
    std::same_as<U, Error> || std::same_as<U, error_code> || std::same_as<U, std::error_code> ||
    std::is_error_code_enum_v<U> || boost::system::is_error_code_enum<U>::value ||
    boost::system::is_error_condition_enum<U>::value ||
    requires(const U& outcome) { detail::is_expected(outcome); };

/// An `operator bool` says whether something has succeeded or exists, which is no value either.
template <class U, class T>
concept ValueOf = std::same_as<std::remove_cvref_t<U>, T> ||
                  (!Outcome<std::remove_cvref_t<U>> && std::is_constructible_v<T, U> &&
                   (!std::same_as<T, bool> || std::is_convertible_v<U, bool>));

/// Throws std::bad_expected_access<Error>.
[[noreturn, gnu::cold]] void throw_missing_value(const Error& error);
[[noreturn, gnu::cold]] void throw_missing_error();
/// Returns an Error whose code is 0. Each thread has its own, so the caller may move from it.
[[nodiscard, gnu::cold]] Error& empty_error();

}  // namespace detail

/// A `std::expected<T, Error>` that a function can make with `return value`, `return Errc::stopped`
/// or `return other.error()`. It converts to and from that `std::expected`, and no error ever
/// converts to a value.
///
/// Every access is checked: reading the value of a failure, or the error of a success, throws
/// `std::bad_expected_access<Error>`, which is a defect of the caller. Only a successful
/// `Result<void>` has an `error()`, whose code is 0.
template <class T>
class [[nodiscard]] Result : public std::expected<T, Error> {
  using Base = std::expected<T, Error>;

 public:
  // NOLINTBEGIN(google-explicit-constructor): returning a value or an error is the point
  Result()
    requires std::is_void_v<T>
  = default;
  template <detail::ValueOf<T> U = T>
  Result(U&& value) : Base(std::in_place, std::forward<U>(value)) {}
  Result(Error error) : Base(std::unexpect, std::move(error)) {}
  Result(Errc code) : Base(std::unexpect, code) {}
  template <std::convertible_to<Error> E>
  Result(std::unexpected<E> failure) : Base(std::unexpect, std::move(failure).error()) {}
  /// Takes a `std::expected` or a Result whose value converts to T, such as a `std::unique_ptr` to
  /// a derived class.
  template <class U>
    requires std::is_convertible_v<U, T>
  Result(std::expected<U, Error> other) : Base(converted(std::move(other))) {}
  // NOLINTEND(google-explicit-constructor)
  template <class... Arguments>
  explicit Result(std::in_place_t tag, Arguments&&... arguments)
      : Base(tag, std::forward<Arguments>(arguments)...) {}
  template <class... Arguments>
  explicit Result(std::unexpect_t tag, Arguments&&... arguments)
      : Base(tag, std::forward<Arguments>(arguments)...) {}

  template <class Self>
  [[nodiscard]] decltype(auto) operator*(this Self&& self) {
    if (!self.has_value()) detail::throw_missing_value(self.Base::error());
    return std::forward<Self>(self).Base::operator*();
  }
  [[nodiscard]] auto* operator->(this auto&& self) { return std::addressof(*self); }

  [[nodiscard]] const Error& error() const& {
    return this->has_value() ? error_of_success() : Base::error();
  }
  [[nodiscard]] Error&& error() && {
    return std::move(this->has_value() ? error_of_success() : Base::error());
  }

  /// Does what `std::expected::transform` does, and returns a Result.
  template <class Self, class Function>
  [[nodiscard]] auto transform(this Self&& self, Function&& function) {
    auto made = std::forward<Self>(self).Base::transform(std::forward<Function>(function));
    return Result<typename decltype(made)::value_type>(std::move(made));
  }
  /// Does what `std::expected::transform_error` does, and returns a Result if that makes an Error.
  template <class Self, class Function>
  [[nodiscard]] auto transform_error(this Self&& self, Function&& function) {
    auto made = std::forward<Self>(self).Base::transform_error(std::forward<Function>(function));
    using Made = decltype(made);
    return std::conditional_t<std::is_same_v<Made, Base>, Result, Made>(std::move(made));
  }

 private:
  // The conversion of std::expected would store a failure in a T that accepts anything.
  template <class U>
  static Base converted(std::expected<U, Error>&& other) {
    if constexpr (std::is_same_v<U, T>) {
      return std::move(other);
    } else {
      return other ? Base(std::in_place, *std::move(other))
                   : Base(std::unexpect, std::move(other).error());
    }
  }

  static Error& error_of_success() {
    if constexpr (!std::is_void_v<T>) detail::throw_missing_error();
    return detail::empty_error();
  }
};

}  // namespace raftkit
