// A state machine whose commands read what they change, and a compaction filter for it.
#pragma once

#include <atomic>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/merge_operator.h>
#include <sstream>

#include "raftkit/rocksdb.hpp"
#include "raftkit/sessions.hpp"

namespace raftkit::test {

/// A command is a verb and two numbers. The default family has rows, whose keys begin with the
/// four digits of a *stream*, and the heads of sets. The family `elements` has the sets' elements,
/// whose keys repeat their head's value. Only the filter removes those.
class ReadingCommands final : public RocksDbStateMachine {
 public:
  using RocksDbStateMachine::RocksDbStateMachine;
  static constexpr std::size_t kPrefixBytes = 4;
  static constexpr std::uint64_t kStreams = 200;
  static constexpr std::uint64_t kSets = 4;

  static std::string head_of(std::uint64_t set) { return "set" + std::to_string(set % kSets); }

  static std::string get(const Database& database, const std::string& key) {
    std::string value;
    return check(database.db->Get({}, key, &value)) ? value : "";
  }

  /// Returns the values of a set's elements, which are their deadlines, unless those have passed.
  static std::string elements(const Database& database, std::uint64_t set, std::uint64_t now) {
    const std::string prefix = head_of(set) + get(database, head_of(set)) + "/";
    const std::unique_ptr<rocksdb::Iterator> at(
        database.db->NewIterator({}, database.families.at("elements")));
    std::string found;
    for (at->Seek(prefix); at->Valid() && at->key().starts_with(prefix); at->Next()) {
      if (std::stoull(at->value().ToString()) > now) found += at->value().ToString() + " ";
    }
    check(at->status());
    return found;
  }

 private:
  static std::string stream_of(std::uint64_t number) {
    return std::to_string(1'000 + number % kStreams);
  }
  static std::string key_of(std::uint64_t number) {
    return stream_of(number) + std::string(number / kStreams % 4, 'k');
  }

  /// RocksDB does not define what a seek finds beyond its prefix.
  static std::string stream(const Database& database, std::uint64_t number) {
    const std::string prefix = stream_of(number);
    const std::unique_ptr<rocksdb::Iterator> at(database.db->NewIterator({}));
    std::string found;
    const auto is_inside = [&] { return at->Valid() && at->key().starts_with(prefix); };
    for (at->Seek(prefix); is_inside(); at->Next())
      found += at->key().ToString() + at->value().ToString();
    check(at->status());
    for (at->SeekForPrev(prefix + "z"); is_inside(); at->Prev())
      found += at->key().ToString() + at->value().ToString();
    check(at->status());
    return found;
  }

  Bytes apply_command(const Command& command, const Database& database, Batch& batch) override {
    std::string verb;
    std::uint64_t first = 0;
    std::uint64_t second = 0;
    bool reads = true;
    std::istringstream(std::string(command.payload.view())) >> verb >> first >> second >> reads;
    const std::string index = to_string(command.id.index);
    const std::string key = key_of(first);
    std::string seen;
    if (reads) seen = get(database, key) + elements(database, first, command.cluster_time);
    for (std::uint64_t each = 0; reads && each < 6; ++each)
      seen += stream(database, first + each * second);

    for (std::uint64_t each = 0; verb == "fill" && each < 150; ++each)
      check(batch.Put(key_of(first + 7 * each), index + std::string(second % 60, '.')));
    if (verb == "put") check(batch.Put(key, index));
    if (verb == "merge") check(batch.Merge(key, index));
    if (verb == "delete") check(batch.Delete(key));
    if (verb == "single") check(batch.SingleDelete(key));
    if (verb == "clear")
      check(batch.GetWriteBatch()->DeleteRange(key, key_of(first + second % 12 + kStreams - 3)));
    if (verb == "drop") check(batch.Delete(head_of(first)));
    if (verb == "set") check(batch.Put(head_of(first), index));
    for (std::uint64_t each = 0; verb == "set" && each < 5; ++each) {
      check(batch.Put(database.families.at("elements"),
                      head_of(first) + index + "/" + std::to_string(each),
                      std::to_string(command.cluster_time + 1 + each * (second % 500))));
    }
    return Bytes::copy_of(verb + " " + std::to_string(std::hash<std::string>()(seen)));
  }
};

/// Drops the elements of sets that are replaced or deleted, and those that have expired.
struct DeadElements final : rocksdb::CompactionFilter {
  bool Filter(int /*level*/,
              const rocksdb::Slice& key,
              const rocksdb::Slice& value,
              std::string* /*changed*/,
              bool* /*is_changed*/) const override {
    const RocksDbStateMachine* const asked = machine;
    if (asked == nullptr) return false;
    const std::string head = key.ToString().substr(0, ReadingCommands::kPrefixBytes);
    const auto clock = asked->clock_of_sessions();
    const bool is_dead =
        !key.starts_with(head + ReadingCommands::get(*asked->database(), head) + "/") ||
        (clock != nullptr && std::stoull(value.ToString()) <= clock->now());
    dropped += is_dead ? 1 : 0;
    return is_dead;
  }
  [[nodiscard]] const char* Name() const override { return "DeadElements"; }

  std::atomic<const RocksDbStateMachine*> machine = nullptr;
  mutable std::atomic<int> dropped = 0;
};

struct Concatenation final : rocksdb::AssociativeMergeOperator {
  bool Merge(const rocksdb::Slice& /*key*/,
             const rocksdb::Slice* before,
             const rocksdb::Slice& value,
             std::string* after,
             rocksdb::Logger* /*log*/) const override {
    *after = (before == nullptr ? "" : before->ToString()) + value.ToString();
    return true;
  }
  [[nodiscard]] const char* Name() const override { return "Concatenation"; }
};

}  // namespace raftkit::test
