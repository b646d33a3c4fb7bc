// How a state machine of raftkit gets through a full disk or another shortage, although a program's
// class may derive from it or wrap it. docs/decisions/0038-compatibility.md has the reasons.
#pragma once

#include <cerrno>
#include <cstdint>
#include <string_view>
#include <system_error>

#include "raftkit/result.hpp"

#include "base/interface.hpp"

namespace raftkit::base {

/// Whatever runs a state machine's calls. Owner: the thread that is in such a call.
class StateCaller : public Interface {
 public:
  /// Returns the caller on this thread, or null.
  [[gnu::visibility("default")]] static StateCaller*& current() {
    // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): StateMachine has no hook
    thread_local StateCaller* caller = nullptr;
    return caller;
  }

  /// Pauses the replica inside the call, and blocks until the next attempt is due. Returns false if
  /// the call must fail instead, because the node stops or this thread must not block.
  [[nodiscard]] virtual bool wait_for_room(const Error& cause) = 0;
};

/// Returns whether an error's message says that the process or the system has no file descriptor
/// left. Its code is out_of_space, and RocksDB and LevelDB keep the cause only as text.
[[nodiscard]] inline bool lacks_descriptor(std::string_view message) {
  return message.contains(": " + std::generic_category().message(EMFILE)) ||
         message.contains(": " + std::generic_category().message(ENFILE));
}

/// It begins the message of an out_of_space that stands for another failure, such as a flush's EIO.
inline constexpr const char* kCannotWrite = "the database cannot write for the moment: ";

enum class Lacking : std::uint8_t { disk_space, descriptors, something_else };

[[nodiscard]] inline Lacking what_is_lacking(std::string_view message) {
  if (lacks_descriptor(message)) return Lacking::descriptors;
  return message.starts_with(kCannotWrite) ? Lacking::something_else : Lacking::disk_space;
}

}  // namespace raftkit::base
