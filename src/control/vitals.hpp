// What a member knows about itself outside its engine: its version, disks and certificates.
#pragma once

#include <mutex>

#include "raftkit/config_member.hpp"

#include "control/report.hpp"
#include "tls/expiry_watch.hpp"

namespace raftkit::control {

/// Thread-safe.
class Vitals {
 public:
  Vitals(const config::MemberOptions& member, std::uint32_t program_version);

  [[nodiscard]] const std::shared_ptr<tls::ExpiryWatch>& certificates() const { return watch_; }
  /// Asks the file systems for their free space, which may block.
  void measure();
  /// `kept_bytes` is a placed host's own limit for its free disk space.
  void add_to(HostDetails& details, std::optional<std::uint64_t> kept_bytes);

 private:
  void review();

  const std::vector<std::string> directories_;
  const std::string version_;
  const std::shared_ptr<tls::ExpiryWatch> watch_;
  std::mutex mutex_;                           // guards what follows
  std::optional<placement::DiskSpace> space_;  // of the disk with less free space
  std::optional<std::uint64_t> kept_bytes_;
  std::optional<std::chrono::steady_clock::time_point> low_since_;
};

}  // namespace raftkit::control
