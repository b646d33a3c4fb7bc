#include "storage/disk/posix_file.hpp"

#include <algorithm>
#include <array>
#include <fcntl.h>
#include <limits>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include "storage/disk/zero_ahead_file.hpp"

namespace raftkit::storage::posix {

namespace {

/// A bad sector gives EIO, as does a wrong checksum on ZFS and Btrfs. ext4 and XFS report their
/// damaged metadata with the other two.
bool means_lost_data(int number) {
  return number == EIO || number == EUCLEAN || number == EBADMSG;
}

/// Whether creating a file in `directory` fails for lack of space. False if that cannot be tried
/// without leaving a trace.
bool refuses_new_files(const char* directory) {
  const int file = ::open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0);
  if (file < 0) return errno == ENOSPC || errno == EDQUOT;
  ::close(file);
  return false;
}

Errc errc_of(int number) {
  switch (number) {
    case ENOENT:
      return Errc::not_found;
    case EEXIST:
      return Errc::already_exists;
    case ENOSPC:
    case EDQUOT:
    case EMFILE:
    case ENFILE:
      return Errc::out_of_space;
    default:
      return Errc::io_error;
  }
}

Result<std::uint64_t> size_of(const Descriptor& file, const std::string& path) {
  struct stat status{};
  if (::fstat(file.number(), &status) != 0) return system_error("stat", path, errno);
  return static_cast<std::uint64_t>(status.st_size);
}

class PosixWritableFile final : public WritableFile {
 public:
  PosixWritableFile(std::string path, Descriptor file, std::uint64_t size)
      : path_(std::move(path)), file_(std::move(file)), size_(size) {}

  Result<void> append(std::span<const std::byte> bytes) override { return write_at(size_, bytes); }

