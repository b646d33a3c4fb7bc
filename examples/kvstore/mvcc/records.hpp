// How the store's tables look in LevelDB. docs/decisions/0003-mvcc-schema.md says why.
//
//   c KEY                    -> the key's present version
//   h KEY-ESCAPED ~MAIN      -> a version that was superseded, newest first
//   r MAIN SUB               -> what changed in revision MAIN, in order
//   j MAIN                   -> the block of a history file that ends with revision MAIN. Its puts
//                               take the place of records in h and r: mvcc/history/block.hpp
//   n KEY                    -> how many keys there are from this one to the next record's
//   l, a, p                  -> leases: mvcc/lease_records.hpp
//   q ~MAIN                  -> the bytes of ended versions: mvcc/history/quota_sums.hpp
//   u                        -> users and roles: auth/records.hpp
//   m NAME                   -> applied index, revision, compacted revision, format, deletions that
//                               are not carried out yet, how many leases there are, alarms,
//                               feature level, the totals of the history files, the quota's sums
//
// The record of a version holds its value, or a reference to it in a value file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "mvcc/types.hpp"

namespace kvstore::mvcc {

inline constexpr std::string_view kAlarmsKey = "malarms";
inline constexpr std::string_view kAppliedKey = "mapplied";
inline constexpr std::string_view kKeyCountsKey = "mcensus";
inline constexpr std::string_view kCompactedKey = "mcompacted";
inline constexpr std::string_view kDeletionsKey = "mdeletions";
inline constexpr std::string_view kFormatKey = "mformat";
inline constexpr std::string_view kHistoryTotalsKey = "mhistory";
/// The compacted revision of an import, which need not have any changes.
inline constexpr std::string_view kImportedKey = "mimported";
inline constexpr std::string_view kLeasesKey = "mleases";
inline constexpr std::string_view kLevelKey = "mlevel";
inline constexpr std::string_view kRevisionKey = "mrevision";
inline constexpr std::string_view kQuotaKey = "mquota";
inline constexpr std::uint64_t kFormat = 1;
/// For as long as there are Deletions: versions that do not know them would show what is deleted.
inline constexpr std::uint64_t kFormatWithDeletions = 2;
/// From the first lease on, until there is none and all Deletions are carried out: versions that do
/// not know leases would leave their keys, and what is noted of them, behind.
inline constexpr std::uint64_t kFormatWithLeases = 3;
/// For as long as there are alarms: versions that do not know them would put what the others
/// refuse.
inline constexpr std::uint64_t kFormatWithAlarms = 4;
/// While the feature level is kFirstGuardedLevel or higher. Programs that record no level refuse
/// this format; later ones look at the level itself.
inline constexpr std::uint64_t kFormatWithLevel = 5;
inline constexpr std::uint32_t kFirstGuardedLevel = 4;
/// From the first value in a value file on, until the last file is gone. Snapshots contain the
/// values themselves, and never have this format.
inline constexpr std::uint64_t kFormatWithValueFiles = 6;
/// For as long as the index has a block of a history file. Snapshots never have this format either.
inline constexpr std::uint64_t kFormatWithHistoryFiles = 7;

inline constexpr char kCurrentTable = 'c';
inline constexpr char kHistoryTable = 'h';
inline constexpr char kBlockTable = 'j';
inline constexpr char kChangeTable = 'r';
inline constexpr char kTallyTable = 'n';
inline constexpr char kQuotaTable = 'q';

/// A version, and which revision put an end to it (0: it is the present one).
struct StoredVersion {
  VersionInfo info;
  std::int64_t superseded_by = 0;
  std::string_view value;  ///< Empty if `ref` is set.
  ValueRef ref = {};

  [[nodiscard]] KeyValueView of(std::string_view key) const { return {key, info, value, ref}; }
};

struct RecordedPut;

/// One change of one revision. `previous` is the mod_revision of the version that it superseded, 0
/// if there was none: compaction finds with it what nobody can read any more.
struct Change {
  enum class Kind : std::uint8_t { put = 0, erase = 1 };  // on disk: never reuse a value

  Kind kind = Kind::put;
  std::int64_t previous = 0;
  std::string_view key;
  const RecordedPut* recorded = nullptr;  ///< if a history file has the change, with its versions
};

[[nodiscard]] std::string current_key(std::string_view key);
/// The key in a current_key().
[[nodiscard]] std::string_view key_of_current(std::string_view stored);

/// Sorts before the versions of `key` that are as old as `main` or older, and after newer ones.
[[nodiscard]] std::string history_key(std::string_view key, std::int64_t main);
/// Sorts before all versions of `key`, and after those of keys before it.
[[nodiscard]] std::string history_begin(std::string_view key);
/// Sorts after all versions of the key in `stored` and before those of the next.
[[nodiscard]] std::string history_after(std::string_view stored);
/// The key and mod_revision in a history_key(); empty if it is none.
struct HistoryPlace {
  std::string key;
  std::int64_t main = 0;
};
[[nodiscard]] std::optional<HistoryPlace> parse_history_key(std::string_view stored);

/// Whether `stored` is a key in the table of present versions or in the history.
[[nodiscard]] inline bool is_version_key(std::string_view stored) {
  return stored.starts_with(kCurrentTable) || stored.starts_with(kHistoryTable);
}
/// The user's key in such a key; empty if it is damaged.
[[nodiscard]] std::optional<std::string> key_of_version(std::string_view stored);

[[nodiscard]] std::string change_key(std::int64_t main, std::uint32_t sub);
[[nodiscard]] std::optional<std::int64_t> main_of_change(std::string_view stored);

void append_ref(std::string& out, const ValueRef& ref);
[[nodiscard]] std::optional<ValueRef> decode_ref(std::string_view bytes);
/// Stores `ref` if it is set, and otherwise `value`.
void encode(const StoredVersion& version, std::string& out);
[[nodiscard]] std::optional<StoredVersion> decode_version(std::string_view bytes);
void encode(const Change& change, std::string& out);
[[nodiscard]] std::optional<Change> decode_change(std::string_view bytes);
inline constexpr std::size_t kNumberBytes = 8;
[[nodiscard]] std::string encode_number(std::uint64_t number);
[[nodiscard]] std::optional<std::uint64_t> decode_number(std::string_view bytes);

}  // namespace kvstore::mvcc
