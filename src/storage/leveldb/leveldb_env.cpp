#include "storage/leveldb/leveldb_env.hpp"

#include "raftkit/storage.hpp"

#include "storage/disk/path.hpp"

namespace raftkit::storage {

namespace {

class DatabaseLock final : public leveldb::FileLock {
 public:
  explicit DatabaseLock(std::unique_ptr<storage::FileLock> lock) : lock_(std::move(lock)) {}

 private:
  std::unique_ptr<storage::FileLock> lock_;
};

/// Hands what was opened to LevelDB, which takes raw pointers.
template <class Opened, class File>
leveldb::Status hand_out(Opened opened, File** result) {
  *result = opened ? opened->release() : nullptr;
  return opened ? leveldb::Status::OK() : to_status(opened.error());
}

/// LevelDB's log for people. It is no part of the data, and nobody reads it here.
bool is_info_log(const std::string& path) {
  return file_name(path) == "LOG";
}

Result<void> check_current(Disk& disk, const std::string& directory) {
  if (disk.exists(directory + "/CURRENT")) return {};
  const auto names = disk.list(directory);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    // These are only made under a CURRENT that is durable.
    if (name.ends_with(".log") || name.ends_with(".ldb") || name.ends_with(".sst"))
      return Error(Errc::corrupt_data,
                   directory + " is damaged: LevelDB's file CURRENT is missing");
  }
  return {};
}

Result<void> check_newest_log(Disk& disk, const std::string& directory) {
  constexpr std::size_t kLongestName = 255;
  const auto name = read_file(disk, directory + std::string(kNewestLog), kLongestName);
  if (!name && name.error() == Errc::not_found) return {};
  if (!name) return name.error();
  if (disk.exists(directory + "/" + *name)) return {};
  return Error(Errc::corrupt_data,
               directory + " is damaged: LevelDB's newest log file is missing: " + *name);
}

}  // namespace

leveldb::Status LevelDbEnv::NewSequentialFile(const std::string& path,
                                              leveldb::SequentialFile** result) {
  return hand_out(open_sequential(shared_.disk(), path), result);
}

leveldb::Status LevelDbEnv::NewRandomAccessFile(const std::string& path,
                                                leveldb::RandomAccessFile** result) {
  return hand_out(open_random_access(shared_.disk(), path), result);
}

leveldb::Status LevelDbEnv::NewWritableFile(const std::string& path,
                                            leveldb::WritableFile** result) {
  *result = nullptr;
  return shared_.change([&]() -> Result<void> {
    auto file = create(path);
    if (!file) return std::move(file).error();
    *result = file->release();
    return {};
  });
}

Result<std::unique_ptr<LevelDbFile>> LevelDbEnv::create(const std::string& path) {
  auto opened = shared_.disk().open_writable(path, Disk::Open::truncate);
  if (!opened) return std::move(opened).error();
  auto file = std::make_unique<LevelDbFile>(shared_, path, *std::move(opened));
  if (role_of(path) == LevelDbRole::log) {
    if (auto switched = shared_.switch_to(*file); !switched) return std::move(switched).error();
  }
  return file;
}

bool LevelDbEnv::FileExists(const std::string& path) {
  // Where CURRENT does not exist LevelDB makes a new database, and removes what is left of the old
  // one: a file that cannot be looked at is no missing one.
  const auto size = shared_.disk().file_size(path);
  return size || !(size.error() == Errc::not_found);
}

leveldb::Status LevelDbEnv::GetChildren(const std::string& directory,
                                        std::vector<std::string>* result) {
  auto names = shared_.disk().list(directory);
  if (!names) return to_status(names.error());
  *result = *std::move(names);
  return leveldb::Status::OK();
}

leveldb::Status LevelDbEnv::RemoveFile(const std::string& path) {
  if (const auto switched = shared_.finish_switch(); !switched) return to_status(switched.error());
  // Failing leaves garbage, which LevelDB removes when it opens the database again.
  const auto removed = shared_.disk().remove_file(path);
  return removed ? leveldb::Status::OK() : to_status(removed.error());
}

leveldb::Status LevelDbEnv::CreateDir(const std::string& directory) {
  const auto created = shared_.disk().create_directories(directory);
  return created ? leveldb::Status::OK() : to_status(created.error());
}

leveldb::Status LevelDbEnv::RemoveDir(const std::string& directory) {
  if (const auto names = shared_.disk().list(directory); names && !names->empty())
    return leveldb::Status::IOError(directory, "the directory is not empty");
  const auto removed = shared_.disk().remove_tree(directory);
  return removed ? leveldb::Status::OK() : to_status(removed.error());
}

leveldb::Status LevelDbEnv::GetFileSize(const std::string& path, std::uint64_t* size) {
  const auto found = shared_.disk().file_size(path);
  *size = found ? *found : 0;
  return found ? leveldb::Status::OK() : to_status(found.error());
}

leveldb::Status LevelDbEnv::RenameFile(const std::string& from, const std::string& to) {
  if (is_info_log(from)) return leveldb::Status::OK();
  return shared_.change([&]() -> Result<void> {
    if (auto renamed = shared_.disk().rename(from, to); !renamed) return renamed;
    return shared_.disk().sync_directory(parent_directory(to));
  });
}

leveldb::Status LevelDbEnv::LockFile(const std::string& path, leveldb::FileLock** lock) {
  *lock = nullptr;
  return shared_.change([&]() -> Result<void> {
    // The first thing that LevelDB does when it opens a database. Without a thread it would wait
    // for ever when it has something to compact.
    if (worker_ && !worker_->started()) return worker_->started();
    auto locked = shared_.disk().lock(path);
    if (!locked) return std::move(locked).error();
    const std::string directory = parent_directory(path);
    if (auto complete = check_current(shared_.disk(), directory); !complete) return complete;
    if (auto complete = check_newest_log(shared_.disk(), directory); !complete) return complete;
    *lock = std::make_unique<DatabaseLock>(*std::move(locked)).release();
    return {};
  });
}

leveldb::Status LevelDbEnv::UnlockFile(leveldb::FileLock* lock) {
  const std::unique_ptr<leveldb::FileLock> owned(lock);
  return leveldb::Status::OK();
}

void LevelDbEnv::Schedule(void (*function)(void* argument), void* argument) {
  const auto work = [=] { function(argument); };
  if (background_) return background_(work);
  worker_->add(work);
}

void LevelDbEnv::StartThread(void (*function)(void* argument), void* argument) {
  leveldb::Env::Default()->StartThread(function, argument);
}

leveldb::Status LevelDbEnv::GetTestDirectory(std::string* /*path*/) {
  return leveldb::Status::NotSupported("no test directory");
}

leveldb::Status LevelDbEnv::NewLogger(const std::string& /*path*/, leveldb::Logger** result) {
  *result = nullptr;  // as LevelDB takes it: no log
  return leveldb::Status::NotSupported("LevelDB's info log is not supported");
}

std::uint64_t LevelDbEnv::NowMicros() {
  return leveldb::Env::Default()->NowMicros();
}

void LevelDbEnv::SleepForMicroseconds(int micros) {
  leveldb::Env::Default()->SleepForMicroseconds(micros);
}

std::unique_ptr<leveldb::Env> make_leveldb_env(Disk& disk) {
  return std::make_unique<LevelDbEnv>(disk);
}

}  // namespace raftkit::storage
