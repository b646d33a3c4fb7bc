// The StateMachine of a typed machine whose state is in RocksDB.
#include <rocksdb/comparator.h>

#include "raftkit/rocksdb.hpp"
#include "raftkit/sessions.hpp"

#include "rocks/typed_rows.hpp"
#include "typed/runner.hpp"

namespace raftkit {

namespace rocks {

namespace {

/// It has the timers and the rising number.
constexpr const char* kTypedFamily = "raftkit.typed";

struct Families {
  explicit Families(const RocksDbStateMachine::Database& open, rocksdb::WriteBatch* batch = nullptr)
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
    // The writes are usually about as large as the commands, and the batch is still empty.
    rocksdb::WriteBatch& writes = *batch.GetWriteBatch();
    if (const std::size_t bytes = command.payload.size() + 64; writes.Data().capacity() < bytes)
      writes = rocksdb::WriteBatch(bytes);
    Families rows(open, &writes);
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
