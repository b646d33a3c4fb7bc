// The members' simulated machines: network, disks, clocks and certificates.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jepsen-lite/certificates.hpp"
#include "jepsen-lite/cluster.hpp"
#include "jepsen-lite/network.hpp"
#include "jepsen-lite/power_disk.hpp"

namespace raftkit::jepsen {

inline constexpr std::chrono::hours kLongestClockJump{2};

/// What a kind of fault needs.
enum class Equipment : std::uint8_t {
  none,
  network,
  disks,
  network_and_disks,
  slow_disks,
  clocks,
  certificates
};

/// One for each member, all of them in namespaces of this process, with a network between them
/// where that is possible. Outlives the members. Owner: one thread, the first one.
class Machines {
 public:
  /// `directory` must have been prepared.
  Machines(const std::string& directory, std::size_t members);

  /// Before the members start. Throws Unavailable, and then they do without.
  void provide(Equipment equipment);
  /// Does the same for disks of a given size. The first call decides.
  void provide_disks(std::uintmax_t bytes = PowerDisk::kUsualBytes);
  [[nodiscard]] bool has_certificates() const { return certificates_.has_value(); }
  /// Empty: they share the machine's.
  [[nodiscard]] std::vector<std::string> addresses() const;
  /// Makes a member use what is there.
  void equip(std::size_t member, Launch& launch) const;

  /// nullptr: there is no network of their own.
  [[nodiscard]] Switch* links() { return network_ ? &network_->links() : nullptr; }
  [[nodiscard]] PowerDisk& disk(std::size_t member) { return *disks_[member]; }
  [[nodiscard]] Certificates& certificates() { return *certificates_; }
  /// How long each sync takes at least.
  void slow_disk_down(std::size_t member, std::chrono::milliseconds sync) const;
  /// No sync returns until the next slow_disk_down().
  void hang_disk(std::size_t member) const;
  /// How long each write to standard error takes at least, on all members.
  void slow_logs_down(std::chrono::milliseconds time) const;
  /// How far the time of day is from the right one.
  void set_clock(std::size_t member, std::chrono::seconds offset) const;

 private:
  void provide_slow_disks();
  void provide_clocks();
  [[nodiscard]] std::string path(const std::string& name, std::size_t member) const {
    return directory_ + "/" + name + std::to_string(member);
  }

  std::string directory_;
  std::size_t members_;
  std::optional<Network> network_;
  std::string why_no_network_;
  std::vector<std::unique_ptr<PowerDisk>> disks_;
  std::optional<Certificates> certificates_;
  std::vector<std::string> preloaded_;
};

}  // namespace raftkit::jepsen
