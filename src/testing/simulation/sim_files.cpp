#include "testing/simulation/sim_files.hpp"

#include <utility>

#include "raftkit/host_types.hpp"
#include "raftkit/storage.hpp"

#include "storage/leveldb/leveldb_log.hpp"
#include "storage/snapshots/group_directory.hpp"
#include "storage/wal/log.hpp"
#include "testing/check.hpp"

namespace raftkit::testing {

namespace {

constexpr std::uint64_t kReserve = std::uint64_t{8} << 20;
constexpr const char* kLog = "member/log";
constexpr const char* kGroups = "member/groups";

Survivors draw_survivors(base::Random& random) {
  return static_cast<Survivors>(random.below(static_cast<std::uint32_t>(Survivors::all) + 1));
}

}  // namespace

SimFiles::SimFiles(SimLogKind kind, const DiskImage& image, OnDamage on_damage)
    : kind_(kind), on_damage_(on_damage) {
  static_cast<void>(disk_.create_directories(kLog));
  for (GroupId group; group.value < kMostSimGroups; ++group.value)
    static_cast<void>(disk_.create_directories(snapshot_directory(group)));
  static_cast<void>(disk_.create_directories(snapshot_directory(kHostListGroup)));
  restore(image);
}

/// A single Node uses the same place, so that a host finds its snapshots after an upgrade.
std::string SimFiles::snapshot_directory(GroupId group) {
  return storage::group_directory(kGroups, group) + "/snapshots";
}

Result<std::unique_ptr<SnapshotStore>> SimFiles::open_snapshots(GroupId group) {
  return storage::open_file_snapshot_store(disk_, snapshot_directory(group));
}

Result<std::unique_ptr<GroupStores>> SimFiles::open_group_stores() {
  return storage::open_file_group_stores(disk_, kGroups);
}

std::uint64_t SimFiles::largest_segment() {
  std::uint64_t largest = 0;
  for (const std::string& path : disk_.files())
    largest = std::max(largest, *disk_.file_size(path));
  return largest;
}

void SimFiles::work() {
  while (!background_.empty()) {
    const auto next = std::move(background_.front());
    background_.pop_front();
    next();
  }
}

std::size_t SimFiles::lose_power(base::Random& random) {
  close();
  // One after the other: compilers differ in which argument they look at first.
  const std::uint64_t seed = random.next();
  disk_.lose_power(seed, draw_survivors(random));
  // Damage must keep off the last write, which no log can tell from a torn one. After a recovery
  // has synced the file, the disk no longer knows which sectors that write changed.
  image_ = disk_.image();
  disk_.set_capacity(capacity_);
  constexpr std::uint32_t most_changes = 40;  // that recovery needs
  std::size_t interrupted = 0;
  base::Random own(seed ^ 0x9ec07e9);
  while (own.below(4) == 0) {
    disk_.fail_after(own.below(most_changes));
    if (!try_open() || !open_snapshots({})) ++interrupted;
    close();
    const std::uint64_t again = own.next();
    disk_.lose_power(again, draw_survivors(own));
  }
  if (disk_.is_damaged()) {
    static_cast<void>(try_open());
  } else {
    open();
  }
  return interrupted;
}

void SimFiles::restore(const DiskImage& image) {
  close();
  disk_.restore(image);
}

Result<SimFiles::Content> SimFiles::read_all(GroupId group) {
  Content content;
  auto loaded = log_->load(group);
  if (!loaded) return std::move(loaded).error();
  content.log = *std::move(loaded);
  const LoadedLog held = content.log.value_or(LoadedLog{});
  for (Index next = held.base.index + 1; next <= held.last;) {
    const auto part = log_->read({.group = group,
                                  .first = next,
                                  .last = held.last,
                                  .max_bytes = std::size_t{1} << 30,
                                  .accepts_lost = true});
    if (!part) return part.error();
    content.entries.insert(content.entries.end(), part->begin(), part->end());
    next = part->back().id.index + 1;
  }
  auto snapshots = read_snapshots(group);
  if (!snapshots) return std::move(snapshots).error();
  content.snapshots = *std::move(snapshots);
  return content;
}

Result<SimFiles::Snapshots> SimFiles::read_snapshots(GroupId group) {
  Snapshots found;
  const auto store = open_snapshots(group);
  if (!store) return store.error();
  const auto stored = (*store)->list();
  if (!stored) return stored.error();
  for (const SnapshotMeta& meta : *stored) {
    auto source = (*store)->open(meta.last);
    if (!source) return std::move(source).error();
    std::vector<std::byte> buffer(std::size_t{64} << 10);
    std::string& content = found[meta.last];
    while (true) {
      const auto count = (*source)->read(buffer);
      if (!count) return count.error();
      if (*count == 0) break;
      content.append(reinterpret_cast<const char*>(buffer.data()), *count);
    }
  }
  return found;
}

void SimFiles::fill() {
  // At times entries would leave less than the reserve, at times a write-ahead log's next segment.
  // At times even freeing segments does not help.
  const bool is_for_segments = kind_ == SimLogKind::wal && numbers_.below(2) == 0;
  const std::uint64_t lacking = numbers_.below(2) == 0 ? 1 : kReserve / 2;
  const std::uint64_t left = is_for_segments ? kReserve + kSegmentBytes - 1 : kReserve - lacking;
  disk_.set_capacity(capacity_ - *disk_.free_bytes("") + left);
}

void SimFiles::set_size(std::uint64_t bytes) {
  capacity_ = kReserve + bytes;
  make_room();
}

std::uint64_t SimFiles::room() {
  const auto free = disk_.free_bytes("");
  return free ? std::max(*free, kReserve) - kReserve : 0;
}

void SimFiles::make_room() {
  disk_.set_capacity(capacity_);
}

void SimFiles::open() {
  const auto opened = try_open();
  require(opened.has_value(),
          "storage: the stores cannot be opened: ",
          opened ? std::string() : opened.error().message());
}

Result<std::unique_ptr<LogStorage>> SimFiles::open_log() {
  const storage::Background background = [this](std::function<void()> work) {
    background_.push_back(std::move(work));
  };
  switch (kind_) {
    case SimLogKind::memory:
      return std::unique_ptr<LogStorage>();
    case SimLogKind::leveldb:
      return storage::open_leveldb_log(
          disk_,
          {.directory = kLog, .write_buffer_bytes = kSegmentBytes, .reserve_bytes = kReserve},
          background);
    case SimLogKind::wal:
      return storage::open_wal_log(
          disk_,
          {.directory = kLog,
           .segment_bytes = kSegmentBytes,
           .reserve_bytes = kReserve,
           .window_bytes = kSegmentBytes / 4,
           .drop_damaged_segments = on_damage_ == OnDamage::repair},
          {.background = background, .draw = [this] { return numbers_.next(); }});
  }
  return Errc::invalid_argument;
}

Result<void> SimFiles::try_open() {
  auto log = open_log();
  if (!log) {
    background_.clear();  // it was the log's
    return std::move(log).error();
  }
  log_ = *std::move(log);
  work();
  return {};
}

void SimFiles::close() {
  work();
  log_.reset();
}

}  // namespace raftkit::testing
