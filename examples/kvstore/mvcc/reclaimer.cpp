#include "mvcc/reclaimer.hpp"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

namespace kvstore::mvcc {

namespace {

// Ended versions are counted in portions, each about this fraction of all that are counted.
constexpr std::uint64_t kPortions = 64;
// Less is not worth the syncs that a merge takes.
constexpr std::uint64_t kLeastBytes = std::uint64_t{64} << 10;
// At least this part of the tables has to be of no use: what is rewritten for it is bounded so.
constexpr std::uint64_t kLeastPart = 4;
// Merged in about a second. Meanwhile LevelDB merges nothing else, and with a dozen new tables
// writers have to wait.
constexpr std::uint64_t kPieceBytes = std::uint64_t{64} << 20;
// A table with nothing but the two ends of a piece stays one table on its way down as long as there
// are no more than 20 MiB between them.
constexpr std::uint64_t kSmallPieceBytes = std::uint64_t{8} << 20;
constexpr int kFewNewTables = 4;
constexpr std::chrono::milliseconds kPause{20};
constexpr std::chrono::seconds kLongestWait{10};  // between two pieces

constexpr const char* kAfterLastKey = "\xff";
// Tables whose keys have more than that in common are merged at once.
constexpr std::size_t kLongestMiddle = 256;

}  // namespace

// What had ended before the store was opened is not known: perhaps everything.
Reclaimer::Reclaimer(Database& database, std::function<void()> before_piece)
    : database_(database), before_piece_(std::move(before_piece)) {
  add(0, database.used_bytes());
}

void Reclaimer::add(std::int64_t revision, std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  if (bytes == 0) return;
  const bool is_apart = ended_.empty() || revision < ended_.back().revision ||
                        ended_.back().bytes > ended_bytes_ / kPortions;
  if (is_apart) ended_.emplace_back();
  ended_.back().revision = revision;
  ended_.back().bytes += bytes;
  ended_bytes_ += bytes;
}

bool Reclaimer::take(std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  const auto kept = std::partition(
      ended_.begin(), ended_.end(), [&](const Ended& each) { return each.revision > revision; });
  std::uint64_t bytes = 0;
  for (auto each = kept; each != ended_.end(); ++each)
    bytes += each->bytes;
  if (bytes < std::max(kLeastBytes, database_.used_bytes() / kLeastPart)) return false;
  ended_.erase(kept, ended_.end());
  ended_bytes_ -= bytes;
  return true;
}

void Reclaimer::merge_tables(const std::atomic<bool>& is_stopping, const Rewrite& rewrite) {
  // Much of a small store is in LevelDB's write buffer, or in a table that has none above it.
  if (database_.used_bytes() <= kPieceBytes) return merge_all_tables(is_stopping, rewrite);
  merge_pieces(is_stopping, kPieceBytes, [this](std::string_view begin, std::string_view end) {
    database_.merge_tables(begin, end);
  });
}

void Reclaimer::merge_all_tables(const std::atomic<bool>& is_stopping, const Rewrite& rewrite) {
  database_.merge_tables("", "");  // first into a table with what is in none yet
  merge_pieces(is_stopping, kSmallPieceBytes, [&](std::string_view begin, std::string_view end) {
    rewrite(begin);
    rewrite(end);
    database_.merge_tables(begin, end);
  });
}

void Reclaimer::merge_pieces(const std::atomic<bool>& is_stopping,
                             std::uint64_t piece_bytes,
                             const Merge& merge) {
  std::string begin;
  std::vector<std::string> ends = {kAfterLastKey};
  while (!ends.empty() && !is_stopping) {
    const std::string end = ends.back();
    const leveldb::Slice first(begin);
    const leveldb::Slice last(end);
    const leveldb::Range range(first, last);
    std::uint64_t bytes = 0;
    database_.db().GetApproximateSizes(&range, 1, &bytes);
    const std::string middle = bytes > piece_bytes ? middle_of(begin, end) : begin;
    if (middle != begin) {
      ends.push_back(middle);
    } else {
      before_piece_();
      wait_while_busy(is_stopping, kLongestWait);
      if (bytes > 0) merge(begin, end);
      begin = end;
      ends.pop_back();
    }
  }
}

void Reclaimer::wait_while_busy(const std::atomic<bool>& is_stopping,
                                std::chrono::milliseconds at_most) {
  const auto is_busy = [this] {
    std::string count;
    return database_.db().GetProperty("leveldb.num-files-at-level0", &count) &&
           std::stoi(count) > kFewNewTables;
  };
  for (auto left = at_most; left.count() > 0 && !is_stopping && is_busy(); left -= kPause)
    std::this_thread::sleep_for(kPause);
}

// The two are read as the digits behind a point.
std::string middle_of(std::string_view begin, std::string_view end) {
  constexpr unsigned base = 256;
  const auto digit = [](std::string_view text, std::size_t at) {
    return at < text.size() ? static_cast<unsigned char>(text[at]) : 0U;
  };
  std::vector<unsigned> sum(std::max(begin.size(), end.size()) + 1);
  unsigned carry = 0;
  for (std::size_t at = sum.size(); at-- > 0;) {
    carry += digit(begin, at) + digit(end, at);
    sum[at] = carry % base;
    carry /= base;
  }
  std::string middle;
  for (const unsigned each : sum) {
    carry = carry * base + each;
    middle.push_back(static_cast<char>(carry / 2));
    carry %= 2;
  }
  middle.resize(std::min(kLongestMiddle, middle.find_last_not_of('\0') + 1));
  return begin < middle && middle < end ? middle : std::string(begin);
}

}  // namespace kvstore::mvcc
