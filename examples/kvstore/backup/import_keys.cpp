// The file is in revision order, and the store is mostly in key order. Looking up each key's
// previous version in the growing store would take ever longer, so the import sorts twice on disk:
// first the records by key, which puts the versions of a key side by side, and then the changes and
// lease attachments that result from them.
#include "backup/import_keys.hpp"

#include <algorithm>
#include <utility>

#include "backup/import_progress.hpp"
#include "backup/record_sorter.hpp"
#include "mvcc/key_counts.hpp"
#include "mvcc/lease_records.hpp"
#include "mvcc/records.hpp"
#include "proto/kv.pb.h"

namespace kvstore::backup {

using mvcc::Change;
using mvcc::kNumberBytes;
using mvcc::StoredVersion;
using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

constexpr std::size_t kEtcdRevisionBytes = 2 * kNumberBytes + 1;
// Larger records are read from the file a second time, which saves scratch space.
constexpr std::size_t kLargestSortedRecord = 2048;
// The first byte of a sorted value says what follows.
constexpr char kSortedDeletion = 'd';  // nothing
constexpr char kSortedVersion = 'v';   // a StoredVersion
constexpr char kSortedLocation = 'f';  // the offset and the size of the record in the file

/// A put or a deletion, as the first sorter holds it. Its key is a history_key() and the inverted
/// number of the change, so each key's newest write comes first.
struct SortedWrite {
  std::string_view sort_key;
  std::string_view content;

  [[nodiscard]] std::string_view history_key() const {
    return sort_key.substr(0, sort_key.size() - kNumberBytes);
  }
  [[nodiscard]] std::string_view escaped_key() const {
    return sort_key.substr(0, sort_key.size() - 2 * kNumberBytes);
  }
  [[nodiscard]] std::int64_t main() const {
    return static_cast<std::int64_t>(
        ~*mvcc::decode_number(history_key().substr(escaped_key().size())));
  }
  [[nodiscard]] std::uint32_t sub() const {
    return static_cast<std::uint32_t>(~*mvcc::decode_number(sort_key.substr(history_key().size())));
  }
  [[nodiscard]] bool is_put() const { return content[0] != kSortedDeletion; }
};

Error damaged_revision(std::int64_t main) {
  return {Errc::corrupt_data, "a record of revision " + std::to_string(main) + " is damaged"};
}

class KeyImporter {
 public:
  KeyImporter(const bolt::Reader& file,
              const KeyImportOptions& options,
              ImportTarget& target,
              raftkit::LogSink& log)
      : file_(file),
        options_(options),
        target_(target),
        progress_(log),
        writes_(sorter_options("writes")),
        derived_(sorter_options("derived")) {}

  Result<ImportedKeys> run() {
    progress_.begin("reading the keys", "bytes", file_.meta().page_count * file_.meta().page_size);
    const auto read = file_.for_each("key", [this](const auto& each) { return collect(each); });
    if (!read) return read.error();
    if (auto settled = settle_revisions(); !settled) return settled.error();
    if (auto added = add_present_versions(); !added) return added.error();
    if (auto added = add_history(); !added) return added.error();
    if (auto added = add_derived(); !added) return added.error();
    return result_;
  }

 private:
  /// Receives each write, and the revision of the next write to its key, or 0.
  using WriteVisitor = std::function<Result<void>(const SortedWrite&, std::int64_t)>;

  SorterOptions sorter_options(const std::string& name) {
    return {.directory = target_.store().scratch_directory() + "/" + name,
            .disk = &target_.store().disk(),
            .reserved_bytes = 0,  // No Raft log is being written yet.
            .on_merged = [this] {
              progress_.advance(1);
              return Result<void>();
            }};
  }

