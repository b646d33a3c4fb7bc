// Errors that cross the wire: by name, because names explain themselves in a packet dump.
#pragma once

#include <string>
#include <string_view>

#include "raftkit/error.hpp"
#include "raftkit/types.hpp"

namespace raftkit::transport {

/// The name under which the other side learns this error; those it could not act upon are
/// "io_error".
[[nodiscard]] std::string_view name_of(const Error& error);

/// The code with this name; `otherwise` for names that are unknown.
[[nodiscard]] Errc errc_named(std::string_view name, Errc otherwise);

/// Returns the not_supported error for something that needs a connection which carries groups.
[[nodiscard]] Error carries_no_groups(NodeId peer);

/// Somebody else's words, fit for a log: one line, printable, of reasonable length.
[[nodiscard]] std::string sanitized(std::string_view text);

}  // namespace raftkit::transport
