// Options that give up a guarantee to get a member started. Each serves for one start.
#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"

namespace raftkit::assembly {

/// The record in a data directory that such an option has been used.
class Consent {
 public:
  /// `option` is the flag without its dashes.
  Consent(storage::Disk& disk, const std::string& data_directory, std::string option);

  /// Returns whether the option is given, and the previous start lacked it. Otherwise it logs that
  /// the option is ignored, or clears the record if the option is not given.
  [[nodiscard]] bool holds(bool is_given, LogSink& log) const;
  /// Records the use durably. Errors: those of Disk.
  [[nodiscard]] Result<void> spend() const;

 private:
  storage::Disk& disk_;
  std::string path_;
  std::string option_;
};

/// A host starts a replica again after a failure, so it withdraws each group's verdict only at the
/// first of those starts. Thread-safe.
class Withdrawals {
 public:
  Withdrawals(storage::Disk& disk, const config::MemberOptions& host, std::shared_ptr<LogSink> log);

  /// `is_given` comes from the host's flag, whose consent is spent already, or from `tune_group`.
  [[nodiscard]] bool holds(GroupId group, bool is_given);

 private:
  storage::Disk& disk_;
  std::string data_directory_;
  bool has_flag_;
  std::shared_ptr<LogSink> log_;
  std::mutex mutex_;  // guards served_
  std::set<GroupId> served_;
};

}  // namespace raftkit::assembly
