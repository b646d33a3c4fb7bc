#include "assembly/consent.hpp"

#include <utility>

#include "assembly/data_directory.hpp"

namespace raftkit::assembly {

Consent::Consent(storage::Disk& disk, const std::string& data_directory, std::string option)
    : disk_(disk), path_(data_directory + "/member/used-" + option), option_(std::move(option)) {}

bool Consent::holds(bool is_given, LogSink& log) const {
  if (!disk_.exists(path_)) return is_given;
  if (is_given) {
    log.log(LogLevel::warn,
            "option_spent",
            "the option is ignored, because an earlier start has used it; remove it. It works "
            "again after one start without it",
            {{"option", "--" + option_}});
  } else {
    static_cast<void>(disk_.remove_file(path_));  // The next start tries again.
  }
  return false;
}

Result<void> Consent::spend() const {
  const auto written = storage::write_file_atomically(disk_, path_, {});
  return written ? written : in_context("--" + option_, written.error());
}

Withdrawals::Withdrawals(storage::Disk& disk,
                         const config::MemberOptions& host,
                         std::shared_ptr<LogSink> log)
    : disk_(disk),
      data_directory_(host.data_dir),
      has_flag_(host.withdraw_verdict),
      log_(std::move(log)) {}

bool Withdrawals::holds(GroupId group, bool is_given) {
  const std::lock_guard lock(mutex_);
  if (has_flag_) return is_given && served_.insert(group).second;
  const Consent own(disk_, data_directory_, "withdraw-verdict-" + std::to_string(group.value));
  return own.holds(is_given, *log_) && own.spend();
}

}  // namespace raftkit::assembly
