// The commands and the state machines on RocksDB that service_costs.py measures.
#pragma once

#include <algorithm>
#include <cstring>
#include <random>
#include <string>
#include <vector>

#include "raftkit/rocksdb.hpp"

namespace raftkit::bench {

inline constexpr std::size_t kKeyBytes = 8;

/// The size of the commands, and how many keys they share.
struct Values {
  std::size_t bytes = 0;
  std::uint64_t keys = 0;
};

struct Call {
  std::uint64_t key = 0;
  Bytes bytes;  // They begin with the key, and do not compress.
};

inline Call draw_call(Values values) {
  constexpr std::size_t largest = std::size_t{1} << 20;
  thread_local std::minstd_rand random(std::random_device{}());
  static const std::vector<std::byte> noise = [] {
    std::vector<std::byte> bytes(2 * largest);
    std::ranges::generate(bytes, [] { return static_cast<std::byte>(random()); });
    return bytes;
  }();
  const std::uint64_t key = random() % values.keys;
  return {key, Bytes::build(std::min(values.bytes, largest), [&](std::span<std::byte> bytes) {
            std::memcpy(bytes.data(), &noise[random() % largest], bytes.size());
            std::memcpy(bytes.data(), &key, kKeyBytes);
          })};
}

/// Returns whether the name of a state machine, such as "rocksdb+reads", has that feature.
inline bool has(const std::string& kind, const std::string& feature) {
  return kind.find("+" + feature) != std::string::npos;
}

/// Stores each command under its key. With "+reads", it reads the old value first. With "+timers",
/// it also keeps a deadline 100 ms ahead for each command, and deletes those that are due.
class Commands {
 public:
  using Batch = RocksDbStateMachine::Batch;

  explicit Commands(const std::string& kind)
      : reads_(has(kind, "reads")), has_timers_(has(kind, "timers")) {}

  [[nodiscard]] static std::string get(rocksdb::DB& database, std::string_view key) {
    std::string value;
    check(database.Get({}, key, &value));
    return value;
  }
  [[nodiscard]] std::optional<TimedCommand> next_timed(rocksdb::DB& database) const {
    const std::string next = has_timers_ ? get(database, "next") : "";
    if (next.empty()) return std::nullopt;
    return TimedCommand{std::stoull(next), Bytes::copy_of("due")};
  }
  void apply(std::string_view command,
             std::uint64_t now,
             rocksdb::DB& database,
             Batch& batch) const {
    if (command == "due") return expire(now, database, batch);
    const std::string_view key = command.substr(0, kKeyBytes);
    if (reads_) static_cast<void>(get(database, key));
    check(batch.Put(key, command));
    if (!has_timers_) return;
    const std::string at = digits(now + 100);
    check(batch.Put("timer/" + at + std::string(key), ""));
    if (get(database, "next").empty()) check(batch.Put("next", at));
  }

 private:
  static void check(const rocksdb::Status& status) { RocksDbStateMachine::check(status); }
  static std::string digits(std::uint64_t time) {
    const std::string text = std::to_string(time);
    return std::string(20 - text.size(), '0') + text;
  }

  static void expire(std::uint64_t now, rocksdb::DB& database, Batch& batch) {
    const rocksdb::Slice end = "timer0";
    rocksdb::ReadOptions options;
    options.iterate_upper_bound = &end;
    const std::unique_ptr<rocksdb::Iterator> row(database.NewIterator(options));
    const std::string due = digits(now);
    check(batch.Delete("next"));
    for (row->Seek("timer/" + get(database, "next")); row->Valid(); row->Next()) {
      const std::string_view at = row->key().ToStringView().substr(6, 20);
      if (at > due) {
        check(batch.Put("next", at));
        break;
      }
      check(batch.Delete(row->key()));
    }
    check(row->status());
  }

  bool reads_;
  bool has_timers_;
};

class Store final : public RocksDbStateMachine {
 public:
  Store(const StateMachineHome& home, const RocksDbOptions& options, const std::string& kind)
      : RocksDbStateMachine(home, options), commands_(kind) {}

  [[nodiscard]] Result<Bytes> answer_query(const Bytes& key) const override {
    return Bytes::copy_of(Commands::get(*database()->db, key.view()));
  }
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    return commands_.next_timed(*database()->db);
  }

 private:
  Bytes apply_command(const Command& command, const Database& database, Batch& batch) override {
    commands_.apply(command.payload.view(), command.cluster_time, *database.db, batch);
    return {};
  }

  Commands commands_;
};

}  // namespace raftkit::bench
