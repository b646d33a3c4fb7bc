// The embedder's code may throw, or give nothing; raftkit does not let that through.
#pragma once

#include <exception>
#include <memory>
#include <string>
#include <type_traits>

#include "raftkit/result.hpp"

namespace raftkit::base {

/// The result of `call`, or an error of this code with the exception's words.
template <class Call>
std::invoke_result_t<Call> no_throw(Errc code, Call&& call) {
  try {
    return call();
  } catch (const std::exception& thrown) {
    return Error(code, std::string("exception: ") + thrown.what());
  } catch (...) {
    return Error(code, "exception of an unknown type");
  }
}

/// What the embedder's code has made, or an error of this code if that is a null pointer.
template <class Made>
Result<std::unique_ptr<Made>> not_null(Errc code,
                                       const char* from,
                                       Result<std::unique_ptr<Made>> made) {
  if (made && *made == nullptr) return Error(code, std::string(from) + " returned a null pointer");
  return made;
}

}  // namespace raftkit::base
