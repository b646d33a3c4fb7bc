#include "migration/salvage.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "auth/records.hpp"
#include "backup/progress_timer.hpp"
#include "backup/record_sorter.hpp"
#include "migration/leveldb_remains.hpp"
#include "mvcc/lease_records.hpp"
#include "mvcc/records.hpp"
#include "proto/kvstore.pb.h"
#include "state_machine/features.hpp"
#include "state_machine/ranges.hpp"
#include "state_machine/result.hpp"

namespace kvstore::migration {

/// The records after `first` and up to `last` may be lost. An empty bound is none.
struct Gap {
  std::string file;
  std::string first;
  std::string last;
  bool has_keys_from_peer = false;

  [[nodiscard]] bool covers(char table) const {
    return (first.empty() || first[0] <= table) && (last.empty() || last[0] >= table);
  }
  [[nodiscard]] bool contains(std::string_view record) const {
    return first <= record && (last.empty() || record <= last);
  }
};

namespace {

using mvcc::quoted_key;
using raftkit::Result;
using raftkit::storage::Disk;

/// The file that names the database may be the damaged one. Then the oldest database is complete.
Result<std::string> find_database(Disk& disk, const std::string& directory) {
  auto names = disk.list(directory);
  if (!names) return names.error();
  std::erase_if(*names, [](const std::string& name) { return !name.starts_with("db-"); });
  if (names->empty())
    return raftkit::Error(raftkit::Errc::not_found, directory + " contains no store");
  const auto current = raftkit::storage::read_file(disk, directory + "/current", 64);
  const bool is_named = current && std::ranges::contains(*names, *current);
  return directory + "/" +
         (is_named ? *current : *std::ranges::min_element(*names, {}, &std::string::size));
}

/// Returns what a user misses because of `gap`. It may be nothing.
std::string describe_gap(const Gap& gap) {
  const auto& [file, first, last, has_keys_from_peer] = gap;
  std::string text;
  if (gap.covers(mvcc::kCurrentTable) && !has_keys_from_peer) {
    text += ", keys";
    if (first.starts_with(mvcc::kCurrentTable)) text += " after " + quoted_key(first.substr(1));
    if (last.starts_with(mvcc::kCurrentTable)) text += " up to " + quoted_key(last.substr(1));
  }
  if (gap.covers(mvcc::kLeaseTable)) text += ", leases";
  if (gap.covers(auth::kAuthTable)) text += ", users, roles, whether authentication is enabled";
  return text.empty() ? text : text.substr(2);
}

/// Returns whether `txn` compares the value of one of `keys`, and adds the keys that it may write
/// to `written`.
bool compares_any(const etcdserverpb::TxnRequest& txn,
                  const std::set<std::string>& keys,
                  std::string& written) {
  bool compares = std::any_of(txn.compare().begin(), txn.compare().end(), [&](const auto& compare) {
    const auto next = keys.lower_bound(compare.key());
    return compare.target() == etcdserverpb::Compare::VALUE && next != keys.end() &&
           (compare.range_end().empty()
                ? *next == compare.key()
                : range_of(compare.key(), compare.range_end()).contains(*next));
  });
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& each : *branch) {
      const auto& deleted = each.request_delete_range();
      if (each.has_request_put()) written += " " + quoted_key(each.request_put().key());
      if (each.has_request_delete_range()) written += " " + quoted_key(deleted.key());
      if (!deleted.range_end().empty()) written += " to " + quoted_key(deleted.range_end());
      if (each.has_request_txn())
        compares = compares_any(each.request_txn(), keys, written) || compares;
    }
  }
  return compares;
}

void apply_as_server(KvStateMachine& machine, Command command) {
  command.mutable_proposer()->set_is_server(true);
  const raftkit::EntryId id = {{}, raftkit::Index{machine.view()->position().applied + 1}};
  const raftkit::Command entry = {id, raftkit::Bytes::copy_of(command.SerializeAsString())};
  raftkit::Bytes result;
  machine.apply({&entry, 1}, id, {&result, 1});
}

}  // namespace

/// Sorts LevelDB's writes, and copies the newest one of each record.
class Salvage::Copier {
 public:
  Copier(Salvage& salvage, const PeerStores& peers, std::string scratch)
      : salvage_(salvage),
        peers_(peers),
        writes_({.directory = std::move(scratch), .disk = &salvage.disk_, .reserved_bytes = 0}) {}

  Result<void> read(const std::string& directory) {
    auto values = mvcc::ValueLog::open(salvage_.disk_, directory, {});
    if (!values) return values.error();
    values_ = (*values)->files();
    const auto on_gap =
        [this](const std::string& file, std::string_view first, std::string_view last) {
          gaps_.push_back({file, std::string(first), std::string(last)});
        };
    auto read =
        read_remains(salvage_.disk_, directory, {std::bind_front(&Copier::collect, this), on_gap});
    deletions_ = mvcc::decode_deletions(meta(mvcc::kDeletionsKey)).value_or(mvcc::Deletions{});
    return read ? writes_.finish() : read;
  }

