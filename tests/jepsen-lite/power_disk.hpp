// A disk whose power can be cut while servers write to it, and that can be full.
#pragma once

#include <cstdint>
#include <string>

namespace raftkit::jepsen {

/// An ext4 file system in a file, mounted at a directory. Owner: one thread.
class PowerDisk {
 public:
  /// The image is sparse, so little of this is used.
  static constexpr std::uintmax_t kUsualBytes = std::uintmax_t{3} << 30;

  /// Keeps this process's mounts from all others; they end with it. A container that starts
  /// meanwhile would copy them, and hold on to a file system that is cut: restore() would get that
  /// one again. To be called before the first thread starts.
  static void keep_mounts_private();

  /// Throws Unavailable.
  PowerDisk(std::string image, std::string directory, std::uintmax_t bytes = kUsualBytes);
  PowerDisk(const PowerDisk&) = delete;
  PowerDisk& operator=(const PowerDisk&) = delete;
  ~PowerDisk();  // unmounts it

  /// From now on nothing reaches the disk, and every access fails. What the file system had not
  /// written is lost; what a sync has returned for is there.
  void cut();
  /// Mounts it again, with what the file system's recovery finds. All files must be closed.
  void restore();

  /// Something else takes all the room that there is.
  void fill();
  void make_room();

 private:
  [[nodiscard]] bool mount();
  void unmount();
  [[nodiscard]] std::string ballast() const { return directory_ + "/ballast"; }

  std::string image_;
  std::string directory_;
};

}  // namespace raftkit::jepsen
