#include "storage/wal/repair.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "storage/encoding.hpp"

namespace raftkit::storage::wal {

namespace {

constexpr std::size_t kZeroingStepBytes = 64 << 10;

/// Overwrites a torn write with zeros, so that a later start does not report it again. It always
/// clears the next frame's header: all frames begin with the same bytes, so another torn write
/// could otherwise complete the frame that was torn there.
Result<void> clean_end(const Recovered& found, LogSink& log_sink, WritableFile& file) {
  if (found.torn_end != found.offset)
    log_sink.log(LogLevel::warn,
                 "log_end_torn",
                 "discarded a torn write at the end of the log; it was not durable yet",
                 {{"file", found.segments.at(found.sequence)->path()},
                  {"offset", std::to_string(found.offset)},
                  {"bytes", std::to_string(found.torn_end - found.offset)}});
  const std::uint64_t end = std::max(found.torn_end, found.offset + kFrameBytes);
  const std::vector<std::byte> zeros(
      std::min<std::uint64_t>(kZeroingStepBytes, end - found.offset));
  for (std::uint64_t at = found.offset; at < end; at += zeros.size()) {
    const auto size = std::min<std::uint64_t>(zeros.size(), end - at);
    if (auto written = file.write_at(at, std::span(zeros).first(size)); !written) return written;
  }
  return {};
}

Result<void> write_again(const Recovered& found, WritableFile& target) {
  const auto& [sequence, begin, end] = found.doubtful;
  const Segment& segment = *found.segments.at(sequence);
  std::string buffer;
  for (std::uint64_t at = begin; at < end; at += buffer.size()) {
    // The page cache may have dropped the frame since recovery read it.
    const auto frame = segment.frame_at(at, buffer);
    if (!frame) return frame.error();
    if (!*frame) return segment.damaged(at, "a frame that was read earlier is no longer valid");
    if (auto written = target.write_at(at, bytes_of(buffer)); !written) return written;
  }
  return {};
}

/// A sync alone is not enough. After a failed sync, the operating system marks the cached pages as
/// clean although they never reached the disk.
Result<void> make_durable(Disk& disk, const Recovered& found, WritableFile& present) {
  if (found.doubtful.sequence == found.sequence) {
    if (auto again = write_again(found, present); !again) return again;
  } else if (found.doubtful.sequence != 0) {
    const Segment& sealed = *found.segments.at(found.doubtful.sequence);
    auto file = disk.open_writable(sealed.path(), Disk::Open::append);
    if (!file) return std::move(file).error();
    if (auto again = write_again(found, **file); !again) return again;
    if (auto synced = (*file)->sync(); !synced) return synced;
  }
  return present.sync();
}

}  // namespace

Result<void> repair_end(Disk& disk,
                        const WalLogOptions& options,
                        const Recovered& found,
                        WritableFile& present) {
  if (auto cleaned = clean_end(found, *options.log_sink, present); !cleaned) return cleaned;
  // This ignores WalLogOptions::sync, because all later frames depend on the earlier ones.
  if (auto kept = make_durable(disk, found, present); !kept) return kept;
  return disk.sync_directory(options.directory);
}

}  // namespace raftkit::storage::wal
