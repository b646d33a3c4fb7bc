#include "jepsen-lite/machines.hpp"

#include <filesystem>
#include <fstream>
#include <sys/mount.h>

#include "jepsen-lite/unavailable.hpp"

namespace raftkit::jepsen {

namespace {

/// Another process must never read half of it.
void write(const std::string& path, const std::string& text) {
  const std::string fresh = path + ".new";
  std::ofstream(fresh) << text;
  std::filesystem::rename(fresh, path);
}

/// Debian keeps it in a directory for each architecture.
std::string find_libfaketime() {
  for (const auto& entry : std::filesystem::directory_iterator("/usr/lib")) {
    const auto library = entry.path() / "faketime/libfaketimeMT.so.1";
    if (std::filesystem::exists(library)) return library;
  }
  throw Unavailable("there is no libfaketime (Debian package faketime)");
}

std::string find_slow_disk() {
#ifdef JEPSEN_SLOW_DISK
  return std::filesystem::read_symlink("/proc/self/exe").replace_filename(JEPSEN_SLOW_DISK);
#else
  throw Unavailable("a sanitizer wants to be loaded before other libraries");
#endif
}

}  // namespace

Machines::Machines(const std::string& directory, std::size_t members)
    : directory_(std::filesystem::absolute(directory)), members_(members) {
  PowerDisk::keep_mounts_private();
  // First, as certificates are for addresses.
  try {
    network_.emplace(members_);
  } catch (const Unavailable& missing) {
    why_no_network_ = missing.what();
  }
}

void Machines::provide(Equipment equipment) {
  switch (equipment) {
    case Equipment::none:
      return;
    case Equipment::network:
      if (!network_) throw Unavailable(why_no_network_);
      return;
    case Equipment::disks:
      return provide_disks();
    case Equipment::network_and_disks:
      provide(Equipment::network);
      return provide_disks();
    case Equipment::slow_disks:
      return provide_slow_disks();
    case Equipment::clocks:
      return provide_clocks();
    case Equipment::certificates: {
      const auto hosts = addresses();
      certificates_.emplace(
          directory_ + "/certificates",
          hosts.empty() ? std::vector<std::string>(members_, "127.0.0.1") : hosts);
      return;
    }
  }
}

void Machines::provide_disks(std::uintmax_t bytes) {
  if (!disks_.empty()) return;
  std::vector<std::unique_ptr<PowerDisk>> disks;
  for (std::size_t member = 0; member < members_; ++member)
    disks.push_back(
        std::make_unique<PowerDisk>(path("image", member), path("disk", member), bytes));
  disks_ = std::move(disks);
}

void Machines::provide_slow_disks() {
  preloaded_.push_back(find_slow_disk());
  for (std::size_t member = 0; member < members_; ++member)
    slow_disk_down(member, std::chrono::milliseconds(0));
}

void Machines::provide_clocks() {
  (void)find_slow_disk();  // for the same reason
  const std::string library = find_libfaketime();
  // The library leaves something there of each process that is killed.
  if (mount("tmpfs", "/dev/shm", "tmpfs", 0, nullptr) != 0)
    throw Unavailable("cannot mount a file system (are you root?)");
  for (std::size_t member = 0; member < members_; ++member)
    set_clock(member, std::chrono::seconds(0));
  preloaded_.push_back(library);
}

std::vector<std::string> Machines::addresses() const {
  std::vector<std::string> addresses;
  for (std::size_t member = 0; network_ && member < members_; ++member)
    addresses.push_back(Network::address(member));
  return addresses;
}

void Machines::equip(std::size_t member, Launch& launch) const {
  if (network_) launch.network = network_->name_space(member);
  if (!disks_.empty()) launch.flags["data-dir"] = path("disk", member) + "/data";
  if (certificates_) certificates_->add_flags(member, launch.flags);
  std::string libraries;
  for (const std::string& library : preloaded_)
    libraries += (libraries.empty() ? "" : ":") + library;
  if (libraries.empty()) return;
  launch.environment = {"LD_PRELOAD=" + libraries,
                        "SLOW_DISK=" + path("sync", member),
                        "SLOW_LOG=" + directory_ + "/slow-log",
                        "FAKETIME_TIMESTAMP_FILE=" + path("clock", member),
                        "FAKETIME_NO_CACHE=1",
                        "FAKETIME_DONT_FAKE_MONOTONIC=1"};
}

void Machines::slow_disk_down(std::size_t member, std::chrono::milliseconds sync) const {
  write(path("sync", member), std::to_string(sync.count()));
}

void Machines::slow_logs_down(std::chrono::milliseconds time) const {
  write(directory_ + "/slow-log", std::to_string(time.count()));
}

void Machines::hang_disk(std::size_t member) const {
  write(path("sync", member), "-1");
}

void Machines::set_clock(std::size_t member, std::chrono::seconds offset) const {
  write(path("clock", member), (offset.count() < 0 ? "" : "+") + std::to_string(offset.count()));
}

}  // namespace raftkit::jepsen
