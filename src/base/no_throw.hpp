// Guards for calls into the application's code, which may throw or return a null pointer.
#pragma once

#include <exception>
#include <memory>
#include <string>
#include <type_traits>

#include "raftkit/health.hpp"
#include "raftkit/result.hpp"

namespace raftkit::base {

/// Returns the result of `call`. If it throws, returns an error with `code` and the exception's
/// message. StateDamaged and DiskFull have their own codes.
template <class Call>
std::invoke_result_t<Call> no_throw(Errc code, Call&& call) {
  try {
    return call();
  } catch (const StateDamaged& damage) {
    return Error(Errc::damaged, damage.what());
  } catch (const DiskFull& full) {
    return Error(Errc::out_of_space, full.what());
  } catch (const std::exception& thrown) {
    return Error(code, std::string("exception: ") + thrown.what());
  } catch (...) {
    return Error(code, "exception of an unknown type");
  }
}

/// For a call that only reports something, and whose failure must not disturb the node.
template <class Call>
void ignore_exceptions(Call&& call) {
  try {
    call();
  } catch (...) {
    return;
  }
}

/// Returns `made`, or an error with `code` if it holds a null pointer. `from` names the function
/// that returned it.
template <class Made>
Result<std::unique_ptr<Made>> not_null(Errc code,
                                       const char* from,
                                       Result<std::unique_ptr<Made>> made) {
  if (made && *made == nullptr) return Error(code, std::string(from) + " returned a null pointer");
  return made;
}

}  // namespace raftkit::base
