#include "rocks/level_sizes.hpp"

#include <algorithm>
#include <cmath>

namespace raftkit::rocks {

namespace {

constexpr std::uint64_t kLeastLevelBytes = std::uint64_t{1} << 20;
constexpr std::uint64_t kUsualLevelBytes = std::uint64_t{256} << 20;
constexpr std::uint64_t kUsualFileBytes = std::uint64_t{64} << 20;

/// Small files grow from level to level, because each of them takes a descriptor.
int growth_of_files(std::uint64_t first_level_bytes) {
  if (first_level_bytes <= 4 * kLeastLevelBytes) return 4;
  return first_level_bytes <= 32 * kLeastLevelBytes ? 2 : 1;
}

}  // namespace

/// With dynamic sizes, a smaller first level only adds levels on top, and moves no data.
void LevelSizes::take_over(rocksdb::ColumnFamilyDescriptor& family) {
  rocksdb::ColumnFamilyOptions& options = family.options;
  if (options.compaction_style != rocksdb::kCompactionStyleLevel ||
      options.disable_auto_compactions || options.max_bytes_for_level_base != kUsualLevelBytes ||
      options.target_file_size_base != kUsualFileBytes || options.target_file_size_multiplier != 1)
    return;
  options.level_compaction_dynamic_level_bytes = true;
  families_[family.name] = {static_cast<double>(options.level0_file_num_compaction_trigger),
                            kUsualLevelBytes};
}

void LevelSizes::on_flushed(const std::string& family, std::uint64_t bytes) {
  const auto found = families_.find(family);
  if (found == families_.end()) return;
  Family& own = found->second;
  const double fitting = std::clamp<double>(
      static_cast<double>(bytes) * own.flushes_per_compaction, kLeastLevelBytes, kUsualLevelBytes);
  const std::lock_guard lock(mutex_);
  own.wanted_bytes = own.wanted_bytes == 0 ? fitting : std::sqrt(own.wanted_bytes * fitting);
  is_due_ = true;
}

/// Each change writes the file OPTIONS, which a family that fits into its first level can spare.
void LevelSizes::maybe_adjust(const OpenDatabase& database) {
  if (!is_due_.exchange(false)) return;
  for (auto& [name, own] : families_) {
    std::unique_lock lock(mutex_);
    const auto wanted = static_cast<std::uint64_t>(own.wanted_bytes);
    lock.unlock();
    rocksdb::ColumnFamilyHandle* const handle = database.families.at(name);
    std::uint64_t stored = 0;
    database.db->GetIntProperty(handle, rocksdb::DB::Properties::kLiveSstFilesSize, &stored);
    const bool is_large = wanted > 0 && 2 * wanted < std::min(own.first_level_bytes, stored);
    if (!is_large && wanted < 2 * own.first_level_bytes) continue;
    own.first_level_bytes = wanted;
    const auto changed = database.set_options(
        handle,
        {{"max_bytes_for_level_base", std::to_string(wanted)},
         {"target_file_size_base", std::to_string(std::min(wanted / 2, kUsualFileBytes))},
         {"target_file_size_multiplier", std::to_string(growth_of_files(wanted))}});
    if (!changed) return;
  }
}

}  // namespace raftkit::rocks
