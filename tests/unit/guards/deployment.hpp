// One group on real files and TCP, started in any of the four ways that raftkit offers.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "support/launched_members.hpp"
#include "unit/host/parts.hpp"

namespace raftkit::test::guards {

enum class Path : std::uint8_t { node, launch, host, launch_host };

inline constexpr GroupId kGroup{7};

/// How one member starts.
struct Setup {
  std::size_t founders = 3;
  bool has_witness = false;  ///< member 2 is one
  std::function<std::unique_ptr<StateMachine>()> machine = [] {
    return std::make_unique<TextMachine>();
  };
  std::function<void(NodeOptions&)> tune = [](NodeOptions&) {};
  SeedFactory seed = {};                   ///< not for Path::node
  bool forces = false;                     ///< not for Path::node
  std::shared_ptr<LogSink> log = nullptr;  ///< null: Deployment::log()
  std::shared_ptr<MetricsSink> metrics = nullptr;
  HealthOptions health = {};
};

class Deployment : public LaunchedMembers {
 public:
  explicit Deployment(Path path)
      : LaunchedMembers({.members = kMembers, .threads = 2}), path_(path) {}

  /// Stops the member first if it runs.
  [[nodiscard]] Result<void> start(std::size_t member, Setup setup);
  /// Starts all founders, and waits until each has published itself.
  void found(const Setup& setup);
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): it also stops a bare Node
  void stop(std::size_t member);
  /// Selects Member::store for the next start on Path::node or Path::host. 0 is the original.
  void use_store(std::size_t member, std::uint64_t number) { wipes_.at(member) = number; }
  /// Stops the member, and deletes its data.
  void wipe(std::size_t member);
  [[nodiscard]] error_code propose(std::size_t member, const std::string& command);
  [[nodiscard]] bool commits(std::size_t member, const std::string& command);
  /// Waits until the member has failed.
  [[nodiscard]] Error failure(std::size_t member);

  [[nodiscard]] Path path() const { return path_; }
  [[nodiscard]] bool is_hosted() const { return path_ == Path::host || path_ == Path::launch_host; }
  [[nodiscard]] Node& node(std::size_t member) { return LaunchedMembers::node(member, kGroup); }
  [[nodiscard]] TextMachine& machine(std::size_t member) {
    return dynamic_cast<TextMachine&>(state_machine(member, kGroup));
  }

 private:
  static constexpr std::size_t kMembers = 5;

  [[nodiscard]] Member described(std::size_t member) const;
  [[nodiscard]] std::unique_ptr<LogStorage> open_log(std::size_t member);
  [[nodiscard]] TransportFactory transport(std::size_t member) const;
  void make_founder(NodeOptions& options, std::size_t member, const Setup& setup);
  Result<void> create_node(std::size_t member, const Setup& setup);
  Result<void> launch_member(std::size_t member, const Setup& setup);
  Result<void> start_on_host(std::size_t member, const Setup& setup);

  Path path_;
  std::array<std::uint64_t, kMembers> wipes_{};
};

}  // namespace raftkit::test::guards
