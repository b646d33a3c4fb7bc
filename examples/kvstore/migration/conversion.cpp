#include "migration/conversion.hpp"

#include <filesystem>

#include "backup/import.hpp"
#include "migration/etcd_directory.hpp"
#include "migration/etcd_wal.hpp"
#include "migration/staging.hpp"

namespace kvstore::migration {

using raftkit::Errc;
using raftkit::Error;
using raftkit::LogLevel;
using raftkit::Result;
using raftkit::config::MemberOptions;
using raftkit::storage::Disk;

namespace {

constexpr const char* kRestoreAgain = "Restore the snapshot again, into an empty directory";
constexpr const char* kLetEtcdMend =
    "Start etcd on this directory, put one key, stop etcd with SIGTERM, and try again; or restore "
    "a snapshot into an empty directory";

Error with_advice(const Error& error, const std::string& advice) {
  return {error.code(), error.message() + ". " + advice};
}

/// One call of maybe_convert().
class Conversion {
 public:
  Conversion(Disk& disk, const MemberOptions& options, std::shared_ptr<raftkit::LogSink> log)
      : disk_(disk), options_(options), log_(std::move(log)) {}

  Result<void> run() {
    if (disk_.exists(options_.data_dir + "/" + kStagingName)) {
      if (auto resumed = resume(); !resumed) return resumed;
    }
    if (disk_.exists(member_ + "/identity")) return check_kept_files();
    if (!disk_.exists(database_)) return check_no_wal_is_left();
    // etcd holds this lock while it runs, and cannot start while we hold it.
    const auto lock = disk_.lock(database_);
    if (!lock && lock.error() == Errc::already_locked) {
      return Error(Errc::already_locked,
                   database_ +
                       " is locked by a running etcd or by another kvstore: stop that "
                       "process with SIGTERM, and try again");
    }
    if (!lock) return lock.error();
    const auto found = examine();
    if (!found) return found.error();
    if (auto allowed = admit(*found); !allowed) return allowed;
    return convert(*found);
  }

 private:
  /// Finishes what was committed, and discards the rest.
  Result<void> resume() {
    auto staging = Staging::open(disk_, options_.data_dir, options_.wal_dir);
    if (!staging) return staging.error();
    const std::string root = options_.data_dir + "/" + kStagingName;
    const bool is_in_place = disk_.exists(member_ + "/identity") && !disk_.exists(root + "/member");
    if (staging->is_committed() || is_in_place) {
      log_->log(LogLevel::info, "conversion_resumed", "finishing an interrupted conversion");
      if (is_in_place || !disk_.exists(member_)) return staging->finish();
      return Error(Errc::already_exists,
                   member_ +
                       " was created after a conversion was interrupted, and the earlier "
                       "data are in " +
                       root + ": move one of the two away");
    }
    if (disk_.exists(member_ + "/identity") || disk_.exists(database_)) return staging->discard();
    // Starting without the data would look like a successful restore of nothing.
    return Error(
        Errc::invalid_option,
        "a restore into it was interrupted: repeat 'kvstore snapshot restore', or remove " + root +
            " to start without data");
  }

  /// An operator may have gone back to etcd, and now expects a second adoption. The identity dates
  /// from the first one.
  [[nodiscard]] Result<void> check_kept_files() const {
    const std::string kept = member_ + "/etcd";
    std::error_code missing;
    const auto used = std::filesystem::last_write_time(kept + "/member/snap/db", missing);
    if (missing || used <= std::filesystem::last_write_time(member_ + "/identity", missing))
      return {};
    const std::string text = "etcd's database in " + kept +
                             " has changed since it was adopted, and this member lacks what etcd "
                             "has written there. Move that directory out of " +
                             member_ + ". To go on with its data, adopt it as the new --data-dir";
    if (options_.force_new_cluster) return Error(Errc::invalid_option, text);
    log_->log(LogLevel::warn, "etcd_files_changed", text);
    return {};
  }

  Result<void> check_no_wal_is_left() {
    const auto names = list_etcd_wal(disk_, member_ + "/wal");
    if (!names || names->empty()) return {};  // launch() reports a directory that it cannot read
    return Error(Errc::corrupt_data,
                 "it holds a WAL of etcd, but " + database_ + " is missing. " + kRestoreAgain);
  }

  /// Runbooks often restore without --wal-dir, and then start the member with it.
  Result<std::string> find_wal() {
    std::vector<std::string> found;
    for (const std::string& directory : {member_ + "/wal", options_.wal_dir}) {
      if (directory.empty()) continue;
      const auto names = list_etcd_wal(disk_, directory);
      if (!names) return names.error();
      if (!names->empty()) found.push_back(directory);
    }
    if (found.empty()) {
      return Error(Errc::invalid_option,
                   "it holds etcd's database " + database_ +
                       " without a WAL, which is what a failed restore leaves. " + kRestoreAgain +
                       "; or, if the WAL is in another directory, set --wal-dir to it");
    }
    std::error_code ignored;
    if (found.front() == found.back() || std::filesystem::equivalent(found[0], found[1], ignored))
      return found[0];
    return Error(Errc::invalid_option,
                 "both " + found[0] + " and --wal-dir " + found[1] +
                     " hold a WAL of etcd: move away the one that does not belong to " + database_);
  }

