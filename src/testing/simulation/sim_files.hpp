// The production stores of a simulated node, and the disk that they are on.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/group_stores.hpp"
#include "raftkit/log_storage.hpp"
#include "raftkit/snapshot.hpp"

#include "base/random.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::testing {

inline constexpr std::size_t kMostSimGroups = 16;

/// With `memory`, only snapshots are on the disk, and SimLog's model stands for the log.
enum class SimLogKind : std::uint8_t { memory, leveldb, wal };

/// Owner: SimLog.
class SimFiles {
 public:
  /// The least that the logs take for what they write at a time: much happens then.
  static constexpr std::size_t kSegmentBytes = std::size_t{64} << 10;

  enum class OnDamage : std::uint8_t { refuse, repair };

  explicit SimFiles(SimLogKind kind, OnDamage on_damage = OnDamage::refuse)
      : kind_(kind), on_damage_(on_damage) {
    open();
  }
  /// Closed.
  SimFiles(SimLogKind kind, const DiskImage& image, OnDamage on_damage = OnDamage::refuse);
  ~SimFiles() { close(); }  // the database waits for its own work
  SimFiles(const SimFiles&) = delete;
  SimFiles& operator=(const SimFiles&) = delete;

  [[nodiscard]] static std::string snapshot_directory(GroupId group);
  [[nodiscard]] SimLogKind kind() const { return kind_; }
  [[nodiscard]] LogStorage& log() { return *log_; }
  [[nodiscard]] Result<std::unique_ptr<SnapshotStore>> open_snapshots(GroupId group);
  [[nodiscard]] Result<std::unique_ptr<GroupStores>> open_group_stores();
  /// A segment is longer than kSegmentBytes if a single write was.
  [[nodiscard]] std::uint64_t largest_segment();
  [[nodiscard]] MemoryDisk& disk() { return disk_; }
  [[nodiscard]] bool is_open() const { return log_ != nullptr; }
  /// Errors: those of the stores, which are closed then.
  [[nodiscard]] Result<void> try_open();

  /// The log's own work, for which it has no thread here.
  void work();
  /// Perhaps more than once: also while the stores recover. Returns how often they were
  /// interrupted. They are open afterwards, unless something is damaged.
  std::size_t lose_power(base::Random& random);
  /// What was on the disk after that, before the stores recovered.
  [[nodiscard]] const DiskImage& image() const { return image_; }
  /// The same disk with something else on it; closed.
  void restore(const DiskImage& image);

  using Snapshots = std::map<EntryId, std::string>;
  /// Whatever the log and the snapshots say when all of it is read.
  struct Content {
    std::optional<LoadedLog> log;
    std::vector<Entry> entries;
    Snapshots snapshots;
  };
  [[nodiscard]] Result<Content> read_all(GroupId group);
  /// So that a batch with entries is refused, and everything else has room.
  void fill();
  void make_room();
  /// Leaves the disk only so many bytes beside the log's reserve, from now on.
  void set_size(std::uint64_t bytes);
  /// Returns the free bytes beside that reserve.
  [[nodiscard]] std::uint64_t room();

 private:
  void open();
  void close();
  [[nodiscard]] Result<std::unique_ptr<LogStorage>> open_log();
  [[nodiscard]] Result<Snapshots> read_snapshots(GroupId group);

  const SimLogKind kind_;
  const OnDamage on_damage_;
  MemoryDisk disk_;
  std::uint64_t capacity_ = std::uint64_t{1} << 40;
  DiskImage image_;
  base::Random numbers_{0x3a11};  // of logs and of their lives
  std::deque<std::function<void()>> background_;
  std::unique_ptr<LogStorage> log_;
};

}  // namespace raftkit::testing
