// A founder's part in creating the list of hosts.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "placement/local_host.hpp"

namespace raftkit::placement {

/// An empty founder may have lost its directory, so it creates the list only when all other
/// founders have said that they are empty too. Owner: the engine's strand.
class Founding {
 public:
  explicit Founding(LocalHost& local_host) : local_host_(local_host) {}

  /// Answers the other founders from now on, and starts a stored replica of the list.
  void start();
  void tick();

  [[nodiscard]] Greeting greeting() const;
  /// Returns a sentence that names the founders for which this one waits, or an empty text.
  [[nodiscard]] const std::string& obstacle() const { return obstacle_; }

 private:
  enum class Answer : std::uint8_t { none, asked, empty };

  [[nodiscard]] bool is_due() const;
  [[nodiscard]] bool is_list_elsewhere() const;
  /// Asks the founders that have not answered, and returns their URLs.
  [[nodiscard]] std::string ask_others();
  void wait_for(const std::string& urls);
  void start_list();

  LocalHost& local_host_;
  std::map<NodeId, Answer> answers_;
  std::optional<std::uint64_t> tried_at_;  // the tick of the last attempt to create the list
  std::string obstacle_;
  std::string logged_;
};

}  // namespace raftkit::placement
