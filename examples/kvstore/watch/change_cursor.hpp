// A cursor over the changes of a view, one revision at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/result.hpp"

#include "mvcc/history/stored_changes.hpp"
#include "mvcc/records.hpp"
#include "mvcc/view.hpp"

namespace kvstore::watch {

/// Visits the changes of a revision in the order of its operations, and the changes of one deletion
/// in key order. The result is the same before, while and after a large deletion is carried out.
/// Owner: one thread at a time.
class ChangeCursor {
  struct LargeDeletion;

 public:
  using Visit = std::function<raftkit::Result<void>(const mvcc::Change&)>;

  /// What is known of the large deletions of a revision, by the numbers of their first changes. It
  /// is valid only for the same view, and for wanted keys that its cursor wanted too.
  using Surveys = std::map<std::uint32_t, std::shared_ptr<const LargeDeletion>>;
  /// Identifies a change of a revision. If the revision has surveys, it is valid only with them.
  struct Place {
    std::uint32_t number = 0;
    std::shared_ptr<const LargeDeletion> deletion = nullptr;
    std::string key = {};  ///< within `deletion`
  };

  /// Starts at revision `begin`. For a large deletion, the cursor visits only the keys in `wanted`.
  /// These ranges may overlap and must not be single keys. `view` and the keys must outlive the
  /// cursor.
  ChangeCursor(const mvcc::View& view,
               std::int64_t begin,
               std::vector<mvcc::KeyRange> wanted,
               mvcc::Pace pace = {});

  /// Limits the memory for the keys that were written again while their deletion was carried out.
  void limit_memory(std::size_t bytes) { max_bytes_ = bytes; }

  /// Returns the next revision that has changes, or nothing at the end. Errors: io_error,
  /// corrupt_data.
  [[nodiscard]] raftkit::Result<std::optional<std::int64_t>> revision() const;
  /// Visits the changes of `revision`, which revision() has returned, and moves past them.
  /// Errors: io_error, corrupt_data, overloaded (see limit_memory()), and those of `visit`.
  [[nodiscard]] raftkit::Result<void> read(std::int64_t revision, const Visit& visit);
  /// Does the same from the change at `from` on. It may also visit the early keys that `surveys`
  /// have beyond the wanted ones.
  [[nodiscard]] raftkit::Result<void> read_from(std::int64_t revision,
                                                const Place& from,
                                                Surveys surveys,
                                                const Visit& visit);
  /// Those of the revision that was read last.
  [[nodiscard]] const Surveys& surveys() const { return surveys_; }

  // These two are for `visit`.

  [[nodiscard]] Place place_of(const mvcc::Change& visited) const {
    return {number_, current_, std::string(current_ == nullptr ? "" : visited.key)};
  }
  /// Ends the read. The cursor is of no further use.
  void stop() { is_stopped_ = true; }

 private:
  /// The stored changes of a large deletion are in key order, except where a put has moved its key
  /// ahead of the others. Only these *early* keys have to be kept in memory.
  struct LargeDeletion {
    std::uint32_t end = 0;  ///< the number after its last stored change
    /// Each with the revision of the version that was deleted.
    std::map<std::string, std::int64_t, std::less<>> early;
    std::size_t early_bytes = 0;
    const mvcc::Deletion* pending = nullptr;  ///< has the keys that are not moved yet
  };

  class NumberStack;

  [[nodiscard]] raftkit::Result<void> read_rest(const Visit& visit);
  /// The number of the stored change at the cursor, if it belongs to revision_.
  [[nodiscard]] std::optional<std::uint32_t> stored_number() const;
  /// The pending deletion of revision_ whose next change has `number` or a lower one.
  [[nodiscard]] const mvcc::Deletion* pending_up_to(std::optional<std::uint32_t> number) const;
  /// Moves the changes of `first_key` and of later keys from `in_order` to the early keys.
  [[nodiscard]] raftkit::Result<void> set_aside(std::string_view first_key,
                                                NumberStack& in_order,
                                                LargeDeletion& deletion) const;
  /// Goes through the large deletion that begins at number_, and then back to its beginning.
  [[nodiscard]] raftkit::Result<std::shared_ptr<const LargeDeletion>> survey();
  [[nodiscard]] raftkit::Result<void> read_large_deletion(std::string_view first_key,
                                                          const Visit& visit);
  using VisitKey = std::function<bool(std::string_view key, std::int64_t previous)>;
  [[nodiscard]] raftkit::Result<void> read_unmoved(std::string_view first_key,
                                                   const VisitKey& visit) const;
  [[nodiscard]] raftkit::Result<void> read_unmoved(const mvcc::KeyRange& range,
                                                   const VisitKey& visit) const;
  [[nodiscard]] bool is_wanted(std::string_view key) const;

  const mvcc::View& view_;
  const std::vector<mvcc::KeyRange> wanted_;  // sorted and disjoint
  const mvcc::Pace pace_;
  std::size_t max_bytes_ = std::numeric_limits<std::size_t>::max();
  mvcc::StoredChanges stored_;
  mvcc::Deletions::const_iterator deletion_;  // the next pending deletion
  std::int64_t revision_ = 0;
  std::uint32_t number_ = 0;  // of the change at stored_, unless a gap comes first
  std::shared_ptr<const LargeDeletion> current_;
  Surveys surveys_;
  bool is_stopped_ = false;
};

}  // namespace kvstore::watch
