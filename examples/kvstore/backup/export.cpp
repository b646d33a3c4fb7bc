#include "backup/export.hpp"

#include <cstddef>

#include "backup/bolt/writer.hpp"
#include "backup/export_buckets.hpp"
#include "backup/export_history.hpp"
#include "backup/export_progress.hpp"
#include "backup/record_sorter.hpp"
#include "backup/sha256.hpp"

namespace kvstore::backup {

using raftkit::Result;

namespace {

/// etcd sends pieces of this size too.
constexpr std::size_t kExportPieceBytes = std::size_t{32} << 10;

/// Cuts the database into pieces for the sink, and hashes them.
class PieceSender {
 public:
  PieceSender(const ExportSink& sink, std::uint64_t file_bytes, ExportProgress& progress)
      : sink_(sink), remaining_(file_bytes), progress_(progress) {}

  Result<void> write(std::string_view bytes) {
    while (!bytes.empty()) {
      const std::string_view part = bytes.substr(0, kExportPieceBytes - piece_.size());
      piece_.append(part);
      bytes.remove_prefix(part.size());
      if (piece_.size() < kExportPieceBytes) break;
      if (auto sent = send_piece(); !sent) return sent;
    }
    return {};
  }

  /// Sends the last piece, and then the hash.
  Result<void> finish() {
    if (auto sent = piece_.empty() ? Result<void>() : send_piece(); !sent) return sent;
    const auto hash = hash_.finish();
    if (!hash) return hash.error();
    return sink_(*hash, 0);
  }

 private:
  Result<void> send_piece() {
    if (auto advanced = progress_.advance(piece_.size()); !advanced) return advanced;
    hash_.add(piece_);
    remaining_ -= piece_.size();
    auto sent = sink_(piece_, remaining_);
    piece_.clear();
    return sent;
  }

  const ExportSink& sink_;
  std::uint64_t remaining_;
  ExportProgress& progress_;
  Sha256 hash_;
  std::string piece_;
};

}  // namespace

Result<void> export_etcd_file(const std::shared_ptr<const mvcc::View>& view,
                              const ExportOptions& options,
                              const ExportSink& sink) {
  ExportProgress progress(options);
  const std::function<Result<void>()> count_record = [&] { return progress.advance(1); };
  RecordSorter history(
      {.directory = options.scratch_directory, .disk = options.disk, .on_merged = count_record});
  const auto summary = sort_history(*view, history, progress);
  if (!summary) return summary.error();

  progress.begin_phase("computing the size of a backup",
                       "records",
                       summary->changes + static_cast<std::uint64_t>(view->position().lease_count));
  const auto layout = bolt::measure(etcd_buckets(*view, history, *summary, count_record));
  if (!layout) return layout.error();

  progress.begin_phase("writing a backup", "bytes", layout->file_bytes());
  PieceSender sender(sink, layout->file_bytes(), progress);
  const std::function<Result<void>()> ignore_record = [] { return Result<void>(); };
  const auto written = bolt::write_file(
      etcd_buckets(*view, history, *summary, ignore_record), *layout, [&](std::string_view bytes) {
        return sender.write(bytes);
      });
  return written ? sender.finish() : written;
}

}  // namespace kvstore::backup
