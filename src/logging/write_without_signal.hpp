// A write(2) that raises no signal.
#pragma once

#include <string_view>
#include <sys/types.h>

namespace raftkit::logging {

/// Like write(2), but a closed pipe raises no SIGPIPE and a file at its size limit no SIGXFSZ. The
/// program decides what these signals do, and a log line is no reason to end it.
[[nodiscard]] ssize_t write_without_signal(int descriptor, std::string_view text);

}  // namespace raftkit::logging
