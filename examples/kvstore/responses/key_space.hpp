// The keys as one operation of a request sees them, readable from any view that has the request.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/result.hpp"

#include "mvcc/view.hpp"

namespace kvstore {

/// The keys at a revision, with the changes of the earlier operations of a transaction, which the
/// store has in the next revision. Owner: one thread at a time.
class KeySpace {
 public:
  explicit KeySpace(std::int64_t revision) : revision_(revision) {}

  void add_put(const std::string& key) { puts_.insert(key); }
  /// The two strings are those of a request.
  void add_deletion(const std::string& key, const std::string& range_end);
  /// Returns a copy without the changes outside of `range`.
  [[nodiscard]] KeySpace within(const mvcc::KeyRange& range) const;

  [[nodiscard]] std::int64_t revision() const { return revision_; }
  /// The size of the keys that it names.
  [[nodiscard]] std::size_t bytes() const;
  /// As View::scan(), and also for a single key.
  [[nodiscard]] raftkit::Result<void> scan(const mvcc::View& view,
                                           const mvcc::KeyRange& range,
                                           const mvcc::Visitor& visit,
                                           const mvcc::Pace& pace) const;

 private:
  [[nodiscard]] bool is_changed(std::string_view key) const;

  std::int64_t revision_;
  std::set<std::string, std::less<>> puts_;
  std::vector<std::pair<std::string, std::string>> deletions_;
};

}  // namespace kvstore
