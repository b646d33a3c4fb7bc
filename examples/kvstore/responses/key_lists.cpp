#include "responses/key_lists.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "state_machine/field_encoding.hpp"
#include "state_machine/ranges.hpp"
#include "state_machine/reads.hpp"

namespace kvstore {

using etcdserverpb::RangeRequest;
using mvcc::KeyValue;
using mvcc::KeyValueView;
using raftkit::Result;

namespace {

/// Each pass begins at the request's key, which the pass before has moved to its cut.
class KeysInOrder final : public KeyList {
 public:
  KeysInOrder(RangeRequest request, KeySpace keys, int field, std::size_t enough_bytes)
      : KeyList(std::move(request), std::move(keys), field), enough_bytes_(enough_bytes) {}

  [[nodiscard]] std::shared_ptr<Items> copy() const override {
    return std::make_shared<KeysInOrder>(*this);
  }

  Result<void> write(PieceWriter& out) override {
    std::string cut_key;
    std::int64_t count = 0;
    const auto visit = [&](const KeyValueView& version) {
      ++count;
      if (!passes_filters(request_, version.info)) return true;
      if (out.is_first_pass() && !count_as_shown(version, out.size())) return false;
      if (add(out, version)) cut_key = version.key;
      return out.wants_more();
    };
    auto scanned = keys_.scan(
        out.view(), range_of(request_.key(), request_.range_end()), visit, out.meter().pace());
    if (out.is_first_pass() && !summary_.has_more) summary_.count = count;
    request_.set_key(std::move(cut_key));
    return scanned;
  }

 private:
  /// Returns false if the list ends before `version`.
  bool count_as_shown(const KeyValueView& version, std::size_t bytes) {
    summary_.has_more =
        bytes >= enough_bytes_ || (request_.limit() > 0 && summary_.shown == request_.limit());
    if (summary_.has_more) {
      summary_.next_key = version.key;
    } else {
      ++summary_.shown;
    }
    return !summary_.has_more;
  }

  const std::size_t enough_bytes_;
};

/// It sorts one *window* of keys at a time: those that come next and fit into memory. Each window
/// costs a scan of the whole range.
class SortedKeys final : public KeyList {
 public:
  SortedKeys(RangeRequest request, KeySpace keys, int field)
      : KeyList(std::move(request), std::move(keys), field) {}

  Result<void> write(PieceWriter& out) override {
    if (window_.keys.empty()) {
      auto collected = collect(out, next_);
      if (!collected) return collected.error();
      window_ = *std::move(collected);
      next_ = place_of(std::exchange(window_.beyond, std::nullopt));
    }
    std::size_t size = 0;
    if (out.is_first_pass()) {
      const auto measured = measure(out);
      if (!measured) return measured.error();
      size = *measured;
    }
    while (!window_.keys.empty() && out.wants_more() && !add(out, window_.keys.front().view())) {
      window_.bytes -= cost_of(window_.keys.front());
      window_.keys.pop_front();
    }
    if (out.is_first_pass()) out.skip_rest(size - out.size());
    keep_window(out.meter());
    return {};
  }

  [[nodiscard]] std::shared_ptr<Items> copy() const override {
    return std::make_shared<SortedKeys>(*this);
  }
  [[nodiscard]] std::size_t cached_bytes() const override { return window_.bytes; }
  void forget() override {
    if (!window_.keys.empty()) next_ = place_of(std::move(window_.keys.front()));
    window_ = {};
  }

 private:
  struct Window {
    std::deque<KeyValue> keys;
    std::size_t bytes = 0;
    platform::Reservation held;      ///< It counts `bytes` between the passes.
    std::optional<KeyValue> beyond;  ///< The first key that was left out.
    // Of the whole range:
    std::int64_t count = 0;
    std::int64_t passed = 0;  ///< the filters
    std::size_t passed_bytes = 0;
  };

  /// Leaves out the value, which nothing would count between the passes.
  static std::optional<KeyValue> place_of(std::optional<KeyValue> key) {
    return key ? std::optional(KeyValue(std::move(key->key), key->info)) : std::nullopt;
  }
  static std::size_t cost_of(const KeyValue& kept) {
    constexpr std::size_t allocations_bytes = 48;
    return sizeof kept + allocations_bytes + kept.key.size() + kept.value.size();
  }
  [[nodiscard]] std::size_t size_of(const KeyValueView& version) const {
    return encoded_size(as_requested(request_, version));
  }
  /// Keys that are equal by the request's target stay in the order of the store.
  [[nodiscard]] bool precedes(const KeyValueView& left, const KeyValueView& right) const {
    return comes_before(request_, left, right) ||
           (!comes_before(request_, right, left) && left.key < right.key);
  }
  [[nodiscard]] auto order() const {
    return [this](const KeyValue& left, const KeyValue& right) {
      return precedes(left.view(), right.view());
    };
  }

