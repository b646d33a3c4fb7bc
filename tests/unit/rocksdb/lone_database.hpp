// A RocksDbStateMachine that the test calls itself, on a disk whose flushes it can hold or fail.
#pragma once

#include <filesystem>
#include <shared_mutex>

#include "raftkit/rocksdb.hpp"

#include "base/full_disk.hpp"
#include "storage/disk/disk_wrapper.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test {

/// Stores each command under its index, in all of the application's families, and answers with it.
class IndexedRows : public RocksDbStateMachine {
 public:
  using RocksDbStateMachine::RocksDbStateMachine;

  [[nodiscard]] std::uint64_t rows(const std::string& family = "default") const {
    const auto open = database();
    const std::unique_ptr<rocksdb::Iterator> at(
        open->db->NewIterator({}, open->families.at(family)));
    std::uint64_t count = 0;
    for (at->SeekToFirst(); at->Valid(); at->Next())
      ++count;
    return count;
  }

  std::function<void(const Command&, Batch&)> before_command = [](const Command&, Batch&) {};

 private:
  Bytes apply_command(const Command& command, const Database& database, Batch& batch) override {
    before_command(command, batch);
    for (const auto& [name, family] : database.families) {
      if (name == "default" || name == "copy")
        check(batch.Put(family, to_string(command.id.index), command.payload.view()));
    }
    return command.payload;
  }
};

/// Thread-safe.
struct TableFiles final : rocksdb::EnvWrapper {
  TableFiles() : EnvWrapper(Env::Default()) {}

  rocksdb::Status NewWritableFile(const std::string& path,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& options) override {
    if (path.ends_with(".sst")) {
      ++begun;
      const std::shared_lock pass(gate);
      if (is_full) return failure;
    }
    if (has_no_byte) return failure;
    return target()->NewWritableFile(path, file, options);
  }
  /// RocksDB waits for a second after each failed job.
  void SleepForMicroseconds(int microseconds) override {
    target()->SleepForMicroseconds(std::min(microseconds, 10'000));
  }

  std::shared_mutex gate;  // guards the creation of table files
  std::atomic<int> begun = 0;
  std::atomic<bool> is_full = false;
  std::atomic<bool> has_no_byte = false;  ///< No file at all can be written.
  rocksdb::Status failure = rocksdb::Status::NoSpace("full");
};

struct MeasuredDisk final : storage::DiskWrapper {
  MeasuredDisk() : DiskWrapper(storage::posix_disk()) {}
  Result<std::uint64_t> free_bytes(const std::string& /*path*/) override { return free.load(); }
  Result<void> remove_tree(const std::string& path) override {
    return keeps_trees ? Errc::out_of_space : DiskWrapper::remove_tree(path);
  }
  Result<void> link(const std::string& from, const std::string& to) override {
    return has_no_links ? Errc::not_supported : DiskWrapper::link(from, to);
  }
  Result<std::unique_ptr<storage::WritableFile>> open_writable(const std::string& path,
                                                               Open mode) override {
    if (has_no_descriptor) return Errc::out_of_space;
    return DiskWrapper::open_writable(path, mode);
  }

  std::atomic<bool> keeps_trees = false;
  std::atomic<bool> has_no_links = false;
  std::atomic<bool> has_no_descriptor = false;
  std::atomic<std::uint64_t> free = std::uint64_t{1} << 40;
};

struct LoneDatabase {
  explicit LoneDatabase(RocksDbOptions given = {.families = {{"copy", {}}}, .sessions = false})
      : options(std::move(given)) {
    if (options.database.env == rocksdb::Env::Default()) options.database.env = &files;
    options.database.avoid_flush_during_shutdown = true;
    options.database.compression = rocksdb::kNoCompression;
    machine.emplace(StateMachineHome{root.path(), true, &disk, nullptr, log}, options);
  }

  /// Loses what is not flushed, and returns the index that is left.
  Result<Index> crash() {
    machine.reset();
    return machine.emplace(StateMachineHome{root.path(), false, &disk}, options).applied_index();
  }
  /// Applies the commands in one call, and returns the last answer. Index 1 is the first.
  std::string apply(const std::vector<std::string>& texts) {
    std::vector<Command> commands;
    commands.reserve(texts.size());
    Index index = must(machine->applied_index());
    for (const std::string& text : texts)
      commands.push_back({{Term{1}, ++index}, Bytes::copy_of(text)});
    std::vector<Bytes> results(commands.size());
    machine->apply(commands, commands.back().id, results);
    return std::string(results.back().view());
  }
  std::future<Result<Index>> begin_sync() {
    const auto promise = std::make_shared<std::promise<Result<Index>>>();
    machine->async_sync([promise](const Result<Index>& durable) { promise->set_value(durable); });
    return promise->get_future();
  }
  Result<Index> sync() { return get(begin_sync()); }
  std::unique_ptr<SnapshotSource> capture() {
    return must(machine->capture({{Term{1}, must(machine->applied_index())}, nullptr}));
  }
  Result<void> restore(SnapshotSource& source) {
    const auto sink = must(machine->restore(source.meta()));
    for (std::vector<std::byte> buffer(1 << 16);;) {
      const auto count = source.read(buffer);
      if (!count) return count.error();
      if (*count == 0) return sink->commit();
      must(sink->write({buffer.data(), *count}));
    }
  }
  Result<std::uint64_t> digest(std::size_t step_bytes = 1 << 20) {
    for (const auto source = must(machine->capture_digest({}));;) {
      const auto step = source->step(step_bytes);
      if (!step) return step.error();
      if (*step) return **step;
    }
  }
  void compact() const {
    IndexedRows::check(machine->database()->db->CompactRange({}, nullptr, nullptr));
  }

  TemporaryDirectory root;
  TableFiles files;
  MeasuredDisk disk;
  std::shared_ptr<Lines> log = std::make_shared<Lines>();
  RocksDbOptions options;
  std::optional<IndexedRows> machine;
};

inline std::unique_ptr<rocksdb::DB> open_without_raftkit(const rocksdb::Options& options,
                                                         const std::string& directory) {
  std::unique_ptr<rocksdb::DB> database;
#if ROCKSDB_MAJOR >= 10
  IndexedRows::check(rocksdb::DB::Open(options, directory, &database));
#else
  rocksdb::DB* opened = nullptr;
  IndexedRows::check(rocksdb::DB::Open(options, directory, &opened));
  database.reset(opened);
#endif
  return database;
}

template <class T>
bool stays_open(const std::future<T>& future) {
  return future.wait_for(std::chrono::milliseconds(50)) == std::future_status::timeout;
}

}  // namespace raftkit::test
