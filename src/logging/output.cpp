#include "logging/output.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include "logging/write_without_signal.hpp"

namespace raftkit::logging {

namespace {

ssize_t write_some(int descriptor, std::string_view text) {
  const ssize_t sent =
      ::send(descriptor, text.data(), text.size(), MSG_DONTWAIT | MSG_NOSIGNAL);  // the journal's
  return sent < 0 && errno == ENOTSOCK ? write_without_signal(descriptor, text) : sent;
}

bool is_ready(int descriptor, std::chrono::milliseconds limit) {
  pollfd place{descriptor, POLLOUT, 0};
  return ::poll(&place, 1, static_cast<int>(limit.count())) > 0;
}

int open_file(const std::string& path) {
  std::error_code ignored;  // opening the file says it better
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  constexpr int flags = O_CREAT | O_APPEND | O_CLOEXEC | O_NOCTTY | O_NONBLOCK;
  constexpr mode_t mode = 0666;
  const int descriptor = ::open(path.c_str(), O_WRONLY | flags, mode);
  // A named pipe that is not read yet: as its own reader, too, this need not wait for another.
  const bool lacks_reader = descriptor < 0 && errno == ENXIO;
  return lacks_reader ? ::open(path.c_str(), O_RDWR | flags, mode) : descriptor;
}

}  // namespace

Result<Output> Output::open(const std::string& name) {
  if (name == "stderr" || name == "stdout") {
    const int descriptor = name == "stderr" ? STDERR_FILENO : STDOUT_FILENO;
    // If it is closed, the next file to be opened gets its number, and must not get the lines.
    const bool is_closed = ::fcntl(descriptor, F_GETFD) < 0;
    return Output(name, is_closed ? -1 : descriptor);
  }
  const int descriptor = open_file(name);
  if (descriptor < 0) return Error(Errc::io_error, std::generic_category().message(errno));
  return Output(name, descriptor);
}

/// systemd names the device and the inode of the stream that it has connected.
bool Output::is_journal() const {
  const char* const stream = std::getenv("JOURNAL_STREAM");  // NOLINT(concurrency-mt-unsafe)
  struct stat own = {};
  return stream != nullptr && ::fstat(descriptor_, &own) == 0 &&
         stream == std::to_string(own.st_dev) + ":" + std::to_string(own.st_ino);
}

Output::Output(Output&& other) noexcept
    : name_(std::move(other.name_)),
      descriptor_(std::exchange(other.descriptor_, -1)),
      lost_(other.lost_),
      reason_(other.reason_),
      is_torn_(other.is_torn_) {}

Output::~Output() {
  // The standard streams are the program's.
  if (descriptor_ > STDERR_FILENO) ::close(descriptor_);
}

bool Output::is_file() const {
  struct stat status{};
  return ::fstat(descriptor_, &status) == 0 && S_ISREG(status.st_mode);
}

void Output::write(std::string_view line) {
  if (descriptor_ < 0) return;
  const std::string whole = (is_torn_ ? "\n" : "") + std::string(line);
  std::string_view rest = whole;
  while (!rest.empty()) {
    // A pipe that is ready takes so much without waiting.
    const std::string_view piece =
        rest.size() > PIPE_BUF && is_file() ? rest : rest.substr(0, PIPE_BUF);
    errno = EAGAIN;
    const auto wait = [this](std::chrono::milliseconds limit) {
      return is_ready(descriptor_, limit);
    };
    const bool may_write = wait({}) || (lost_ == 0 && patience_.spend(wait));
    const ssize_t count = may_write ? write_some(descriptor_, piece) : -1;
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) {
      reason_ = errno;
      const auto lines = std::ranges::count(rest.substr(rest.size() > line.size() ? 1 : 0), '\n');
      lost_ += std::max<std::size_t>(1, static_cast<std::size_t>(lines));
      return;
    }
    rest.remove_prefix(static_cast<std::size_t>(count));
    is_torn_ = !rest.empty();
  }
  lost_ = 0;
}

std::string Output::reason() const {
  return reason_ == EAGAIN ? "its reader is not consuming the output"
                           : std::generic_category().message(reason_);
}

}  // namespace raftkit::logging
