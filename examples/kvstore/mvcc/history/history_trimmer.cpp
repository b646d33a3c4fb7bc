#include "mvcc/history/history_trimmer.hpp"

#include <cstddef>
#include <memory>
#include <utility>

#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Errc;
using raftkit::Result;

namespace {

// Clients' writes wait for one step.
constexpr std::size_t kBlocksPerStep = 128;

}  // namespace

HistoryTrimmer::HistoryTrimmer(Database& database,
                               ValueCollector::Hooks hooks,
                               Position position,
                               const std::atomic<bool>& is_stopping)
    : database_(database),
      files_(database.history_files()),
      hooks_(std::move(hooks)),
      position_(std::move(position)),
      is_stopping_(is_stopping) {}

Result<bool> HistoryTrimmer::remove_compacted() {
  // Watchers may begin at the compacted revision, so its block stays.
  const std::int64_t compacted = position_().compacted;
  const std::int64_t first_before = first_revision_;
  Result<bool> has_more = true;
  while (has_more && *has_more)
    has_more = step(compacted, 0);
  if (!has_more) return has_more;
  if (auto deleted = delete_unused_files(); !deleted) return deleted.error();
  return first_revision_ != first_before;
}

Result<void> HistoryTrimmer::maybe_convert() {
  const View::Position now = position_();
  if (now.allows_value_files()) return {};
  return move_into_tables(now.revision + 1, kFreeFilesForConversion);
}

Result<void> HistoryTrimmer::defragment() {
  const auto moved = move_into_tables(position_().revision + 1, 2);  // LevelDB's log and a table
  return moved || moved.error() == Errc::out_of_space ? Result<void>() : moved;
}

Result<std::vector<BlockPlace>> HistoryTrimmer::read_front() const {
  const auto files = files_.files();
  const std::unique_ptr<leveldb::Iterator> index(database_.db().NewIterator({}));
  std::vector<BlockPlace> blocks;
  for (index->Seek(block_key(first_revision_));
       blocks.size() < kBlocksPerStep && index->Valid() && index->key()[0] == kBlockTable;
       index->Next()) {
    const auto block = decode_block_place(*files, view(index->key()), view(index->value()));
    if (!block) return block.error();
    blocks.push_back(*block);
  }
  if (!index->status().ok()) return database_.error(index->status());
  return blocks;
}

Result<bool> HistoryTrimmer::step(std::int64_t end, std::uint64_t free_files) {
  if (is_stopping_) return Errc::stopped;
  const auto front = read_front();
  if (!front) return front.error();
  if (front->empty() || front->front().last_revision >= end) return false;
  std::int64_t first_revision = first_revision_;
  const auto committed = hooks_.commit([&](Writer& writer) -> Result<void> {
    for (const BlockPlace& block : *front) {
      if (block.last_revision >= end) break;
      const bool is_copied = block.last_revision >= writer.compacted();
      if (auto fits = is_copied ? files_.check_space(free_files) : Result<void>(); !fits)
        return fits;
      if (auto removed = writer.remove_block(block); !removed) return removed;
      first_revision = block.last_revision + 1;
      if (writer.held_bytes() >= writer.step_bytes()) break;
    }
    return {};
  });
  if (!committed) return committed.error();
  first_revision_ = first_revision;
  may_have_unused_files_ = true;
  return true;
}

Result<void> HistoryTrimmer::move_into_tables(std::int64_t end, std::uint64_t free_files) {
  for (;;) {
    const auto has_more = step(end, free_files);
    if (!has_more) return has_more.error();
    if (!*has_more) return {};
    // A large conversion needs the disk space of the files that it has emptied.
    if (auto deleted = delete_unused_files(); !deleted) return deleted;
    hooks_.before_step();
  }
}

Result<void> HistoryTrimmer::delete_unused_files() {
  if (!may_have_unused_files_ || !files_.has_files()) return {};
  std::vector<std::uint32_t> unused;
  // No writer is between an append and its commit now, so the index has all blocks.
  auto committed = hooks_.commit([&](Writer&) -> Result<void> {
    const auto front = read_front();
    if (!front) return front.error();
    const auto files = files_.files();
    for (const auto& [number, file] : files->by_number) {
      if (front->empty() || number < front->front().ref.file) unused.push_back(number);
    }
    // New blocks would keep the compacted part of the newest file on the disk.
    const bool is_newest_trimmed =
        front->empty() || (front->front().ref.file == files->by_number.rbegin()->first &&
                           front->front().ref.offset > 0);
    const auto sealed = is_newest_trimmed ? files_.seal() : ValueLog::Sizes();
    return sealed ? Result<void>() : sealed.error();
  });
  if (!committed) return committed.error();
  may_have_unused_files_ = !unused.empty();
  if (unused.empty()) return {};
  // Otherwise a power cut could bring back records that refer to these files.
  if (auto synced = database_.sync(); !synced) return synced;
  committed = hooks_.commit([&](Writer&) -> Result<void> {
    files_.retire(unused);
    return {};
  });
  if (!committed) return committed.error();
  may_have_unused_files_ = false;
  files_.delete_retired();
  return {};
}

}  // namespace kvstore::mvcc
