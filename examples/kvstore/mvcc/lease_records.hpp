// The layout of the lease records in LevelDB.
//
//   l ID                     -> the lease
//   a ID KEY                 -> the current version of KEY is attached to the lease
//   p ~MAIN                  -> the sum of all leases' hashes from revision MAIN on, newest first
//
// IDs are encoded like other numbers. A deleted version stays attached to its lease until it is
// moved to the history.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "mvcc/types.hpp"

namespace kvstore::mvcc {

inline constexpr char kAttachedTable = 'a';
inline constexpr char kLeaseTable = 'l';
inline constexpr char kLeaseSumTable = 'p';

[[nodiscard]] std::string lease_key(std::int64_t id);
[[nodiscard]] std::string encode(const Lease& lease);
[[nodiscard]] std::optional<Lease> decode_lease(std::string_view stored, std::string_view bytes);

/// The record that attaches a version of a key to a lease. It includes the size of the key and
/// value, so that a lease's keys can be listed and counted without reading their values.
struct Attached {
  std::int64_t lease = 0;
  std::string_view key;
  std::int64_t mod_revision = 0;
  std::int64_t bytes = 0;

  /// Returns the version without its value.
  [[nodiscard]] KeyValueView version() const {
    return {key, {.mod_revision = mod_revision, .lease = lease}, {}};
  }
};
[[nodiscard]] std::string attached_key(std::int64_t lease, std::string_view key);
[[nodiscard]] std::string encode(const Attached& attached);
[[nodiscard]] std::optional<Attached> decode_attached(std::string_view stored,
                                                      std::string_view bytes);

/// Returns a key that sorts before the sum records of `main` and earlier revisions, and after newer
/// ones.
[[nodiscard]] std::string lease_sum_key(std::int64_t main);
/// Members of different versions compare sums of this hash, so it must never change. It excludes
/// the checkpoint, so that a version that skips checkpoints in the log computes the same sums.
[[nodiscard]] std::uint64_t lease_hash(const Lease& lease);

}  // namespace kvstore::mvcc