  Result<void> collect(const bolt::Record& record) {
    progress_.advance(record.key.size() + record.value.size());
    const bool is_deletion = record.key.size() > kEtcdRevisionBytes && record.key.back() == 't';
    const auto main = parse_etcd_revision(
        record.key.substr(0, record.key.size() - static_cast<std::size_t>(is_deletion)));
    if (!main || *main == 0 || record.is_bucket)
      return Error(Errc::corrupt_data, "a key in the bucket 'key' is not a revision");
    // Changes are numbered anew, because the store gives gaps a meaning: mvcc/deletions.hpp.
    if (std::exchange(last_main_, *main) != *main) next_sub_ = 0;
    if (!parse(record.value)) return damaged_revision(*main);
    if (parsed_.key().empty()) {
      // etcdutl records a revision bump in this way.
      return parsed_.mod_revision() == 0 ? Result<void>() : damaged_revision(*main);
    }
    if (is_deletion) {
      content_.assign(1, kSortedDeletion);
    } else if (parsed_.mod_revision() != *main || parsed_.version() < 1 ||
               parsed_.create_revision() < 1 || parsed_.create_revision() > *main) {
      return damaged_revision(*main);
    } else if (record.value.size() > kLargestSortedRecord) {
      content_.assign(1, kSortedLocation).append(mvcc::encode_number(record.value_offset));
      content_.append(mvcc::encode_number(record.value.size()));
    } else {
      encode(parsed_version(), encoded_);
      content_.assign(1, kSortedVersion).append(encoded_);
    }
    return writes_.add(mvcc::history_key(parsed_.key(), *main) + mvcc::encode_number(~next_sub_++),
                       content_);
  }

  Result<void> settle_revisions() {
    result_.revision = std::max({std::int64_t{1}, last_main_, options_.compacted});
    result_.compacted = options_.compacted;
    if (options_.bump <= 0) return {};
    if (const std::int64_t most = kMaxImportedRevision - result_.revision; options_.bump > most) {
      return Error(Errc::invalid_argument,
                   "its revision " + std::to_string(result_.revision) + " cannot be raised by " +
                       std::to_string(options_.bump) + "; use a bump of at most " +
                       std::to_string(most));
    }
    result_.revision += options_.bump;
    result_.compacted = result_.revision;
    return {};
  }

  Result<void> for_each_write(std::string_view phase, const WriteVisitor& visit) {
    progress_.begin(phase, "records", writes_.count());
    std::string last_key;
    std::int64_t newer = 0;
    return writes_.for_each([&](std::string_view sort_key, std::string_view content) {
      progress_.advance(1);
      const SortedWrite write = {sort_key, content};
      if (write.escaped_key() != last_key) {
        last_key = write.escaped_key();
        newer = 0;
      }
      return visit(write, std::exchange(newer, write.main()));
    });
  }

  /// Also collects the changes, each of which is complete once the write before it is known.
  Result<void> add_present_versions() {
    progress_.begin("sorting the keys", "records", writes_.count());
    if (auto sorted = writes_.finish(); !sorted) return sorted;
    auto added = for_each_write(
        "writing the keys", [this](const SortedWrite& write, std::int64_t newer) -> Result<void> {
          const bool is_superseded = newer != 0 && write.is_put();
          has_history_ = has_history_ || (is_superseded && newer > result_.compacted);
          if (auto ended = end_change(is_superseded ? write.main() : 0); !ended) return ended;
          if (newer == 0) key_ = mvcc::key_of_version(write.history_key()).value_or("");
          if (write.main() >= result_.compacted) {
            change_ = {.main = write.main(),
                       .sub = write.sub(),
                       .kind = write.is_put() ? Change::Kind::put : Change::Kind::erase};
          }
          return newer == 0 && write.is_put() ? add_present(write) : Result<void>();
        });
    return added ? end_change(0) : added;
  }

  Result<void> end_change(std::int64_t previous) {
    const auto change = std::exchange(change_, std::nullopt);
    if (!change) return {};
    // What the compacted revision itself superseded is gone.
    encode(Change{change->kind, change->main > result_.compacted ? previous : 0, key_}, encoded_);
    return derived_.add(mvcc::change_key(change->main, change->sub), encoded_);
  }

