#include "backup/import.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>
#include <utility>
#include <vector>

#include "auth/records.hpp"
#include "backup/bolt/reader.hpp"
#include "backup/export_buckets.hpp"
#include "backup/import_auth.hpp"
#include "backup/import_keys.hpp"
#include "backup/import_progress.hpp"
#include "backup/import_target.hpp"
#include "backup/sha256.hpp"
#include "lease/request.hpp"
#include "mvcc/lease_records.hpp"
#include "state_machine/features.hpp"

namespace kvstore::backup {

using raftkit::Errc;
using raftkit::Error;
using raftkit::LogLevel;
using raftkit::Result;
using raftkit::storage::ReadableFile;

namespace {

/// The major and the minor version of the newest etcd whose files are known.
constexpr std::pair<unsigned, unsigned> kNewestStorageVersion = {3, 7};

/// What the bucket `meta` says.
struct EtcdMeta {
  std::uint64_t consistent_index = 0;
  std::int64_t compacted = -1;
  bool has_compressed_values = false;
};

struct EtcdFile {
  bolt::Reader reader;
  EtcdMeta meta;
};

Error naming_file(const std::string& path, const Error& error) {
  return {error.code(), "cannot import " + path + ": " + error.message()};
}

Result<void> check_not_compressed(const ReadableFile& file) {
  constexpr auto formats =
      std::to_array<std::pair<std::string_view, std::string_view>>({{"gzip", "\037\213"},
                                                                    {"zstd", "(\265/\375"},
                                                                    {"xz", "\3757zXZ"},
                                                                    {"bzip2", "BZh"},
                                                                    {"lz4", "\004\"M\030"},
                                                                    {"zip", "PK\003\004"}});
  constexpr std::size_t tar_magic_offset = 257;
  std::string head(512, '\0');
  if (const auto read = file.read_at(0, std::as_writable_bytes(std::span(head))); !read)
    return read.error();
  if (head.substr(tar_magic_offset).starts_with("ustar"))
    return Error(Errc::invalid_argument, "it is a tar archive; extract the snapshot file first");
  for (const auto& [name, magic] : formats) {
    if (!head.starts_with(magic)) continue;
    return Error(
        Errc::invalid_argument,
        "it is compressed with " + std::string(name) + "; decompress it into a file first");
  }
  return {};
}

Result<void> verify_trailing_hash(const ReadableFile& file, raftkit::LogSink& log) {
  constexpr std::size_t hash_bytes = 32;
  constexpr std::size_t sector_bytes = 512;
  if (file.size() % sector_bytes != hash_bytes) {
    return Error(Errc::corrupt_data,
                 "it does not end with a SHA-256 hash, so it is truncated or is not a snapshot; "
                 "to restore a copy of member/snap/db, use --skip-hash-check");
  }
  const std::uint64_t end = file.size() - hash_bytes;
  ImportProgress progress(log);
  progress.begin("verifying the hash", "bytes", end);
  Sha256 hash;
  std::string piece;
  const auto read_piece = [&](std::uint64_t offset, std::size_t size) {
    piece.assign(size, '\0');  // A short read leaves zeros, which the comparison finds.
    return file.read_at(offset, std::as_writable_bytes(std::span(piece)));
  };
  for (std::uint64_t offset = 0; offset < end; offset += piece.size()) {
    const auto read = read_piece(offset, std::min(end - offset, std::uint64_t{256} << 10));
    if (!read) return read.error();
    hash.add(piece);
    progress.advance(piece.size());
  }
  if (const auto read = read_piece(end, hash_bytes); !read) return read.error();
  const auto computed = hash.finish();
  if (!computed) return computed.error();
  if (*computed == piece) return {};
  return Error(Errc::corrupt_data,
               "its SHA-256 hash does not match its content, so it is damaged; use another "
               "backup, or --skip-hash-check to restore it all the same");
}

Result<void> check_storage_version(std::string_view text) {
  std::pair<unsigned, unsigned> version;
  const char* const end = text.data() + text.size();
  const auto [dot, failure] = std::from_chars(text.data(), end, version.first);
  if (failure != std::errc() || dot == end || *dot != '.' ||
      std::from_chars(dot + 1, end, version.second).ec != std::errc())
    return Error(Errc::corrupt_data, "the record storageVersion is damaged");
  if (version <= kNewestStorageVersion) return {};
  const auto shown = [](const auto& each) {
    return std::to_string(each.first) + "." + std::to_string(each.second);
  };
  return Error(Errc::not_supported,
               "its storage version is " + shown(version) + ", but this kvstore reads only up to " +
                   shown(kNewestStorageVersion) + "; downgrade etcd and save another snapshot");
}

Result<void> read_meta_record(const bolt::Record& record, EtcdMeta& meta) {
  const auto damaged = [&] {
    return Error(Errc::corrupt_data, "the record " + std::string(record.key) + " is damaged");
  };
  if (record.key == "storageVersion") return check_storage_version(record.value);
  if (record.key == kCompressedValuesKey) meta.has_compressed_values = true;
  if (record.key == "consistent_index") {
    const auto index = mvcc::decode_number(record.value);
    if (!index) return damaged();
    meta.consistent_index = *index;
  } else if (record.key == "scheduledCompactRev" || record.key == "finishedCompactRev") {
    // etcd refuses reads below a compaction as soon as it is scheduled.
    const auto revision = parse_etcd_revision(record.value);
    if (!revision) return damaged();
    meta.compacted = std::max(meta.compacted, *revision);
  }
  return {};
}

Result<EtcdFile> open_etcd_file(const ImportOptions& options) {
  auto file = options.disk->open_readable(options.path);
  if (!file) return file.error();
  if (auto plain = check_not_compressed(**file); !plain) return plain.error();
  if (options.hash_check == ImportOptions::HashCheck::required) {
    if (auto verified = verify_trailing_hash(**file, *options.log); !verified)
      return verified.error();
  }
  auto reader = bolt::Reader::open(*std::move(file));
  if (!reader) return reader.error();
  int required_buckets = 0;
  auto read = reader->for_each_bucket([&](const bolt::Record& bucket) {
    if (bucket.key == "key" || bucket.key == "meta") ++required_buckets;
    return Result<void>();
  });
  if (!read) return read.error();
  if (required_buckets < 2) {
    return Error(
        Errc::corrupt_data,
        "it is a bbolt database of another program: it lacks etcd's bucket 'key' or 'meta'");
  }
  EtcdMeta meta;
  read = reader->for_each("meta", [&](const auto& each) { return read_meta_record(each, meta); });
  if (!read) return read.error();
  return EtcdFile{*std::move(reader), meta};
}

/// Visits the leases in the order of their IDs as unsigned numbers.
Result<void> for_each_etcd_lease(const bolt::Reader& file,
                                 const std::function<Result<void>(const mvcc::Lease&)>& visit) {
  EtcdLease found;
  return file.for_each("lease", [&](const bolt::Record& record) -> Result<void> {
    if (!found.ParseFromArray(record.value.data(), static_cast<int>(record.value.size())) ||
        found.id() == 0 ||
        mvcc::decode_number(record.key) != static_cast<std::uint64_t>(found.id()))
      return Error(Errc::corrupt_data, "the record of a lease is damaged");
    const std::int64_t ttl = std::clamp<std::int64_t>(found.ttl(), 1, lease::kMaxTtl);
    return visit({.id = found.id(),
                  .ttl = ttl,
                  .remaining = std::clamp<std::int64_t>(found.remainingttl(), 0, ttl)});
  });
}

/// Fills the new store, one table after the other.
class StoreImporter {
 public:
  StoreImporter(const EtcdFile& file, const ImportOptions& options, mvcc::Store::Replacement& store)
      : file_(file), options_(options), target_(store) {}

