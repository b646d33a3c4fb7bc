// The new store of an import, with a digest of its content.
#pragma once

#include <string>
#include <string_view>

#include "raftkit/result.hpp"

#include "backup/sha256.hpp"
#include "mvcc/records.hpp"
#include "mvcc/store.hpp"

namespace kvstore::backup {

/// Founders compare their digests, so the content and the order of the records must depend only on
/// the data in the file. Owner: one thread at a time.
class ImportTarget {
 public:
  /// `store` must outlive this object.
  explicit ImportTarget(mvcc::Store::Replacement& store) : store_(store) {}

  /// Adds a record to the store and to the digest. Errors: those of mvcc::Store::Replacement.
  [[nodiscard]] raftkit::Result<void> add(std::string_view key, std::string_view value) {
    digest_.add(mvcc::encode_number((std::uint64_t{key.size()} << 32) | value.size()));
    digest_.add(key);
    digest_.add(value);
    return store_.add(key, value);
  }
  /// Ends the digest. Errors: those of Sha256.
  [[nodiscard]] raftkit::Result<std::string> digest() { return digest_.finish(); }

  /// For records that depend on the version of kvstore rather than on the data.
  [[nodiscard]] mvcc::Store::Replacement& store() const { return store_; }

 private:
  mvcc::Store::Replacement& store_;
  Sha256 digest_;
};

}  // namespace kvstore::backup
