#include "service/standard_input.hpp"

#include <cerrno>
#include <poll.h>
#include <unistd.h>

#include "raftkit/config.hpp"

namespace raftkit::serving {

StandardInput::StandardInput()
    : is_supervised_(::getpid() == 1 || config::process_environment().contains("NOTIFY_SOCKET")) {}

StandardInput::int_type StandardInput::underflow() {
  constexpr int milliseconds_per_look = 100;
  for (pollfd input{STDIN_FILENO, POLLIN, 0}; !has_ended_;) {
    if (::poll(&input, 1, milliseconds_per_look) <= 0) continue;
    const auto count = ::read(STDIN_FILENO, buffer_.data(), buffer_.size());
    if (count > 0) {
      setg(buffer_.data(), buffer_.data(), std::next(buffer_.data(), count));
      return traits_type::to_int_type(buffer_.front());
    }
    if (count < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (!is_supervised_) break;
    input.fd = -1;  // poll() then only waits.
  }
  return traits_type::eof();
}

}  // namespace raftkit::serving
