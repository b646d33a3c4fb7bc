// The part of FileSnapshots that replaces a directory. Each restore makes the next directory
// state-N, and the one with the highest number holds the state.
#include <algorithm>
#include <set>

#include "raftkit/detail/text.hpp"
#include "raftkit/file_snapshot.hpp"

#include "storage/disk/path.hpp"

namespace raftkit::storage {

namespace {

constexpr std::string_view kGenerationPrefix = "state-";

std::string generation_name(std::uint64_t number) {
  return std::string(kGenerationPrefix) + std::to_string(number);
}

bool is_number(const std::string& name) {
  return name.find_first_not_of("0123456789") == std::string::npos;
}

std::set<std::uint64_t> generations_among(const std::vector<std::string>& names) {
  std::set<std::uint64_t> numbers;
  for (const std::string_view name : names) {
    if (!name.starts_with(kGenerationPrefix)) continue;
    const std::string_view digits = name.substr(kGenerationPrefix.size());
    const auto number = parse_number<std::uint64_t>(digits).value_or(0);
    if (name == generation_name(number)) numbers.insert(number);  // not an operator's state-1.old
  }
  return numbers;
}

}  // namespace

struct FileSnapshots::Generation {
  Generation(Disk& on, const std::string& home, std::uint64_t own)
      : disk(on), path(home + "/" + generation_name(own)), number(own) {}
  Generation(const Generation&) = delete;
  Generation(Generation&&) = delete;
  Generation& operator=(const Generation&) = delete;
  Generation& operator=(Generation&&) = delete;
  /// If the removal fails, the next open_directory() repeats it.
  ~Generation() {
    if (is_replaced) (void)disk.remove_tree(path);
  }

  Disk& disk;
  std::string path;
  std::uint64_t number;
  bool is_replaced = false;
};

Result<FileSnapshots> FileSnapshots::open_directory(Disk& disk, const std::string& home) {
  if (auto made = disk.create_directories(home); !made) return std::move(made).error();
  // After a kill between rename and sync, a power cut could still take the newest name back.
  if (auto synced = disk.sync_directory(home); !synced) return std::move(synced).error();
  const std::string staging = home + "/staging";
  // Before 0.8.0, the temporary directories there had bare numbers.
  if (const auto left = disk.list(staging);
      left && !left->empty() && std::ranges::all_of(*left, is_number)) {
    if (auto removed = disk.remove_tree(staging); !removed) return std::move(removed).error();
  }
  auto snapshots = open(disk, staging);
  if (!snapshots) return snapshots;
  const auto names = disk.list(home);
  if (!names) return names.error();

  std::set<std::uint64_t> numbers = generations_among(*names);
  const std::uint64_t newest = numbers.empty() ? 0 : *numbers.rbegin();
  numbers.erase(newest);
  for (const std::uint64_t old : numbers) {
    if (auto removed = disk.remove_tree(home + "/" + generation_name(old)); !removed)
      return std::move(removed).error();
  }
  snapshots->current_ = std::make_shared<Generation>(disk, home, newest);
  if (auto made = disk.create_directories(snapshots->current_->path); !made)
    return std::move(made).error();
  return snapshots;
}

std::shared_ptr<const std::string> FileSnapshots::current() const {
  if (current_ == nullptr) return nullptr;
  return {current_, &current_->path};
}

Result<void> FileSnapshots::make_current(const std::string& path) {
  if (current_ == nullptr)
    return Error(Errc::invalid_argument, "make_current() needs FileSnapshots::open_directory()");
  const std::string home = parent_directory(directory_);
  auto next = std::make_shared<Generation>(*disk_, home, current_->number + 1);
  if (auto renamed = disk_->rename(path, next->path); !renamed) return renamed;
  const auto old = std::exchange(current_, std::move(next));
  auto synced = disk_->sync_directory(home);
  old->is_replaced = synced.has_value();
  return synced;
}

}  // namespace raftkit::storage
