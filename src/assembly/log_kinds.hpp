// The table of log storage types. To add a type, add a row in log_kinds.cpp and its option value in
// src/config/member_options.cpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "raftkit/launch.hpp"
#include "raftkit/storage.hpp"

namespace raftkit::assembly {

/// The settings for opening a log of any type.
struct LogSettings {
  std::string directory;
  std::shared_ptr<LogSink> log_sink;
  std::uint64_t max_wals = 0;  ///< 0: any number
  const LogFactory& own;       ///< the embedder's; may be empty
  std::uint64_t segment_bytes = storage::WalLogOptions{}.segment_bytes;
  std::size_t write_buffer_bytes = storage::LevelDbLogOptions{}.write_buffer_bytes;
  std::string state_directory = {};  ///< set only if it may be on another device than the log
  bool may_repair = false;
};

struct LogKind {
  const char* directory;  ///< its subdirectory in the data directory or in --wal-dir
  Result<std::unique_ptr<LogStorage>> (*open)(storage::Disk& disk, const LogSettings& settings);
};

/// Returns all log storage types.
[[nodiscard]] std::span<const LogKind> log_kinds();
/// Returns the type that the options select, or null if there is no such type.
[[nodiscard]] const LogKind* find_log_kind(config::LogStorageKind option, const LogFactory& own);

/// Returns LogSettings::state_directory. `states` is the directory in DATA-DIR/member that holds
/// the files of the state machines, and may be a mount point or a link.
[[nodiscard]] std::string state_directory_to_watch(const config::MemberOptions& member,
                                                   const std::string& states);

/// Chooses small segments for a small disk, because even an empty log occupies two.
void fit_segments_to_disk(storage::Disk& disk, LogSettings& settings);

}  // namespace raftkit::assembly