  Result<ImportSummary> run() {
    // The small buckets are read first, so that damage in them is found before the long work.
    const auto policy = read_etcd_policy(file_.reader);
    if (!policy) return policy.error();
    if (auto read = read_lease_ids(); !read) return read.error();
    if (auto dropped = drop_alarms(); !dropped) return dropped.error();
    if (auto added = add_keys(); !added) return added.error();
    if (auto added = add_leases(); !added) return added.error();
    if (auto added = add_policy(*policy); !added) return added.error();
    if (auto added = add_level(); !added) return added.error();
    auto digest = target_.digest();
    if (!digest) return digest.error();
    summary_.digest = *std::move(digest);
    return summary_;
  }

 private:
  Result<void> read_lease_ids() {
    return for_each_etcd_lease(file_.reader, [this](const mvcc::Lease& each) {
      lease_ids_.push_back(static_cast<std::uint64_t>(each.id));
      return Result<void>();
    });
  }

  /// Alarms name the members of the old cluster, and describe the state of their disks.
  [[nodiscard]] Result<void> drop_alarms() const {
    std::int64_t alarms = 0;
    auto read = file_.reader.for_each("alarm", [&](const bolt::Record&) {
      ++alarms;
      return Result<void>();
    });
    if (read && alarms > 0) {
      options_.log->log(LogLevel::warn,
                        "import_dropped_alarms",
                        "the old cluster had active alarms, which are not imported",
                        {{"file", options_.path}, {"alarms", std::to_string(alarms)}});
    }
    return read;
  }

