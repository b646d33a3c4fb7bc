// What makes a type a request of a typed machine.
//
// Tier: start.
#pragma once

#include <cstdint>
#include <optional>
#include <source_location>
#include <string>
#include <type_traits>

#include "raftkit/result.hpp"

namespace raftkit {

/// A request declares these members, of which only the first two are required:
///
///     struct Put {
///       static constexpr int kNumber = 1;      // from 1 on; it never changes, and is never reused
///       using Answer = std::expected<long, Refusal>;  // or void; a timer's command has none
///       static constexpr int kSince = 2;       // the version that has added the request
///       std::string_view shard_key() const;    // the key that chooses the group
///       raftkit::Result<void> validate() const;  // an error refuses it before it is sent
///     };
///
/// For a type that you cannot change, such as a protobuf message, specialize this template with the
/// same members. The two functions are then static, and take the request.
template <class Request>
struct RequestTraits {};

namespace detail {

template <class Request>
using Declared = std::conditional_t<requires {
  RequestTraits<Request>::kNumber;
}, RequestTraits<Request>, Request>;

template <class Request>
concept HasNumber = requires { requires Declared<Request>::kNumber > 0; };
template <class Request>
concept HasAnswer = requires { typename Declared<Request>::Answer; };

}  // namespace detail

/// The type of a request's answer.
template <class Request>
using AnswerOf = detail::Declared<Request>::Answer;

namespace detail {

template <class Request>
consteval std::uint32_t number_of_request() {
  if constexpr (HasNumber<Request>) return static_cast<std::uint32_t>(Declared<Request>::kNumber);
  return 0;
}

template <class Request>
consteval std::uint32_t since_of_request() {
  if constexpr (requires { Declared<Request>::kSince; })
    return static_cast<std::uint32_t>(Declared<Request>::kSince);
  return 0;
}

/// A function that is not const is found too, so that it gives an error and is not ignored.
template <class Request>
std::optional<std::string> shard_key_of(const Request& request) {
  if constexpr (requires { RequestTraits<Request>::shard_key(request); }) {
    return std::string(RequestTraits<Request>::shard_key(request));
  } else if constexpr (requires(Request own) { own.shard_key(); }) {
    return std::string(request.shard_key());
  } else {
    return std::nullopt;
  }
}

template <class Request>
Result<void> validate_request(const Request& request) {
  if constexpr (requires { RequestTraits<Request>::validate(request); }) {
    return RequestTraits<Request>::validate(request);
  } else if constexpr (requires(Request own) { own.validate(); }) {
    return request.validate();
  } else {
    return {};
  }
}

/// Returns a text in which the compiler names `T`. It needs no RTTI.
template <class T>
constexpr const char* signature_with() {
  return std::source_location::current().function_name();
}

}  // namespace detail

}  // namespace raftkit
