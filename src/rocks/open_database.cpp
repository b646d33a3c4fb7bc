#include "rocks/open_database.hpp"

#include <algorithm>
#include <charconv>
#include <system_error>

namespace raftkit::rocks {

namespace {

using Families = std::vector<rocksdb::ColumnFamilyDescriptor>;

constexpr const char* kAppliedKey = "applied";

/// RocksDB keeps the system's error only as text.
bool is_unreadable(const std::string& message) {
  return message.find("read") != std::string::npos &&
         message.ends_with(std::make_error_code(std::errc::io_error).message());
}

Result<Families> families_to_open(const std::string& directory, const RocksDbOptions& options) {
  Families families = {{rocksdb::kDefaultColumnFamilyName, options.database}, {kOwnFamily, {}}};
  families.back().options.write_buffer_size = options.database.write_buffer_size;
  const auto has = [&](const std::string& name) {
    return std::ranges::count(families, name, &rocksdb::ColumnFamilyDescriptor::name) > 0;
  };
  for (const auto& family : options.families) {
    if (has(family.name))
      return Error(Errc::invalid_option,
                   "RocksDbOptions::families: the name \"" + family.name + "\" is taken");
    families.push_back(family);
  }
  const bool has_paths = std::ranges::any_of(
      families, [](const auto& each) { return !each.options.cf_paths.empty(); });
  if (has_paths || !options.database.wal_dir.empty() || !options.database.db_paths.empty())
    return Error(Errc::invalid_option,
                 "RocksDbOptions: leave wal_dir, db_paths and cf_paths empty, because a snapshot "
                 "is one directory");

  std::vector<std::string> stored;
  const auto listed =
      result_of(rocksdb::DB::ListColumnFamilies(options.database, directory, &stored));
  if (!listed && !options.database.create_if_missing) return listed.error();
  for (const std::string& name : stored) {
    if (!has(name)) families.emplace_back(name, options.database);
  }
  for (auto& family : families)
    family.options.disable_auto_compactions |= options.database.disable_auto_compactions;
  return families;
}

}  // namespace

Result<void> result_of(const rocksdb::Status& status) {
  if (status.ok()) return {};
  const std::string message = "RocksDB: " + status.ToString();
  if (status.IsCorruption() || status.IsPathNotFound() || is_unreadable(message))
    return Error(Errc::damaged, message);
  if (status.IsNoSpace()) return Error(Errc::out_of_space, message);
  return Error(status.IsInvalidArgument() ? Errc::invalid_option : Errc::io_error, message);
}

Result<std::shared_ptr<OpenDatabase>> OpenDatabase::open(
    std::shared_ptr<const std::string> directory, const RocksDbOptions& options) {
  const auto wanted = families_to_open(*directory, options);
  if (!wanted) return wanted.error();
  rocksdb::DBOptions settings(options.database);
  settings.create_missing_column_families = true;
  settings.error_if_exists = false;
  settings.atomic_flush = true;  // Without RocksDB's log, only this keeps the families consistent.

  auto self = std::make_shared<OpenDatabase>();
#if ROCKSDB_MAJOR >= 10
  const auto status =
      rocksdb::DB::Open(settings, *directory, *wanted, &self->handles_, &self->owned_);
  self->db = self->owned_.get();
#else
  const auto status = rocksdb::DB::Open(settings, *directory, *wanted, &self->handles_, &self->db);
  self->owned_.reset(self->db);
#endif
  if (auto opened = result_of(status); !opened) return std::move(opened).error();
  self->directory_ = std::move(directory);
  for (rocksdb::ColumnFamilyHandle* handle : self->handles_)
    self->families.emplace(handle->GetName(), handle);
  self->own_ = self->families.at(kOwnFamily);
  return self;
}

OpenDatabase::~OpenDatabase() {
  for (const auto& [name, handle] : families)
    (void)db->DestroyColumnFamilyHandle(handle);
}

Result<Index> OpenDatabase::applied() const {
  std::string text;
  const auto status = db->Get({}, own_, kAppliedKey, &text);
  if (status.IsNotFound()) return Index{0};
  if (auto found = result_of(status); !found) return std::move(found).error();
  Index index;
  std::from_chars(text.data(), std::to_address(text.end()), index.value);
  if (text == to_string(index)) return index;
  return Error(Errc::not_supported,
               *directory_ + " was written by a newer version of raftkit; run that version");
}

Result<void> OpenDatabase::load(Index applied, StoredSessions& sessions) const {
  const std::unique_ptr<rocksdb::Iterator> rows(db->NewIterator({}, own_));
  rows->Seek(kSessionPrefix);
  auto loaded = sessions.load(applied, [&]() -> StoredSessions::Next::result_type {
    if (!rows->Valid()) return std::nullopt;
    std::pair record(rows->key().ToString().substr(1), rows->value().ToString());
    rows->Next();
    return record;
  });
  if (!rows->status().ok()) return result_of(rows->status());
  if (!loaded && loaded.error() == Errc::corrupt_data)
    return Error(Errc::damaged, loaded.error().message());
  return loaded;
}

Result<void> OpenDatabase::write(rocksdb::WriteBatch& batch,
                                 Index applied,
                                 const SessionRecords& records) const {
  auto status = batch.Put(own_, kAppliedKey, to_string(applied));
  for (const auto& [key, value] : records) {
    if (!status.ok()) break;
    status = value ? batch.Put(own_, kSessionPrefix + key, *value)
                   : batch.Delete(own_, kSessionPrefix + key);
  }
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  return result_of(status.ok() ? db->Write(unlogged, &batch) : status);
}

Result<void> OpenDatabase::flush() const {
  return result_of(db->Flush({}, handles_));
}

}  // namespace raftkit::rocks
