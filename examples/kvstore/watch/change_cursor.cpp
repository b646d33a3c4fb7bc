#include "watch/change_cursor.hpp"

#include <algorithm>
#include <iterator>

#include "mvcc/cursors.hpp"
#include "mvcc/leases.hpp"

namespace kvstore::watch {

using mvcc::Attached;
using mvcc::AttachedRange;
using mvcc::Change;
using mvcc::Deletion;
using mvcc::Deletions;
using mvcc::KeyRange;
using mvcc::KeyValueView;
using mvcc::PresentCursor;
using mvcc::View;
using raftkit::Result;

namespace {

bool ends_before(const KeyRange& left, const KeyRange& right) {
  return left.end && (!right.end || *left.end < *right.end);
}

/// The same keys as sorted, disjoint ranges.
std::vector<KeyRange> union_of(std::vector<KeyRange> ranges) {
  std::sort(ranges.begin(), ranges.end(), [](const KeyRange& left, const KeyRange& right) {
    return left.begin < right.begin;
  });
  std::vector<KeyRange> united;
  for (const KeyRange& each : ranges) {
    if (united.empty() || !united.back().is_before_end(each.begin)) {
      united.push_back(each);
    } else if (ends_before(united.back(), each)) {
      united.back().end = each.end;
    }
  }
  return united;
}

}  // namespace

ChangeCursor::ChangeCursor(const View& view, std::int64_t begin, std::vector<KeyRange> wanted)
    : view_(view), wanted_(union_of(std::move(wanted))), stored_(view.raw()) {
  stored_->Seek(mvcc::change_key(begin, 0));
  const Deletions& deletions = view.position().deletions;
  deletion_ = std::find_if(deletions.begin(), deletions.end(), [&](const Deletion& each) {
    return each.revision >= begin;
  });
}

Result<std::optional<std::int64_t>> ChangeCursor::revision() const {
  if (!stored_->status().ok()) return view_.database().error(stored_->status());
  auto next = stored_->Valid() ? mvcc::main_of_change(mvcc::view(stored_->key())) : std::nullopt;
  if (deletion_ != view_.position().deletions.end())
    next = std::min(next.value_or(deletion_->revision), deletion_->revision);
  return next;
}

Result<void> ChangeCursor::read(std::int64_t revision, const Visit& visit) {
  std::uint32_t expected = 0;  // any other number begins a section: see first_of_large_deletion()
  bool is_of_large_deletion = false;
  for (;;) {
    const auto stored = stored_number(revision);
    const bool is_unmoved = deletion_ != view_.position().deletions.end() &&
                            deletion_->revision == revision &&
                            (!stored || deletion_->next_change <= *stored);
    if (!is_unmoved && !stored) break;
    const std::uint32_t number = is_unmoved ? deletion_->next_change : *stored;
    if (number != expected) {
      if (auto shown = show_collected(visit); !shown) return shown;
      is_of_large_deletion = mvcc::begins_large_deletion(number);
    }
    // The keys that are not moved yet are the last of their section.
    expected = is_unmoved ? 0 : number + 1;
    auto done =
        is_unmoved ? collect_unmoved(*deletion_++) : read_stored(is_of_large_deletion, visit);
    if (!done) return done;
  }
  if (!stored_->status().ok()) return view_.database().error(stored_->status());
  return show_collected(visit);
}

std::optional<std::uint32_t> ChangeCursor::stored_number(std::int64_t revision) const {
  if (!stored_->Valid() || mvcc::main_of_change(mvcc::view(stored_->key())) != revision)
    return std::nullopt;
  const std::string_view key = mvcc::view(stored_->key());
  return static_cast<std::uint32_t>(
      mvcc::decode_number(key.substr(1 + mvcc::kNumberBytes)).value_or(0));
}

Result<void> ChangeCursor::read_stored(bool is_of_large_deletion, const Visit& visit) {
  const auto change = mvcc::decode_change(mvcc::view(stored_->value()));
  if (!change) return view_.database().corruption("the record of a change is damaged");
  Result<void> outcome;
  if (!is_of_large_deletion || change->kind != Change::Kind::erase) {
    outcome = visit(*change);
  } else if (is_wanted(change->key)) {
    collected_.emplace_back(change->key, change->previous);
  }
  stored_->Next();
  return outcome;
}

Result<void> ChangeCursor::collect_unmoved(const Deletion& deletion) {
  const KeyRange whole = deletion.range();
  for (const KeyRange& each : wanted_) {
    const KeyRange common = {std::max(each.begin, whole.begin),
                             ends_before(each, whole) ? each.end : whole.end};
    if (!common.is_before_end(common.begin)) continue;
    if (auto collected = collect_unmoved(deletion, common); !collected) return collected;
  }
  return {};
}

Result<void> ChangeCursor::collect_unmoved(const Deletion& deletion, const KeyRange& range) {
  const auto collect = [&](const KeyValueView& version) {
    if (find_deletion(view_.position().deletions, version) == &deletion)
      collected_.emplace_back(version.key, version.info.mod_revision);
  };
  if (deletion.lease != 0) {
    const AttachedRange keys = {deletion.lease, range.begin};
    return scan_attached(view_.database(), view_.snapshot(), keys, [&](const Attached& attached) {
      if (!range.is_before_end(attached.key)) return false;
      collect(attached.version());
      return true;
    });
  }
  PresentCursor present(view_.database(), view_.snapshot(), range);
  for (; !present.at_end(); present.next())
    collect(present.now());
  return present.outcome();
}

Result<void> ChangeCursor::show_collected(const Visit& visit) {
  auto collected = std::exchange(collected_, {});
  if (!std::is_sorted(collected.begin(), collected.end()))
    std::sort(collected.begin(), collected.end());
  for (const auto& [key, previous] : collected) {
    if (auto shown = visit({Change::Kind::erase, previous, key}); !shown) return shown;
  }
  return {};
}

bool ChangeCursor::is_wanted(std::string_view key) const {
  const auto after = std::partition_point(
      wanted_.begin(), wanted_.end(), [&](const KeyRange& each) { return each.begin <= key; });
  return after != wanted_.begin() && std::prev(after)->is_before_end(key);
}

}  // namespace kvstore::watch