  void keep_window(Meter& meter) {
    if (window_.keys.empty()) return forget();
    if (window_.held != nullptr) return window_.held->resize(window_.bytes);
    window_.held = meter.keep(window_.bytes);
    if (window_.held == nullptr) forget();
  }

  /// Returns the window that begins with `first`, or with the first key of all.
  Result<Window> collect(const PieceWriter& out, std::optional<KeyValue> first) const {
    if (first && request_.sort_target() == RangeRequest::VALUE) {
      auto stored = out.view().version(first->key, first->info.mod_revision);
      if (!stored) return stored.error();
      if (!*stored) return out.view().database().corruption("a version is missing", first->key);
      first = *std::move(stored);
      if (auto read = load_value(out.view().values(), *first); !read) return read.error();
    }
    Window window;
    Result<void> loaded;
    KeyValue with_value;
    const auto visit = [&](KeyValueView version) {
      ++window.count;
      if (!passes_filters(request_, version.info)) return true;
      ++window.passed;
      window.passed_bytes += size_of(version);
      if (request_.sort_target() == RangeRequest::VALUE) {
        with_value = KeyValue(version);
        loaded = load_value(out.view().values(), with_value);
        version = with_value.view();
      } else {
        version = as_requested(request_, version);
      }
      if ((!first || !precedes(version, first->view())) &&
          (!window.beyond || precedes(version, window.beyond->view())))
        insert(window, version, out.meter());
      return loaded.has_value();
    };
    const auto scanned = keys_.scan(
        out.view(), range_of(request_.key(), request_.range_end()), visit, out.meter().pace());
    if (!scanned || !loaded) return scanned ? loaded.error() : scanned.error();
    if (request_.limit() > 0) cut(window, request_.limit(), out.meter());
    std::sort(window.keys.begin(), window.keys.end(), order());
    out.meter().give_back(window.bytes);
    return window;
  }

  void insert(Window& window, const KeyValueView& version, Meter& meter) const {
    const std::size_t bytes = cost_of(window.keys.emplace_back(version));
    window.bytes += bytes;
    meter.take(bytes);
    if (request_.limit() > 0 && std::ssize(window.keys) / 2 > request_.limit())
      cut(window, request_.limit(), meter);
    while (window.bytes > meter.max_sorted_bytes() && window.keys.size() > 1)
      cut(window, std::ssize(window.keys) * 3 / 4, meter);
  }

  void cut(Window& window, std::int64_t count, Meter& meter) const {
    if (std::ssize(window.keys) <= count) return;
    std::nth_element(window.keys.begin(), window.keys.begin() + count, window.keys.end(), order());
    window.beyond = window.keys[static_cast<std::size_t>(count)];
    for (; std::ssize(window.keys) > count; window.keys.pop_back()) {
      window.bytes -= cost_of(window.keys.back());
      meter.give_back(cost_of(window.keys.back()));
    }
  }

  /// Returns the size of the list, whose first window has been collected.
  Result<std::size_t> measure(const PieceWriter& out) {
    summary_.count = window_.count;
    summary_.has_more = request_.limit() > 0 && window_.passed > request_.limit();
    summary_.shown = summary_.has_more ? request_.limit() : window_.passed;
    if (!summary_.has_more) return window_.passed_bytes;
    std::size_t bytes = 0;
    std::int64_t missing = summary_.shown;
    const auto add_up = [&](const Window& window) {
      for (auto key = window.keys.begin(); key != window.keys.end() && missing > 0; --missing)
        bytes += size_of(key++->view());
    };
    add_up(window_);
    for (std::optional<KeyValue> first = next_; missing > 0 && first;) {
      forget();
      auto later = collect(out, first);
      if (!later) return later.error();
      add_up(*later);
      first = place_of(std::move(later->beyond));
    }
    return bytes;
  }

  Window window_;
  std::optional<KeyValue> next_;  // the first key after window_
};

}  // namespace

std::shared_ptr<KeyList> KeyList::make(RangeRequest request,
                                       KeySpace keys,
                                       int field,
                                       std::size_t enough_bytes) {
  if (is_sorted(request) && !request.range_end().empty())
    return std::make_shared<SortedKeys>(std::move(request), std::move(keys), field);
  return std::make_shared<KeysInOrder>(std::move(request), std::move(keys), field, enough_bytes);
}

bool KeyList::add(PieceWriter& out, const KeyValueView& version) const {
  const KeyValueView shown = as_requested(request_, version);
  return out.add(encoded_size(shown), [&] { out.write_key_value(field_, shown); });
}

}  // namespace kvstore
