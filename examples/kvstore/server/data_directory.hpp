// The preparation of the data directory before the server starts.
#pragma once

#include <memory>

#include "raftkit/config_member.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

namespace kvstore {

/// Converts a data directory of etcd, as migration::maybe_convert() describes. Meanwhile SIGTERM
/// and SIGINT end the process at once, and each log line extends systemd's start timeout.
[[nodiscard]] raftkit::Result<void> prepare_data_directory(
    const raftkit::config::MemberOptions& options, const std::shared_ptr<raftkit::LogSink>& log);

}  // namespace kvstore
