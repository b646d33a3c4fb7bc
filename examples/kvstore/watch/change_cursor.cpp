#include "watch/change_cursor.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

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

/// The numbers of the changes of a large deletion that are in key order so far.
class ChangeCursor::NumberStack {
 public:
  [[nodiscard]] bool is_empty() const { return runs_.empty(); }
  [[nodiscard]] std::uint32_t top() const { return runs_.back().second; }
  void push(std::uint32_t number) {
    if (runs_.empty() || top() + 1 != number) runs_.emplace_back(number, number);
    runs_.back().second = number;
  }
  void pop() {
    if (runs_.back().first == runs_.back().second--) runs_.pop_back();
  }

 private:
  std::vector<std::pair<std::uint32_t, std::uint32_t>> runs_;  // each from its first to its last
};

ChangeCursor::ChangeCursor(const View& view,
                           std::int64_t begin,
                           std::vector<KeyRange> wanted,
                           mvcc::Pace pace)
    : view_(view),
      wanted_(union_of(std::move(wanted))),
      pace_(pace ? std::move(pace) : [] {}),
      stored_(view, begin) {
  const Deletions& deletions = view.position().deletions;
  deletion_ = std::find_if(deletions.begin(), deletions.end(), [&](const Deletion& each) {
    return each.revision >= begin;
  });
}

Result<std::optional<std::int64_t>> ChangeCursor::revision() const {
  if (auto outcome = stored_.outcome(); !outcome) return outcome.error();
  auto next = stored_.at_end() ? std::nullopt : std::optional(stored_.revision());
  if (deletion_ != view_.position().deletions.end())
    next = std::min(next.value_or(deletion_->revision), deletion_->revision);
  return next;
}

Result<void> ChangeCursor::read(std::int64_t revision, const Visit& visit) {
  revision_ = revision;
  number_ = 0;
  surveys_.clear();
  return read_rest(visit);
}

Result<void> ChangeCursor::read_from(std::int64_t revision,
                                     const Place& from,
                                     Surveys surveys,
                                     const Visit& visit) {
  surveys_ = std::move(surveys);
  revision_ = revision;
  number_ = from.number;
  if (number_ > 0) stored_.seek(revision, number_);
  while (number_ > 0 && pending_up_to(number_ - 1) != nullptr)
    ++deletion_;
  current_ = from.deletion;
  if (current_ != nullptr) {
    if (auto read = read_large_deletion(from.key, visit); !read) return read;
  }
  return read_rest(visit);
}

Result<void> ChangeCursor::read_rest(const Visit& visit) {
  while (!is_stopped_) {
    const auto stored = stored_number();
    const Deletion* const pending = pending_up_to(stored);
    if (pending == nullptr && !stored) break;
    const std::uint32_t number = pending != nullptr ? pending->next_change : *stored;
    // A gap begins a section: see first_of_large_deletion().
    const bool follows_gap = std::exchange(number_, number) != number;
    if (pending != nullptr || (follows_gap && mvcc::begins_large_deletion(number))) {
      auto surveyed = survey();
      if (!surveyed) return surveyed.error();
      current_ = *std::move(surveyed);
      if (auto read = read_large_deletion({}, visit); !read) return read;
      continue;
    }
    pace_();
    const auto change = stored_.change();
    if (!change) return change.error();
    if (auto visited = visit(*change); !visited) return visited;
    stored_.next();
    ++number_;
  }
  return stored_.outcome();
}

std::optional<std::uint32_t> ChangeCursor::stored_number() const {
  if (stored_.at_end() || stored_.revision() != revision_) return std::nullopt;
  return stored_.number();
}

const Deletion* ChangeCursor::pending_up_to(std::optional<std::uint32_t> number) const {
  const bool is_next = deletion_ != view_.position().deletions.end() &&
                       deletion_->revision == revision_ &&
                       (!number || deletion_->next_change <= *number);
  return is_next ? &*deletion_ : nullptr;
}

Result<void> ChangeCursor::set_aside(std::string_view first_key,
                                     NumberStack& in_order,
                                     LargeDeletion& deletion) const {
  constexpr std::size_t bytes_of_a_node = 96;
  for (; !in_order.is_empty(); in_order.pop()) {
    const auto record =
        view_.database().get(mvcc::change_key(revision_, in_order.top()), view_.snapshot());
    if (!record) return record.error();
    const auto change = *record ? mvcc::decode_change(**record) : std::nullopt;
    if (!change) return view_.database().corruption("the record of a change is damaged");
    if (change->key < first_key) break;
    if (!is_wanted(change->key)) continue;
    deletion.early.emplace(change->key, change->previous);
    deletion.early_bytes += bytes_of_a_node + change->key.size();
    if (deletion.early_bytes > max_bytes_) return raftkit::Errc::overloaded;
  }
  return {};
}

