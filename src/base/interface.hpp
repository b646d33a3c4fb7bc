// The base class of internal interfaces.
#pragma once

namespace raftkit::base {

/// Gives an interface a virtual destructor, and keeps it from being copied or moved.
class Interface {
 public:
  Interface() = default;
  Interface(const Interface&) = delete;
  Interface(Interface&&) = delete;
  Interface& operator=(const Interface&) = delete;
  Interface& operator=(Interface&&) = delete;
  virtual ~Interface() = default;
};

}  // namespace raftkit::base
