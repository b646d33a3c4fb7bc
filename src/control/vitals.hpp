// What a member knows about itself outside its engine: its version, disks, certificates and past.
#pragma once

#include <mutex>

#include "raftkit/config_member.hpp"

#include "control/logbook.hpp"
#include "control/report.hpp"
#include "tls/forecast.hpp"

namespace raftkit::control {

/// Thread-safe.
class Vitals {
 public:
  using Time = Logbook::Time;
  /// What is watched beside the member's options.
  struct Sources {
    storage::Disk* disk = nullptr;  ///< It must outlive each call of measure().
    TlsOptions peer_tls = {};       ///< as the peer port uses them
    std::vector<std::string> peer_urls = {};
    std::uint32_t program_version = 0;
    /// Set on a placed host, which measures the disk of its groups by itself.
    std::optional<std::uint32_t> max_disk_use = {};
    std::vector<TlsOptions> other_tls = {};
  };

  Vitals(const config::MemberOptions& member, const Sources& sources);

  [[nodiscard]] static Time now();
  [[nodiscard]] Logbook& logbook() { return logbook_; }
  /// Gives the time for which each group's `while_leading` has ignored its token.
  using Jobs = std::function<std::map<GroupId, std::chrono::seconds>()>;
  /// `jobs` must not block.
  void watch(Jobs jobs);
  /// Looks at the disks and the TLS files, which may block.
  void measure();
  /// `groups_disk` is what a placed host has measured. It does not block.
  void add_to(HostDetails& details, const std::optional<placement::DiskUse>& groups_disk, Time now);

 private:
  void add_certificates(std::vector<Finding>& findings, Time now) const;
  void add_jobs(std::vector<Finding>& findings) const;
  void add_disks(HostDetails& details, std::vector<placement::DiskUse> disks, Time now);

  storage::Disk* const disk_;
  const std::uint32_t max_disk_use_;
  std::vector<std::string> directories_;
  const std::string version_;
  Logbook logbook_;

  std::mutex measuring_;  // guards these two
  std::optional<tls::Forecast> peer_tls_;
  std::vector<tls::Forecast> other_tls_;

  std::mutex mutex_;  // guards what follows
  std::vector<placement::DiskUse> disks_;
  tls::Forecast::Outlook certificates_;
  std::optional<Time> low_since_;
  Jobs jobs_;
};

}  // namespace raftkit::control