  Result<EtcdDirectory> examine() {
    auto wal = find_wal();
    if (!wal) return wal.error();
    wal_ = *std::move(wal);
    log_->log(LogLevel::info,
              "etcd_directory_found",
              "the data directory holds etcd's files; verifying them",
              {{"database", database_}, {"wal", wal_}});
    const auto index = backup::read_consistent_index(disk_, database_);
    if (!index) return explained(index.error());
    auto found = examine_etcd_directory(disk_, {member_ + "/snap", wal_}, *index, *log_);
    if (!found && found.error() == Errc::corrupt_data)
      return with_advice(found.error(), kLetEtcdMend);
    return found;
  }

  Result<void> admit(const EtcdDirectory& found) const {
    if (options_.witness) {
      return Error(Errc::invalid_option,
                   "it holds etcd's data, and a witness stores no data: give the witness an empty "
                   "data directory, or remove --witness");
    }
    if (found.is_restored && found.doubt) {
      return Error(Errc::corrupt_data,
                   "the restore that made it did not finish, or its database was replaced: " +
                       *found.doubt + ". " + kRestoreAgain);
    }
    if (!found.is_restored && !options_.force_new_cluster) {
      return Error(Errc::invalid_option,
                   "it holds the data of an etcd member, and kvstore cannot join etcd's peers. To "
                   "move a cluster, run 'etcdctl snapshot save', and 'kvstore snapshot restore' on "
                   "every host. To adopt this member's data as a cluster of one, start once with "
                   "--force-new-cluster. Otherwise choose another --data-dir");
    }
    if (found.doubt) {
      return Error(
          Errc::corrupt_data,
          "etcd's database may lack acknowledged writes: " + *found.doubt + ". " + kLetEtcdMend);
    }
    // A rename would move the link, and put the new data on another disk than the old.
    for (const std::string& directory : {member_, member_ + "/snap", member_ + "/wal"}) {
      if (std::error_code ignored; !std::filesystem::is_symlink(directory, ignored)) continue;
      return Error(Errc::invalid_option,
                   directory +
                       " is a symbolic link, so it cannot be converted: remove the link, and name "
                       "its target with --data-dir or --wal-dir instead, or move the files into a "
                       "real directory");
    }
    return {};
  }

  /// The IDs come from the WAL. The library only remembers --initial-advertise-peer-urls, so that
  /// the start that follows does not take them for a new address.
  [[nodiscard]] MemberOptions options_of_new_member() const {
    MemberOptions member;
    member.initial_advertise_peer_urls = options_.initial_advertise_peer_urls;
    member.log_storage = options_.log_storage;
    return member;
  }

  Result<void> convert(const EtcdDirectory& found) {
    raftkit::Founding founding = found.founding;
    if (!found.is_restored) {
      founding.members = {
          {.id = founding.self,
           .peer_urls = raftkit::config::texts(options_.initial_advertise_peer_urls)}};
    }
    auto staging = Staging::open(disk_, options_.data_dir, options_.wal_dir);
    if (!staging) return staging.error();
    backup::ImportOptions import;
    import.path = database_;
    import.hash_check = backup::ImportOptions::HashCheck::skipped;
    import.disk = &disk_;
    import.log = log_;
    const auto summary = staging->build(options_of_new_member(), founding, import);
    auto done = summary ? staging->commit(found.is_restored ? EtcdFiles::removed : EtcdFiles::kept)
                        : Result<void>(summary.error());
    if (!done && !staging->is_committed()) {
      (void)staging->discard();  // the next start tries again
      return with_advice(explained(done.error()), "etcd's files were left as they were");
    }
    if (done) done = staging->finish();
    if (!done) return with_advice(done.error(), "The next start finishes the conversion");
    log_outcome(found, *summary);
    return {};
  }

  static Error explained(const Error& error) {
    if (error == Errc::corrupt_data)
      return with_advice(error, "Restore an intact snapshot into an empty directory");
    if (error == Errc::out_of_space)
      return with_advice(error, "Free disk space for a second copy of the data, and start again");
    return error;
  }

  void log_outcome(const EtcdDirectory& found, const backup::ImportSummary& summary) const {
    log_->log(LogLevel::info,
              "etcd_directory_converted",
              "converted etcd's data directory; the IDs come from its WAL",
              {{"member", to_string(found.founding.self)},
               {"revision", std::to_string(summary.revision)},
               {"keys", std::to_string(summary.keys)},
               {"leases", std::to_string(summary.leases)},
               {"users", std::to_string(summary.users)}});
    if (found.is_restored) return;
    const std::string kept_wal = wal_.starts_with(member_ + "/")
                                     ? member_ + "/etcd/member" + wal_.substr(member_.size())
                                     : wal_;
    const std::string wal_option = wal_ == member_ + "/wal" ? "" : " --wal-dir " + kept_wal;
    log_->log(LogLevel::warn,
              "etcd_files_kept",
              "this member is now a cluster of one. etcd's files are kept unchanged, and do not "
              "receive new writes. To go back to them, run etcd with --data-dir " +
                  member_ + "/etcd" + wal_option);
  }

  Disk& disk_;
  const MemberOptions& options_;
  std::shared_ptr<raftkit::LogSink> log_;
  std::string member_ = options_.data_dir + "/member";
  std::string database_ = member_ + "/snap/db";
  std::string wal_;
};

}  // namespace

Result<void> maybe_convert(Disk& disk,
                           const MemberOptions& options,
                           const std::shared_ptr<raftkit::LogSink>& log) {
  const auto done = Conversion(disk, options, log).run();
  if (done) return {};
  return Error(done.error().code(),
               "--data-dir " + options.data_dir + ": " + done.error().message());
}

}  // namespace kvstore::migration
