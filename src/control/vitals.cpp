#include "control/vitals.hpp"

#include <algorithm>
#include <limits>

#include "raftkit/version.hpp"

#include "control/cluster_view.hpp"
#include "placement/disk_watch.hpp"

namespace raftkit::control {

namespace {

std::uint64_t seconds_of(std::chrono::seconds time) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time.count(), 0));
}

bool is_low(const placement::DiskUse& disk) {
  return disk.free_bytes < disk.kept_bytes;
}

std::vector<std::string> hosts_with_tls(const std::vector<std::string>& urls) {
  std::vector<std::string> hosts;
  for (const std::string& each : urls) {
    if (const auto url = config::Url::parse(each); url && url->is_encrypted())
      hosts.emplace_back(url->host());
  }
  return hosts;
}

}  // namespace

Vitals::Vitals(const config::MemberOptions& member, const Sources& sources)
    : disk_(sources.disk),
      max_disk_use_(sources.max_disk_use.value_or(PlacementOptions().max_disk_use)),
      version_(std::to_string(RAFTKIT_VERSION_MAJOR) + "." + std::to_string(RAFTKIT_VERSION_MINOR) +
               "." + std::to_string(RAFTKIT_VERSION_PATCH) +
               (sources.program_version == 0 ? "" : "/" + std::to_string(sources.program_version))),
      logbook_(member.data_dir) {
  // Each of these can be a mount point.
  for (const char* part : {"", "/wal", "/log", "/snapshots", "/state"})
    directories_.push_back(member.data_dir + "/member" + part);
  if (!sources.max_disk_use) directories_.push_back(member.data_dir + "/member/groups");
  if (!member.wal_dir.empty()) directories_.push_back(member.wal_dir);
  TlsOptions peers = sources.peer_tls;
  peers.must_trust_itself = true;
  if (!peers.cert_file.empty()) peer_tls_.emplace(peers, hosts_with_tls(sources.peer_urls));
  if (!member.status_tls.cert_file.empty())
    other_tls_.emplace_back(member.status_tls, std::vector<std::string>());
  for (const TlsOptions& each : sources.other_tls)
    other_tls_.emplace_back(each, std::vector<std::string>());
}

Vitals::Time Vitals::now() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

void Vitals::watch(Jobs jobs) {
  const std::lock_guard lock(mutex_);
  jobs_ = std::move(jobs);
}

void Vitals::measure() {
  const std::lock_guard one_at_a_time(measuring_);
  std::vector<placement::DiskUse> disks;
  for (const std::string& directory : directories_) {
    if (disk_ == nullptr || !disk_->exists(directory)) continue;
    const placement::DiskSpace space = placement::space_of(*disk_, directory);
    disks.push_back({space.free_bytes, placement::bytes_to_keep(space, 0, max_disk_use_)});
  }
  auto certificates = peer_tls_ ? peer_tls_->look(now()) : tls::Forecast::Outlook();
  for (tls::Forecast& each : other_tls_) {
    const std::string& failure = each.look(now()).unreadable;
    if (certificates.unreadable.empty()) certificates.unreadable = failure;
  }
  const std::lock_guard lock(mutex_);
  if (std::ranges::any_of(disks, is_low) != std::ranges::any_of(disks_, is_low)) low_since_ = now();
  disks_ = std::move(disks);
  certificates_ = std::move(certificates);
}

void Vitals::add_to(HostDetails& details,
                    const std::optional<placement::DiskUse>& groups_disk,
                    Time now) {
  constexpr std::size_t starts_of_a_crash_loop = 3;
  details.version = version_;
  if (const auto taken = logbook_.last_backup()) details.backup_seconds = seconds_of(now - *taken);
  if (const auto starts = logbook_.unclean_starts(now); starts.size() >= starts_of_a_crash_loop) {
    details.findings.push_back({Code::unclean_starts,
                                "it has started " + std::to_string(starts.size()) +
                                    " times within an hour after a crash, a kill or a failure",
                                seconds_of(now - starts.front())});
  }
  const std::lock_guard lock(mutex_);
  add_certificates(details.findings, now);
  if (jobs_) add_jobs(details.findings);
  std::vector<placement::DiskUse> disks = disks_;
  if (groups_disk) disks.push_back(*groups_disk);
  add_disks(details, std::move(disks), now);
}

void Vitals::add_certificates(std::vector<Finding>& findings, Time now) const {
  bool has_expired = false;
  for (const auto& [file, warns_from, until] : certificates_.certificates) {
    const std::string subject = "the certificate in " + file;
    if (now > until) {
      has_expired = true;
      findings.push_back({Code::certificate_expired,
                          subject + " has expired, so new connections fail",
                          seconds_of(now - until)});
    } else if (now >= warns_from) {
      findings.push_back({Code::certificate_expires,
                          subject + " expires in " + describe_seconds(seconds_of(until - now)),
                          seconds_of(now - warns_from)});
    }
  }
  if (!certificates_.refusal.empty() && !has_expired)
    findings.push_back({Code::certificate_refused,
                        "its next connection would fail, because " + certificates_.refusal});
  if (!certificates_.unreadable.empty())
    findings.push_back({Code::certificates_kept,
                        "it keeps its former certificates, and could not start again: " +
                            certificates_.unreadable});
}

void Vitals::add_jobs(std::vector<Finding>& findings) const {
  std::vector<GroupId> late;
  std::uint64_t longest = 0;
  for (const auto& [group, time] : jobs_()) {
    if (seconds_of(time) >= kOverdueSeconds) late.push_back(group);
    longest = std::max(longest, seconds_of(time));
  }
  if (late.empty()) return;
  findings.push_back({Code::job_overdue,
                      "while_leading of " + describe(late) +
                          " has not returned, although its leadership has ended",
                      longest});
}

/// Several directories are mostly on one disk, so only the worst is named.
void Vitals::add_disks(HostDetails& details, std::vector<placement::DiskUse> disks, Time now) {
  std::erase_if(disks, [](const placement::DiskUse& each) {
    return each.free_bytes == std::numeric_limits<std::uint64_t>::max();
  });
  if (disks.empty()) return;
  const placement::DiskUse worst = std::ranges::min(disks, {}, [](const placement::DiskUse& each) {
    return std::pair(!is_low(each), each.free_bytes);
  });
  details.free_bytes = worst.free_bytes;
  if (!is_low(worst)) return low_since_.reset();
  if (!low_since_) low_since_ = now;
  details.findings.push_back(
      {Code::disk_low,
       "only " + std::to_string(worst.free_bytes >> 20U) + " MiB of disk space are free",
       seconds_of(now - *low_since_)});
}

}  // namespace raftkit::control
