// How tests take a Result apart.
#pragma once

#include <string>
#include <type_traits>
#include <utility>

#include "support/printing.hpp"
#include "support/waiting.hpp"

namespace raftkit::test {

template <class T>
T must(Result<T> result) {
  require_done(result);
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

template <class T>
error_code error_of(const Result<T>& result) {
  return result ? error_code() : result.error().code();
}

template <class T>
std::string message_of(const Result<T>& result) {
  return result ? "" : result.error().message();
}

}  // namespace raftkit::test
