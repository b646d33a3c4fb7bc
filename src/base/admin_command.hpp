// A message suffix that shows the operator which command to run.
#pragma once

#include <string>

namespace raftkit::base {

/// ": TOOL ARGUMENTS", or nothing if the program has no tool (TcpTransportOptions::admin_tool).
/// The sentence before it must therefore say in words what the operator has to do.
[[nodiscard]] inline std::string admin_command(const std::string& tool,
                                               const std::string& arguments) {
  return tool.empty() ? std::string() : ": " + tool + " " + arguments;
}

}  // namespace raftkit::base