Result<std::shared_ptr<const ChangeCursor::LargeDeletion>> ChangeCursor::survey() {
  if (const auto known = surveys_.find(number_); known != surveys_.end()) return known->second;
  auto deletion = std::make_shared<LargeDeletion>();
  NumberStack in_order;
  std::string last_key;  // of its top
  const auto set_aside_from = [&](std::string_view key) {
    return last_key < key ? Result<void>() : set_aside(key, in_order, *deletion);
  };
  for (deletion->end = number_; stored_number() == deletion->end; stored_.next()) {
    pace_();
    const auto change = stored_.change();
    if (!change) return change.error();
    if (change->kind != Change::Kind::erase) break;
    if (auto sorted = set_aside_from(change->key); !sorted) return sorted.error();
    in_order.push(deletion->end++);
    last_key = change->key;
  }
  if (auto read = stored_.outcome(); !read) return read.error();
  deletion->pending = pending_up_to(deletion->end);
  if (deletion->pending != nullptr) {
    if (auto sorted = set_aside_from(deletion->pending->begin); !sorted) return sorted.error();
  }
  stored_.seek(revision_, number_);
  return surveys_[number_] = std::move(deletion);
}

Result<void> ChangeCursor::read_large_deletion(std::string_view first_key, const Visit& visit) {
  const LargeDeletion& deletion = *current_;
  Result<void> outcome;
  const auto goes_on = [&] { return outcome && !is_stopped_; };
  auto early = deletion.early.lower_bound(first_key);
  const auto show_early_before = [&](std::optional<std::string_view> key) {
    for (; goes_on() && early != deletion.early.end() && (!key || early->first < *key); ++early)
      outcome = visit({Change::Kind::erase, early->second, early->first});
  };
  const VisitKey show = [&](std::string_view key, std::int64_t previous) {
    show_early_before(key);
    if (goes_on()) outcome = visit({Change::Kind::erase, previous, key});
    return goes_on();
  };
  for (; goes_on() && number_ < deletion.end && !stored_.at_end(); ++number_, stored_.next()) {
    pace_();
    const auto change = stored_.change();
    if (!change) return change.error();
    if (is_wanted(change->key) && !deletion.early.contains(change->key))
      show(change->key, change->previous);
  }
  if (auto read = stored_.outcome(); !read) return read.error();
  if (deletion.pending != nullptr) {
    if (auto read = goes_on() ? read_unmoved(first_key, show) : outcome; !read) return read;
    ++deletion_;
  }
  show_early_before(std::nullopt);
  current_.reset();
  return outcome;
}

Result<void> ChangeCursor::read_unmoved(std::string_view first_key, const VisitKey& visit) const {
  const KeyRange whole = current_->pending->range();
  bool goes_on = true;
  const VisitKey show = [&](std::string_view key, std::int64_t previous) {
    return goes_on = visit(key, previous);
  };
  for (const KeyRange& each : wanted_) {
    const KeyRange common = {std::max({each.begin, whole.begin, first_key}),
                             ends_before(each, whole) ? each.end : whole.end};
    if (!goes_on || !common.is_before_end(common.begin)) continue;
    if (auto read = read_unmoved(common, show); !read) return read;
  }
  return {};
}

Result<void> ChangeCursor::read_unmoved(const KeyRange& range, const VisitKey& visit) const {
  const Deletion* const deletion = current_->pending;
  const auto show = [&](const KeyValueView& version) {
    pace_();
    return find_deletion(view_.position().deletions, version) != deletion ||
           visit(version.key, version.info.mod_revision);
  };
  if (deletion->lease != 0) {
    const AttachedRange keys = {deletion->lease, range.begin};
    return scan_attached(view_.database(), view_.snapshot(), keys, [&](const Attached& attached) {
      return range.is_before_end(attached.key) && show(attached.version());
    });
  }
  PresentCursor present(view_.database(), view_.snapshot(), range);
  while (!present.at_end() && show(present.now()))
    present.next();
  return present.outcome();
}

bool ChangeCursor::is_wanted(std::string_view key) const {
  const auto after = std::partition_point(
      wanted_.begin(), wanted_.end(), [&](const KeyRange& each) { return each.begin <= key; });
  return after != wanted_.begin() && std::prev(after)->is_before_end(key);
}

}  // namespace kvstore::watch
