// A shared library of the application, which hides its own copy of raftkit.
#include "raftkit/error.hpp"

[[gnu::visibility("default")]] raftkit::error_code place_order() {
  return raftkit::Errc::no_leader;
}