  Result<void> add_keys() {
    if (file_.meta.has_compressed_values) {
      // In value files they could exceed the quota, which only the server knows. At level 0 they
      // stay in LevelDB.
      if (auto added = target_.store().add(mvcc::kLevelKey, mvcc::encode(mvcc::FeatureLevel{}));
          !added)
        return added;
    }
    const auto has_lease = [this](std::int64_t id) {
      return std::binary_search(
          lease_ids_.begin(), lease_ids_.end(), static_cast<std::uint64_t>(id));
    };
    const auto keys = import_keys(
        file_.reader,
        {.compacted = file_.meta.compacted, .bump = options_.bump_revision, .has_lease = has_lease},
        target_,
        *options_.log);
    if (!keys) return keys.error();
    summary_.revision = keys->revision;
    summary_.keys = keys->keys;
    if (keys->detached > 0) {
      options_.log->log(LogLevel::warn,
                        "import_detached_keys",
                        "the file lacks the leases of some keys; these keys will not expire",
                        {{"file", options_.path}, {"keys", std::to_string(keys->detached)}});
    }
    auto added = target_.add(mvcc::kCompactedKey,
                             mvcc::encode_number(static_cast<std::uint64_t>(keys->compacted)));
    // It is outside the digest, which must equal that of a founder with version 0.3.0.
    if (added && keys->compacted > 0)
      added = target_.store().add(mvcc::kImportedKey,
                                  mvcc::encode_number(static_cast<std::uint64_t>(keys->compacted)));
    if (!added) return added;
    return target_.add(mvcc::kRevisionKey,
                       mvcc::encode_number(static_cast<std::uint64_t>(keys->revision)));
  }

  Result<void> add_leases() {
    if (lease_ids_.empty()) return {};
    summary_.leases = std::ssize(lease_ids_);
    std::uint64_t sum = 0;
    auto added = for_each_etcd_lease(file_.reader, [&](const mvcc::Lease& each) {
      sum += mvcc::lease_hash(each);
      return target_.add(mvcc::lease_key(each.id), mvcc::encode(each));
    });
    if (!added) return added;
    const std::string encoded_sum = mvcc::encode_number(sum);
    added = target_.add(mvcc::kLeasesKey, mvcc::encode_number(lease_ids_.size()) + encoded_sum);
    // The file does not say when a lease was granted, so they all count from the first revision on.
    return added ? target_.add(mvcc::lease_sum_key(1), encoded_sum) : added;
  }

  Result<void> add_policy(const auth::Policy& policy) {
    summary_.users = std::ssize(policy.users);
    Result<void> added;
    auth::for_each_changed_record(
        *auth::initial_policy(), policy, [&](const std::string& key, const auto& value) {
          if (added && value) added = target_.add(key, *value);
        });
    return added;
  }

  [[nodiscard]] Result<void> add_level() const {
    mvcc::View::Position position;
    position.feature_level.level = number_of(kNewestLevel);
    auto added = target_.store().add(mvcc::kLevelKey, mvcc::encode(position.feature_level));
    if (!added) return added;
    return target_.store().add(mvcc::kFormatKey,
                               mvcc::encode_number(position.format_without_deletions()));
  }

  const EtcdFile& file_;
  const ImportOptions& options_;
  ImportTarget target_;
  std::vector<std::uint64_t> lease_ids_;  // sorted
  ImportSummary summary_;
};

}  // namespace

Result<ImportSummary> import_etcd_file(KvStateMachine& machine,
                                       std::uint64_t applied,
                                       const ImportOptions& options) {
  const auto file = open_etcd_file(options);
  if (!file) return naming_file(options.path, file.error());
  ImportSummary summary;
  const auto imported =
      machine.import_records(applied, [&](mvcc::Store::Replacement& store) -> Result<void> {
        auto filled = StoreImporter(*file, options, store).run();
        if (!filled) return filled.error();
        summary = *std::move(filled);
        return {};
      });
  if (!imported) return naming_file(options.path, imported.error());
  return summary;
}

Result<std::uint64_t> read_consistent_index(raftkit::storage::Disk& disk, const std::string& path) {
  const auto file = open_etcd_file(
      {.path = path, .hash_check = ImportOptions::HashCheck::skipped, .disk = &disk});
  if (!file) return naming_file(path, file.error());
  return file->meta.consistent_index;
}

}  // namespace kvstore::backup