  [[nodiscard]] std::uint64_t applied() const { return number(mvcc::kAppliedKey, 0); }
  /// An outdated applied index would have the log applied twice.
  [[nodiscard]] bool knows_applied() const {
    return number(mvcc::kRevisionKey, 1) >= newest_revision_ &&
           (applied() > 0 || newest_revision_ == 1);
  }

  Result<void> write(mvcc::Store::Replacement& store) {
    for (Gap& gap : gaps_) {
      if (auto filled = maybe_fill(store, gap); !filled) return filled;
      if (const std::string lost = describe_gap(gap); !lost.empty())
        salvage_.lose(gap.file + " is damaged, so these may be missing or outdated: " + lost);
    }
    std::string last;
    auto added =
        writes_.for_each([&](std::string_view sorted, std::string_view write) -> Result<void> {
          const std::string key = mvcc::key_of_version(sorted).value_or("");
          if (std::exchange(last, key) == key || write.empty()) return {};
          return copy_record(store, key, write.substr(1));
        });
    using mvcc::encode_number;
    const std::map<std::string_view, std::string> position = {
        {mvcc::kAlarmsKey, meta(mvcc::kAlarmsKey)},
        {mvcc::kCompactedKey, encode_number(number(mvcc::kCompactedKey, ~std::uint64_t{0}))},
        {mvcc::kFormatKey, encode_number(mvcc::kFormatWithLevel)},
        {mvcc::kLeasesKey, encode_number(lease_count_) + encode_number(lease_sum_)},
        {mvcc::kLevelKey, mvcc::encode(mvcc::FeatureLevel{.level = number_of(kNewestLevel)})},
        {mvcc::kRevisionKey, encode_number(revision())}};
    for (const auto& [key, value] : position) {
      if (added) added = store.add(key, value);
    }
    return added;
  }

 private:
  Result<void> collect(std::string_view key,
                       std::uint64_t sequence,
                       std::optional<std::string_view> value) {
    note_progress();
    const auto version =
        value && mvcc::is_version_key(key) ? mvcc::decode_version(*value) : std::nullopt;
    const std::int64_t revision =
        version ? std::max(version->info.mod_revision, version->superseded_by) : 0;
    newest_revision_ = std::max(newest_revision_, static_cast<std::uint64_t>(revision));
    if (key.starts_with(mvcc::kAppliedKey[0])) {
      auto& newest = meta_[std::string(key)];
      if (sequence >= newest.first) newest = {sequence, std::string(value.value_or(""))};
    }
    if (!key.starts_with(mvcc::kCurrentTable) && !key.starts_with(mvcc::kLeaseTable) &&
        !key.starts_with(auth::kAuthTable))
      return {};
    // This encoding sorts by key, and then from the newest write to the oldest.
    return writes_.add(mvcc::history_key(key, static_cast<std::int64_t>(sequence)),
                       value ? std::string("=").append(*value) : "");
  }

  Result<void> copy_record(mvcc::Store::Replacement& store,
                           const std::string& stored,
                           std::string_view record) {
    note_progress();
    if (!stored.starts_with(mvcc::kCurrentTable)) {
      if (const auto lease = stored.starts_with(mvcc::kLeaseTable)
                                 ? mvcc::decode_lease(stored, record)
                                 : std::nullopt) {
        ++lease_count_;
        lease_sum_ += mvcc::lease_hash(*lease);
      }
      return store.add(stored, record);
    }
    if (is_from_peer(stored)) return {};
    const auto version = mvcc::decode_version(record);
    if (!version) {
      salvage_.lose("the record of the key " + quoted_key(mvcc::key_of_current(stored)) +
                    " is damaged");
      return {};
    }
    mvcc::KeyValue found(version->of(mvcc::key_of_current(stored)));
    if (find_deletion(deletions_, found.view()) != nullptr) return {};
    return copy_version(store, std::move(found), *values_);
  }

  [[nodiscard]] bool is_from_peer(std::string_view stored) const {
    return std::ranges::any_of(
        gaps_, [&](const Gap& gap) { return gap.has_keys_from_peer && gap.contains(stored); });
  }

