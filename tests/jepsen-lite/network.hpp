// A network with fault injection, in which each member has its own host.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "jepsen-lite/switch.hpp"

namespace raftkit::jepsen {

/// Network namespaces with a TAP device each, and a switch between them. The last host is that of
/// this process. Nothing outside is touched, and all of it ends with the process.
class Network {
 public:
  /// Takes the calling thread, and those that it will start, out of the machine's network. Throws
  /// Unavailable.
  explicit Network(std::size_t members);
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;
  Network(Network&&) = delete;
  Network& operator=(Network&&) = delete;
  ~Network();

  [[nodiscard]] static std::string address(std::size_t host);
  /// For setns().
  [[nodiscard]] int name_space(std::size_t host) const { return name_spaces_[host]; }
  [[nodiscard]] Switch& links() { return *switch_; }

 private:
  void add_host();

  std::vector<int> name_spaces_;
  std::vector<int> devices_;
  std::optional<Switch> switch_;
};

}  // namespace raftkit::jepsen
