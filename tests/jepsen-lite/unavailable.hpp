// The exception for a missing prerequisite of a test.
#pragma once

#include <stdexcept>

namespace raftkit::jepsen {

/// What a test needs is not there: root, a program, a device.
struct Unavailable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

}  // namespace raftkit::jepsen
