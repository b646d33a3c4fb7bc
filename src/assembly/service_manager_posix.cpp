#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <fstream>
#include <string>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <system_error>
#include <unistd.h>

#include "raftkit/result.hpp"

#include "assembly/service_manager.hpp"

namespace raftkit::assembly {

namespace {

// systemd ends a service whose READY=1 is lost, so a busy systemd is worth a wait.
constexpr timeval kNotifyTimeout{5, 0};

/// Returns 0 or an errno.
int send_datagram(const sockaddr_un& target, socklen_t target_size, std::string_view text) {
  const int sender = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (sender < 0) return errno;
  (void)::setsockopt(sender, SOL_SOCKET, SO_SNDTIMEO, &kNotifyTimeout, sizeof kNotifyTimeout);
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the socket API requires it
  const auto* const to = reinterpret_cast<const sockaddr*>(&target);
  int error = EINTR;
  while (error == EINTR)
    error = ::sendto(sender, text.data(), text.size(), 0, to, target_size) < 0 ? errno : 0;
  ::close(sender);
  return error;
}

Result<void> send_state(std::string_view address, std::string_view state) {
  const bool is_abstract = address.starts_with('@');
  if (!is_abstract && !address.starts_with('/'))
    return Error(Errc::invalid_option, "the address must begin with / or @");
  sockaddr_un target{};
  // A path ends with a zero byte. An abstract name begins with one, and its length counts.
  const std::size_t end_bytes = is_abstract ? 0 : 1;
  const std::size_t max_bytes = sizeof target.sun_path - end_bytes;
  if (address.size() > max_bytes)
    return Error(Errc::invalid_option,
                 "the address can have at most " + std::to_string(max_bytes) + " bytes");
  target.sun_family = AF_UNIX;
  address.copy(std::data(target.sun_path), address.size());
  if (is_abstract) target.sun_path[0] = '\0';
  const std::size_t size = offsetof(sockaddr_un, sun_path) + address.size() + end_bytes;
  const int error = send_datagram(target, static_cast<socklen_t>(size), state);
  if (error == 0) return {};
  return Error(Errc::io_error, std::generic_category().message(error));
}

}  // namespace

void notify_service_manager(const char* address, std::string_view state, LogSink& log) {
  if (address == nullptr || *address == '\0') return;
  const auto sent = send_state(address, state);
  if (sent) return;
  log.log(LogLevel::warn,
          "service_manager_not_notified",
          "cannot report the state to the service manager: correct NOTIFY_SOCKET, or unset it if "
          "there is no service manager",
          {{"socket", address}, {"state", std::string(state)}, {"error", sent.error().message()}});
}

std::uint64_t transferred_bytes() {
  std::string name;
  std::uint64_t read = 0;
  std::uint64_t written = 0;
  std::ifstream("/proc/self/io") >> name >> read >> name >> written;
  return read + written;
}

std::string start_report(const std::string& text, bool may_progress, std::uint64_t bytes) {
  constexpr std::uint64_t idle_bytes = 16 << 10;
  std::string report = "STATUS=" + text;
  std::ranges::replace(report, '\n', ' ');  // A line break would begin another state.
  return may_progress && bytes > idle_bytes ? report + "\nEXTEND_TIMEOUT_USEC=30000000" : report;
}

}  // namespace raftkit::assembly