  Result<void> add_present(const SortedWrite& write) {
    auto version = load(write);
    if (!version) return version.error();
    ++result_.keys;
    std::int64_t& lease = version->info.lease;
    if (lease != 0 && !options_.has_lease(lease)) {
      lease = 0;
      ++result_.detached;
    }
    encode(*version, encoded_);
    if (auto added = target_.add(mvcc::current_key(key_), encoded_); !added || lease == 0)
      return added;
    const mvcc::Attached attached = {.lease = lease,
                                     .key = key_,
                                     .mod_revision = version->info.mod_revision,
                                     .bytes = mvcc::Tally::of(version->of(key_)).bytes};
    return derived_.add(mvcc::attached_key(lease, key_), encode(attached));
  }

  Result<void> add_history() {
    if (!has_history_) return {};
    std::string last_added;
    return for_each_write("writing the history",
                          [&](const SortedWrite& write, std::int64_t newer) -> Result<void> {
                            if (newer == 0 || newer <= result_.compacted || !write.is_put())
                              return {};
                            // Of several puts of a key in one revision, only the last one was ever
                            // visible.
                            if (write.history_key() == last_added) return {};
                            last_added = write.history_key();
                            auto version = load(write);
                            if (!version) return version.error();
                            version->superseded_by = newer;
                            encode(*version, encoded_);
                            return target_.add(write.history_key(), encoded_);
                          });
  }

  Result<void> add_derived() {
    progress_.begin("sorting the changes", "records", derived_.count());
    if (auto sorted = derived_.finish(); !sorted) return sorted;
    progress_.begin("writing the changes", "records", derived_.count());
    return derived_.for_each([this](std::string_view key, std::string_view value) {
      progress_.advance(1);
      return target_.add(key, value);
    });
  }

  /// The value is valid until the next write is visited.
  Result<StoredVersion> load(const SortedWrite& write) {
    const std::string_view rest = write.content.substr(1);
    if (write.content[0] == kSortedVersion) return *mvcc::decode_version(rest);
    const auto read = file_.read(*mvcc::decode_number(rest.substr(0, kNumberBytes)),
                                 *mvcc::decode_number(rest.substr(kNumberBytes)),
                                 content_);
    if (!read) return read.error();
    if (!parse(content_) || parsed_.mod_revision() != write.main())
      return Error(Errc::corrupt_data, "another program changed it during the import");
    return parsed_version();
  }

  bool parse(std::string_view record) {
    return parsed_.ParseFromArray(record.data(), static_cast<int>(record.size()));
  }
  [[nodiscard]] StoredVersion parsed_version() const {
    return {.info = {.create_revision = parsed_.create_revision(),
                     .mod_revision = parsed_.mod_revision(),
                     .version = parsed_.version(),
                     .lease = parsed_.lease()},
            .value = parsed_.value()};
  }

  struct OpenChange {
    std::int64_t main = 0;
    std::uint32_t sub = 0;
    Change::Kind kind = Change::Kind::put;
  };

  const bolt::Reader& file_;
  const KeyImportOptions& options_;
  ImportTarget& target_;
  ImportProgress progress_;
  RecordSorter writes_;
  RecordSorter derived_;  // Records of the store's tables of changes and of attached keys.
  ImportedKeys result_;

  std::int64_t last_main_ = 0;  // These two follow the file.
  std::uint64_t next_sub_ = 0;
  std::string key_;  // These three follow the sorted writes.
  std::optional<OpenChange> change_;
  bool has_history_ = false;

  mvccpb::KeyValue parsed_;  // These three are buffers.
  std::string content_;
  std::string encoded_;
};

}  // namespace

std::optional<std::int64_t> parse_etcd_revision(std::string_view bytes) {
  if (bytes.size() != kEtcdRevisionBytes || bytes[kNumberBytes] != '_') return std::nullopt;
  const std::uint64_t main = *mvcc::decode_number(bytes.substr(0, kNumberBytes));
  if (main > static_cast<std::uint64_t>(kMaxImportedRevision)) return std::nullopt;
  return static_cast<std::int64_t>(main);
}

Result<ImportedKeys> import_keys(const bolt::Reader& file,
                                 const KeyImportOptions& options,
                                 ImportTarget& target,
                                 raftkit::LogSink& log) {
  return KeyImporter(file, options, target, log).run();
}

}  // namespace kvstore::backup
