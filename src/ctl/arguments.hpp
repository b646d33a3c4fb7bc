// The command line of raftkit-ctl.
#pragma once

#include "control/protocol.hpp"

namespace raftkit::ctl {

struct Arguments {
  control::Request request;
  std::string data_directory;
  std::optional<std::uint64_t> timeout_seconds;
  bool watches = false;
  std::string output;  ///< of --help and the like, after which the tool exits
};

/// Errors: invalid_argument.
[[nodiscard]] Result<Arguments> parse_arguments(const std::vector<std::string>& words);

}  // namespace raftkit::ctl