  Result<void> write_at(std::uint64_t offset, std::span<const std::byte> bytes) override {
    while (!bytes.empty()) {
      const auto count = without_interruption([&] {
        return ::pwrite(file_.number(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
      });
      if (count <= 0) return system_error("write", path_, count < 0 ? errno : EIO);
      const auto written = static_cast<std::size_t>(count);
      bytes = bytes.subspan(written);
      offset += written;
      size_ = std::max(size_, offset);
      note_unsynced(written);
    }
    return {};
  }

  Result<void> preallocate(std::uint64_t size) override {
    if (size <= size_) return {};
    if (const int number = allocate(size); number != 0) {
      // A file system may have extended the file part of the way before it ran out of blocks.
      (void)without_interruption(
          [&] { return ::ftruncate(file_.number(), static_cast<off_t>(size_)); });
      return system_error("reserve disk space for", path_, number);
    }
    size_ = size;
    return {};
  }

  Result<void> truncate(std::uint64_t size) override {
    const int result =
        without_interruption([&] { return ::ftruncate(file_.number(), static_cast<off_t>(size)); });
    if (result != 0) return system_error("truncate", path_, errno);
    size_ = size;
    return {};
  }

  Result<void> sync() override {
    unsynced_bytes_ = 0;
    const int result = without_interruption([&] { return ::fdatasync(file_.number()); });
    if (result != 0) return system_error("fsync", path_, errno);
    return {};
  }

  [[nodiscard]] std::uint64_t size() const override { return size_; }

 private:
  /// A file that is synced after many megabytes, as a table or a snapshot is, would keep the device
  /// from the log's syncs for all that time at once. So the system begins to write it meanwhile;
  /// what fails then is reported by sync().
  void note_unsynced(std::size_t bytes) {
    constexpr std::uint64_t kStepBytes = 512 << 10;
    const std::uint64_t before = std::exchange(unsynced_bytes_, unsynced_bytes_ + bytes);
    if (before / kStepBytes != unsynced_bytes_ / kStepBytes)
      (void)::sync_file_range(file_.number(), 0, 0, SYNC_FILE_RANGE_WRITE);
  }

  /// 0 or an errno.
  [[nodiscard]] int allocate(std::uint64_t size) const {
    // A file system that is asked for more than it has may fill up first and refuse then, and so
    // starve everybody else for a moment.
    struct statvfs status{};
    if (::fstatvfs(file_.number(), &status) == 0 && size - size_ > free_bytes(status))
      return ENOSPC;
    // Not posix_fallocate: where the file system cannot allocate, it writes one byte per block.
    const int result = without_interruption([&] {
      return ::fallocate(
          file_.number(), 0, static_cast<off_t>(size_), static_cast<off_t>(size - size_));
    });
    if (result == 0) return 0;
    return errno == EOPNOTSUPP ? write_zeros(size_, size) : errno;
  }

  [[nodiscard]] int write_zeros(std::uint64_t begin, std::uint64_t end) const {
    static constexpr std::array<std::byte, 65536> kZeros{};
    for (std::uint64_t offset = begin; offset < end;) {
      const auto step = std::min<std::uint64_t>(kZeros.size(), end - offset);
      const auto count = without_interruption([&] {
        return ::pwrite(file_.number(), kZeros.data(), step, static_cast<off_t>(offset));
      });
      if (count <= 0) return count < 0 ? errno : EIO;
      offset += static_cast<std::uint64_t>(count);
    }
    return 0;
  }

  std::string path_;
  Descriptor file_;
  std::uint64_t size_;
  std::uint64_t unsynced_bytes_ = 0;
};

class PosixReadableFile final : public ReadableFile {
 public:
  PosixReadableFile(std::string path, Descriptor file, std::uint64_t size)
      : path_(std::move(path)), file_(std::move(file)), size_(size) {}

  [[nodiscard]] Result<std::size_t> read_at(std::uint64_t offset,
                                            std::span<std::byte> buffer) const override {
    int retries = 2;  // A device also gives EIO while it is reset.
    std::size_t filled = 0;
    while (filled < buffer.size()) {
      const auto count = without_interruption([&] {
        return ::pread(file_.number(),
                       buffer.data() + filled,
                       buffer.size() - filled,
                       static_cast<off_t>(offset + filled));
      });
      if (count < 0 && errno == EIO && retries-- > 0) continue;
      if (count < 0) return read_error("read", path_, errno);
      if (count == 0) break;
      filled += static_cast<std::size_t>(count);
    }
    return filled;
  }

  [[nodiscard]] std::uint64_t size() const override { return size_; }

 private:
  std::string path_;
  Descriptor file_;
  std::uint64_t size_;
};

/// `append` is not O_APPEND: with it, Linux ignores the offset of pwrite.
int flags_of(Disk::Open mode) {
  switch (mode) {
    case Disk::Open::create_new:
      return O_WRONLY | O_CREAT | O_EXCL;
    case Disk::Open::truncate:
      return O_WRONLY | O_CREAT | O_TRUNC;
    case Disk::Open::append:
      return O_WRONLY | O_CREAT;
  }
  return O_WRONLY;
}

}  // namespace

Error system_error(std::string_view verb, const std::string& path, int number) {
  std::string text =
      "cannot " + std::string(verb) + " " + path + ": " + std::generic_category().message(number);
  struct statvfs status{};
  if (number == ENOSPC &&
      ::statvfs((path.substr(0, path.rfind('/') + 1) + ".").c_str(), &status) == 0 &&
      status.f_files != 0 && status.f_favail == 0)
    text += " (the file system has no free inodes)";
  return {errc_of(number), std::move(text)};
}

Error read_error(std::string_view verb, const std::string& path, int number) {
  const Error error = system_error(verb, path, number);
  return means_lost_data(number) ? Error(Errc::corrupt_data, error.message()) : error;
}

std::uint64_t free_bytes(const struct statvfs& status) {
  constexpr auto without_end = std::numeric_limits<std::uint64_t>::max();
  const std::uint64_t blocks = status.f_bavail;
  // Others tell of so many blocks that their bytes do not fit into a number.
  const bool is_told = status.f_blocks != 0 && status.f_frsize != 0;
  if (!is_told || blocks > without_end / status.f_frsize) return without_end;
  return blocks * status.f_frsize;
}

std::uint64_t free_bytes_for_files(const struct statvfs& status, const std::string& directory) {
  constexpr std::uint64_t few_inodes = 256;
  constexpr std::uint64_t bytes_per_inode = std::uint64_t{2} << 20;
  // A file system without a limit may report no inodes at all, or only the used ones.
  const bool is_short = status.f_files != 0 && status.f_favail < few_inodes &&
                        (status.f_favail > 0 || refuses_new_files(directory.c_str()));
  return is_short ? std::min<std::uint64_t>(free_bytes(status), status.f_favail * bytes_per_inode)
                  : free_bytes(status);
}

Descriptor::~Descriptor() {
  if (is_open()) ::close(number_);
}

Descriptor open_descriptor(const std::string& path, int flags) {
  constexpr mode_t kOwnerOnly = 0600;
  return Descriptor(
      without_interruption([&] { return ::open(path.c_str(), flags | O_CLOEXEC, kOwnerOnly); }));
}

Result<std::unique_ptr<WritableFile>> open_writable(const std::string& path, Disk::Open mode) {
  Descriptor file = open_descriptor(path, flags_of(mode));
  if (!file.is_open()) return system_error("open", path, errno);
  const auto size = size_of(file, path);
  if (!size) return size.error();
  return make_zero_ahead_file(std::make_unique<PosixWritableFile>(path, std::move(file), *size));
}

Result<std::unique_ptr<ReadableFile>> open_readable(const std::string& path) {
  // O_NONBLOCK has no effect on a file, and keeps a pipe without a writer from blocking.
  Descriptor file = open_descriptor(path, O_RDONLY | O_NONBLOCK);
  if (!file.is_open()) return read_error("open", path, errno);
  if (::lseek(file.number(), 0, SEEK_CUR) < 0 && errno == ESPIPE)
    return Error(Errc::io_error, path + " is a pipe; save its content to a file, and use that");
  const auto size = size_of(file, path);
  if (!size) return size.error();
  return std::make_unique<PosixReadableFile>(path, std::move(file), *size);
}

}  // namespace raftkit::storage::posix
