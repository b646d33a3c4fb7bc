// A write(2) that raises no signal.
#pragma once

#include <string_view>
#include <sys/types.h>

namespace raftkit::logging {

/// Like write(2), but a closed pipe raises no SIGPIPE and a file at its size limit raises no
/// SIGXFSZ. The application decides how to handle these signals, and a log line must not kill it.
[[nodiscard]] ssize_t write_without_signal(int descriptor, std::string_view text);

}  // namespace raftkit::logging
