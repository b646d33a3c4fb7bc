#include "mvcc/history/earlier_versions.hpp"

#include <functional>

namespace kvstore::mvcc {

std::optional<KeyValueView> EarlierVersions::find(const KeyValueView& later) {
  // Two keys can have one hash, so a note is only a hint.
  if (const auto hint = first_puts_.extract(std::hash<std::string_view>()(later.key));
      hint && seek(later.key, hint.mapped()) && backwards_.now().previous <= revision_)
    return backwards_.now().replaced;
  read_forwards(later.key);
  for (std::int64_t written = later.info.mod_revision; seek(later.key, written); ++detours_) {
    written = backwards_.now().previous;
    if (written <= revision_) return backwards_.now().replaced;
  }
  return std::nullopt;
}

bool EarlierVersions::seek(std::string_view key, std::int64_t revision) {
  if (pace_) pace_();
  const auto is_in_revision = [&] {
    return !backwards_.at_end() && backwards_.now().revision() == revision;
  };
  for (backwards_.seek(revision); is_in_revision(); backwards_.next()) {
    if (backwards_.now().now.key == key) return backwards_.now().replaced.has_value();
  }
  return false;
}

/// An error only ends the hints. The way backwards reports it if that needs the same block.
void EarlierVersions::read_forwards(std::string_view key) {
  constexpr std::size_t least_detours = 32;
  constexpr std::size_t most_hints = std::size_t{1} << 16;  // They take 2.5 MiB.
  if (detours_ < least_detours) return;
  if (forwards_.reads() == 0) forwards_.seek(revision_ + 1);
  for (; !forwards_.at_end() && forwards_.reads() < detours_ && first_puts_.size() < most_hints;
       forwards_.next()) {
    const RecordedPut& put = forwards_.now();
    if (put.replaced && put.previous <= revision_ && put.now.key > key &&
        range_.is_before_end(put.now.key))
      first_puts_.emplace(std::hash<std::string_view>()(put.now.key), put.revision());
  }
}

}  // namespace kvstore::mvcc
