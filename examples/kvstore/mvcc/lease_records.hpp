// How leases look in LevelDB.
//
//   l ID                     -> the lease
//   a ID KEY                 -> that KEY's version in the table of present ones hangs on the lease
//   p ~MAIN                  -> the sum of all leases' hashes from revision MAIN on, newest first
//
// IDs are written as other numbers are. A version that was deleted hangs on its lease until it
// is moved to the history.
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

/// Which version of a key hangs on a lease, and how large key and value are: so that a lease's keys
/// can be listed and counted without reading them.
struct Attached {
  std::int64_t lease = 0;
  std::string_view key;
  std::int64_t mod_revision = 0;
  std::int64_t bytes = 0;

  /// Without its value.
  [[nodiscard]] KeyValueView version() const {
    return {key, {.mod_revision = mod_revision, .lease = lease}, {}};
  }
};
[[nodiscard]] std::string attached_key(std::int64_t lease, std::string_view key);
[[nodiscard]] std::string encode(const Attached& attached);
[[nodiscard]] std::optional<Attached> decode_attached(std::string_view stored,
                                                      std::string_view bytes);

/// Sorts before the records that hold for `main` and earlier revisions, and after newer ones.
[[nodiscard]] std::string lease_sum_key(std::int64_t main);
/// Members of different versions compare sums of it: it must never change. The checkpoint does not
/// count, so that a program which skips checkpoints in the log has the same sums.
[[nodiscard]] std::uint64_t lease_hash(const Lease& lease);

}  // namespace kvstore::mvcc
