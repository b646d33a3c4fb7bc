// Speaks to a Service as raftkit-ctl does.
#pragma once

#include <unistd.h>

#include "base/records.hpp"
#include "control/local_socket.hpp"
#include "control/protocol.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test {

/// Returns all bytes of the replies.
inline std::string send_order(const Services& services,
                              std::size_t member,
                              const control::Request& request) {
  const auto socket = control::connect_locally(services.member(member).member.data_dir);
  if (!socket) return socket.error().message();
  const std::string frame = control::frame_of(base::encode_record(request));
  CHECK(::write(*socket, frame.data(), frame.size()) > 0);
  std::string replies;
  for (char next = 0; ::read(*socket, &next, 1) == 1;)
    replies += next;
  ::close(*socket);
  return replies;
}

/// Sends a command for group 0.
inline std::string ctl(const Services& services,
                       std::size_t member,
                       const std::vector<std::string>& words,
                       bool discards_data = false,
                       bool is_confirmed = true) {
  return send_order(services,
                    member,
                    {.words = words,
                     .group = GroupId{0},
                     .is_confirmed = is_confirmed,
                     .discards_data = discards_data});
}

}  // namespace raftkit::test
