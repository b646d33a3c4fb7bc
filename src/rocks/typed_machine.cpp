// The StateMachine of a typed machine whose state is in RocksDB.
#include <rocksdb/comparator.h>

#include "raftkit/rocksdb.hpp"
#include "raftkit/sessions.hpp"

#include "typed/runner.hpp"

namespace raftkit {

namespace rocks {

namespace {

/// It has the timers and the rising number.
constexpr const char* kTypedFamily = "raftkit.typed";

/// One column family, below the writes of the command that is under way.
class FamilyRows final : public typed::Rows {
 public:
  /// `batch` is null outside of a command.
  FamilyRows(rocksdb::DB& db,
             rocksdb::ColumnFamilyHandle* family,
             RocksDbStateMachine::Batch* batch)
      : db_(db), family_(family), batch_(batch) {}

  /// The batch's own GetFromBatchAndDB() would bypass the guards of the database.
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    if (has_writes()) {
      const std::unique_ptr<rocksdb::WBWIIterator> written(batch_->NewIterator(family_));
      written->Seek(key);
      if (written->Valid() && written->Entry().key == rocksdb::Slice(key)) {
        const rocksdb::WriteEntry entry = written->Entry();
        return entry.type == rocksdb::kPutRecord ? std::optional(entry.value.ToString())
                                                 : std::nullopt;
      }
    }
    std::optional<std::string> value(std::in_place);
    if (!RocksDbStateMachine::check(db_.Get({}, family_, key, &*value))) value.reset();
    return value;
  }

  [[nodiscard]] typed::RowList scan(const ScanRange& range) const override {
    // Without a bound, the iterator would pass all tombstones behind the range.
    std::string end(range.prefix.substr(0, range.prefix.find_last_not_of('\xFF') + 1));
    if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
    const rocksdb::Slice bound(end);
    rocksdb::ReadOptions options;
    options.total_order_seek = true;
    if (!end.empty()) options.iterate_upper_bound = &bound;
    std::unique_ptr<rocksdb::Iterator> row(db_.NewIterator(options, family_));
    if (has_writes()) row.reset(batch_->NewIteratorWithBase(family_, row.release()));
    typed::RowList rows;
    if (range.limit == 0) return rows;
    for (row->Seek(first_of(range)); row->Valid() && row->key().starts_with(range.prefix);
         row->Next()) {
      rows.emplace_back(row->key().ToString(), row->value().ToString());
      if (rows.size() == range.limit) break;
    }
    RocksDbStateMachine::check(row->status());
    return rows;
  }

  void put(std::string_view key, std::string_view value) override {
    RocksDbStateMachine::check(batch_->Put(family_, key, value));
  }
  void erase(std::string_view key) override {
    RocksDbStateMachine::check(batch_->Delete(family_, key));
  }

 private:
  [[nodiscard]] bool has_writes() const {
    return batch_ != nullptr && batch_->GetWriteBatch()->Count() > 0;
  }

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* family_;
  RocksDbStateMachine::Batch* batch_;
};

struct Families {
  explicit Families(const RocksDbStateMachine::Database& open,
                    RocksDbStateMachine::Batch* batch = nullptr)
      : data(*open.db, open.db->DefaultColumnFamily(), batch),
        own(*open.db, open.families.find(kTypedFamily)->second, batch) {}

  FamilyRows data;
  FamilyRows own;
};

class TypedMachine final : public RocksDbStateMachine {
 public:
  /// An object that takes over an open database has the versions of the first one.
  TypedMachine(const detail::MachineType& type,
               GroupId group,
               const StateMachineHome& home,
               RocksDbOptions options)
      : RocksDbStateMachine(home, std::move(options)),
        runner_(type, group, RocksDbStateMachine::command_versions()),
        clock_(RocksDbStateMachine::clock_of_sessions()) {}

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override
      try {
    RocksDbStateMachine::apply(commands, last, results);
  } catch (...) {
    runner_.forget_timers();
    throw;
  }
  [[nodiscard]] Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override {
    runner_.forget_timers();
    return RocksDbStateMachine::restore(meta);
  }
  [[nodiscard]] bool answers_queries_in_parallel() const override { return true; }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& question) const override {
    const auto open = database();
    Families rows(*open);
    return runner_.answer(question, {rows.data, rows.own}, clock_->now());
  }
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    const auto open = database();
    return runner_.next_tick(Families(*open).own);
  }

 private:
  Bytes apply_command(const Command& command, const Database& open, Batch& batch) override {
    Families rows(open, &batch);
    return runner_.apply(command, {rows.data, rows.own});
  }

  mutable typed::Runner runner_;
  std::shared_ptr<ClusterClock> clock_;
};

}  // namespace

}  // namespace rocks

Result<std::unique_ptr<StateMachine>> detail::link_raftkit_rocksdb_for_a_machine_with_a_database(
    const MachineType& type,
    GroupId group,
    const StateMachineHome& home,
    const RocksDbOptions* options) {
  RocksDbOptions own = options != nullptr ? *options : RocksDbOptions();
  if (own.database.comparator != rocksdb::BytewiseComparator() || !own.sessions ||
      !own.families.empty() || own.versions.newest > 0) {
    return Error(Errc::invalid_option,
                 "a typed machine takes only the options `database` and `pool` of RocksDbOptions, "
                 "with the bytewise comparator");
  }
  own.families.emplace_back(rocks::kTypedFamily, rocksdb::ColumnFamilyOptions());
  own.versions = typed::versions_of(type);
  return std::make_unique<rocks::TypedMachine>(type, group, home, std::move(own));
}

}  // namespace raftkit
