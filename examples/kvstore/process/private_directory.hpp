// A check of who can access a directory with data.
#pragma once

#include <string>

#include "raftkit/log_sink.hpp"

namespace kvstore {

/// Logs a warning if the mode of the directory gives the group or others any access. It ignores a
/// path that does not exist.
void warn_unless_private(const std::string& path, raftkit::LogSink& log);

}  // namespace kvstore