  /// The gap may hide deletions too, so the peer's keys replace all of that range.
  Result<void> maybe_fill(mvcc::Store::Replacement& store, Gap& gap) {
    if (!gap.covers(mvcc::kCurrentTable)) return {};
    const std::string end = gap.last + '\0';
    mvcc::KeyRange range;
    if (gap.first.starts_with(mvcc::kCurrentTable)) range.begin = mvcc::key_of_current(gap.first);
    if (end.starts_with(mvcc::kCurrentTable)) range.end = mvcc::key_of_current(end);
    const auto as_of = static_cast<std::int64_t>(revision());
    const auto peer = peers_.find_intact(range, as_of);
    if (peer == nullptr) return {};
    Result<void> copied;
    auto scanned = peer->scan(range, as_of, [&](const mvcc::KeyValueView& version) {
      if (!is_from_peer(mvcc::current_key(version.key)))
        copied = copy_version(store, mvcc::KeyValue(version), peer->values());
      return copied.has_value();
    });
    gap.has_keys_from_peer = true;
    return copied ? scanned : copied;
  }

  Result<void> copy_version(mvcc::Store::Replacement& store,
                            mvcc::KeyValue found,
                            const mvcc::ValueFiles& files) {
    if (!load_value(files, found) && !peers_.load_value(found)) {
      found.value = salvage_.placeholder_;
      salvage_.damaged_keys_.insert(found.key);
    }
    found.ref = {};
    std::string encoded;
    encode(mvcc::StoredVersion{found.info, 0, found.value}, encoded);
    if (auto added = store.add(mvcc::current_key(found.key), encoded);
        !added || found.info.lease == 0)
      return added;
    const mvcc::Attached attached = {
        found.info.lease, found.key, found.info.mod_revision, mvcc::Tally::of(found.view()).bytes};
    return store.add(mvcc::attached_key(attached.lease, attached.key), encode(attached));
  }

  void note_progress() {
    ++records_;
    if (!timer_.take_turn()) return;
    salvage_.log_.log(raftkit::LogLevel::info,
                      "salvage_progress",
                      "copying what is intact",
                      {{"records", std::to_string(records_)}});
  }

  [[nodiscard]] std::string meta(std::string_view key) const {
    const auto found = meta_.find(key);
    return found == meta_.end() ? "" : found->second.second;
  }
  [[nodiscard]] std::uint64_t number(std::string_view key, std::uint64_t otherwise) const {
    return mvcc::decode_number(meta(key)).value_or(otherwise);
  }

  [[nodiscard]] std::uint64_t revision() const {
    return std::max(number(mvcc::kRevisionKey, 1), newest_revision_);
  }

  Salvage& salvage_;
  const PeerStores& peers_;
  std::vector<Gap> gaps_;
  backup::RecordSorter writes_;
  std::shared_ptr<const mvcc::ValueFiles> values_;
  std::map<std::string, std::pair<std::uint64_t, std::string>, std::less<>>
      meta_;  // with their sequence numbers
  mvcc::Deletions deletions_;
  std::uint64_t newest_revision_ = 1;
  std::uint64_t lease_count_ = 0;
  std::uint64_t lease_sum_ = 0;
  std::uint64_t records_ = 0;
  backup::ProgressTimer timer_;
};

Salvage::Salvage(Disk& disk, raftkit::LogSink& log)
    : disk_(disk),
      log_(log),
      placeholder_("damaged before " +
                   std::to_string(std::chrono::system_clock::now().time_since_epoch().count())) {}

Result<bool> Salvage::copy(const std::string& directory,
                           const PeerStores& peers,
                           KvStateMachine& machine) {
  const auto database = find_database(disk_, directory);
  if (!database) return database.error();
  Copier copier(*this, peers, machine.view()->database().directory() + ".sorted");
  auto done = copier.read(*database);
  if (done)
    done = machine.import_records(copier.applied(), std::bind_front(&Copier::write, &copier));
  if (!done) return done.error();
  return copier.knows_applied();
}

void Salvage::examine(const raftkit::Bytes& command) {
  Command parsed;
  std::string written;
  if (parse(command.span(), parsed) && compares_any(parsed.txn(), damaged_keys_, written))
    lose("a transaction compared a damaged value, so it may have taken the wrong branch for" +
         written);
}

Result<void> Salvage::finish(KvStateMachine& machine) {
  const auto view = machine.view();
  Command command;
  auto scanned = view->scan({}, view->revision(), [&](const mvcc::KeyValueView& version) {
    if (version.value != placeholder_) return true;
    lose("the value of the key " + quoted_key(version.key) + " is damaged");
    command.mutable_delete_range()->mutable_key()->assign(version.key);
    apply_as_server(machine, command);
    return true;
  });
  command.mutable_compaction()->set_revision(machine.revision());
  apply_as_server(machine, command);
  return scanned;
}

void Salvage::lose(const std::string& what) {
  ++loss_count_;
  log_.log(raftkit::LogLevel::error, "salvage_lost", what);
}

}  // namespace kvstore::migration
