// To be preloaded: a disk that is wearing out. It obeys the file that FAILING_READS names.
// While that file is empty, one read of ten fails, of those of a database's tables.
// While it holds "OFFSET PATH", the sector of PATH that holds OFFSET is unreadable.
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

constexpr int kReadsPerFailure = 10;

constexpr off_t kSectorBytes = 4096;

std::string path_of(int file) {
  const std::string link = "/proc/self/fd/" + std::to_string(file);
  std::string path(PATH_MAX, '\0');
  const ssize_t size = ::readlink(link.c_str(), path.data(), path.size());
  path.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
  return path;
}

/// Returns the errno of a read of [begin, end), or 0.
int failure_of(int file, off_t begin, off_t end) {
  static const char* const flag =
      std::getenv("FAILING_READS");  // NOLINT(concurrency-mt-unsafe): once
  static std::atomic<int> reads = 0;
  if (flag == nullptr || ::access(flag, F_OK) != 0) return 0;
  off_t sector = 0;
  std::string path;
  if (std::ifstream order(flag); std::getline(order >> sector >> std::ws, path)) {
    sector -= sector % kSectorBytes;
    return begin < sector + kSectorBytes && end > sector && path_of(file) == path ? EIO : 0;
  }
  if (!path_of(file).ends_with(".ldb")) return 0;
  const int count = ++reads;
  if (count % kReadsPerFailure != 0) return 0;
  // EIO passes when the read is repeated. A network disk may also time out.
  return count / kReadsPerFailure % 2 == 0 ? EIO : ETIMEDOUT;
}

}  // namespace

extern "C" {
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the system's are reserved
ssize_t pread64(int file, void* buffer, size_t size, off_t offset) {
  const int before = errno;
  if (const int failure = failure_of(file, offset, offset + static_cast<off_t>(size))) {
    errno = failure;
    return -1;
  }
  errno = before;
  return ::syscall(SYS_pread64, file, buffer, size, offset);
}
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
ssize_t pread(int file, void* buffer, size_t size, off_t offset) {
  return pread64(file, buffer, size, offset);
}
}
