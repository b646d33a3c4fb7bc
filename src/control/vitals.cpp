#include "control/vitals.hpp"

#include <filesystem>

#include "raftkit/version.hpp"

namespace raftkit::control {

Vitals::Vitals(const config::MemberOptions& member, std::uint32_t program_version)
    : directories_{member.data_dir, member.wal_dir},
      version_(std::to_string(RAFTKIT_VERSION_MAJOR) + "." + std::to_string(RAFTKIT_VERSION_MINOR) +
               "." + std::to_string(RAFTKIT_VERSION_PATCH) +
               (program_version == 0 ? "" : "/" + std::to_string(program_version))),
      watch_(std::make_shared<tls::ExpiryWatch>(member.peer_tls.options.expiry_sink)) {}

void Vitals::measure() {
  std::optional<placement::DiskSpace> least;
  for (const std::string& directory : directories_) {
    std::error_code failed;
    const std::filesystem::space_info seen = std::filesystem::space(directory, failed);
    if (!failed && (!least || seen.available < least->free_bytes))
      least = placement::DiskSpace{seen.available, seen.capacity - seen.free};
  }
  const std::lock_guard lock(mutex_);
  space_ = least;
  review();
}

void Vitals::review() {
  const bool is_low =
      space_ && space_->free_bytes < kept_bytes_.value_or(placement::bytes_to_keep(
                                         *space_, 0, PlacementOptions().max_disk_use));
  if (!is_low) low_since_.reset();
  if (is_low && !low_since_) low_since_ = std::chrono::steady_clock::now();
}

void Vitals::add_to(HostDetails& details, std::optional<std::uint64_t> kept_bytes) {
  const auto seconds = [](auto time) {
    return static_cast<std::uint64_t>(time / std::chrono::seconds(1));
  };
  details.version = version_;
  const auto now = std::chrono::system_clock::now();
  for (const auto& [file, warns_from, until] : watch_->certificates()) {
    const std::string subject = "the certificate in " + file;
    if (now > until) {
      details.findings.push_back({Code::certificate_expired,
                                  subject + " has expired, so new connections fail",
                                  seconds(now - until)});
    } else if (now >= warns_from) {
      details.findings.push_back({Code::certificate_expires,
                                  subject + " expires in " + describe_seconds(seconds(until - now)),
                                  seconds(now - warns_from)});
    }
  }
  const std::lock_guard lock(mutex_);
  kept_bytes_ = kept_bytes;
  review();
  if (!space_) return;
  details.free_bytes = space_->free_bytes;
  if (!low_since_) return;
  details.findings.push_back(
      {Code::disk_low,
       "only " + std::to_string(space_->free_bytes >> 20U) + " MiB of disk space are free",
       seconds(std::chrono::steady_clock::now() - *low_since_)});
}

}  // namespace raftkit::control
