#include "control/logbook.hpp"

#include <cstdint>
#include <fstream>
#include <span>

#include "raftkit/disk.hpp"

namespace raftkit::control {

namespace {

constexpr const char* kRunning = "running";
constexpr const char* kLastBackup = "last-backup";

std::vector<Logbook::Time> read_times(const std::string& path) {
  std::vector<Logbook::Time> times;
  std::ifstream file(path);
  for (std::uint32_t seconds = 0; file >> seconds;)
    times.emplace_back(std::chrono::seconds(seconds));
  return times;
}

void write_times(const std::string& path, const std::vector<Logbook::Time>& times) {
  std::string text;
  for (const Logbook::Time each : times)
    text += std::to_string(each.time_since_epoch().count()) + "\n";
  if (const auto file = storage::posix_disk().open_writable(path, storage::Disk::Open::truncate))
    static_cast<void>((*file)->append(std::as_bytes(std::span(text))));
}

}  // namespace

void Logbook::note_start(Time now) {
  {
    const std::lock_guard lock(mutex_);
    backups_ = read_times(directory_ + kLastBackup);
    starts_ = read_times(directory_ + kRunning);
    if (storage::posix_disk().exists(directory_ + kRunning)) starts_.push_back(now);
  }
  write_times(directory_ + kRunning, unclean_starts(now));
}

void Logbook::note_clean_stop() const {
  static_cast<void>(storage::posix_disk().remove_file(directory_ + kRunning));
}

void Logbook::note_backup(Time now) {
  const std::lock_guard lock(mutex_);
  backups_ = {now};
  write_times(directory_ + kLastBackup, backups_);
}

std::vector<Logbook::Time> Logbook::unclean_starts(Time now) const {
  const std::lock_guard lock(mutex_);
  std::vector<Time> recent = starts_;
  std::erase_if(recent, [now](Time each) { return each > now || now - each > kMemoryOfStarts; });
  return recent;
}

std::optional<Logbook::Time> Logbook::last_backup() const {
  const std::lock_guard lock(mutex_);
  return backups_.empty() ? std::nullopt : std::optional(backups_.front());
}

}  // namespace raftkit::control
