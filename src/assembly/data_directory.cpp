#include "assembly/data_directory.hpp"

#include <algorithm>
#include <vector>

#include "raftkit/detail/endian.hpp"

#include "assembly/first_start.hpp"
#include "assembly/seeding.hpp"
#include "base/text/text.hpp"
#include "config/digest.hpp"
#include "config/witnesses.hpp"
#include "driver/recovery.hpp"

namespace raftkit::assembly {

namespace {

// An operator whose founders disagree on the list may correct it, and expect a restart to help.
void warn_of_other_witnesses(const Identity& identity,
                             const config::MemberOptions& options,
                             LogSink& log) {
  const auto plain = config::make_initial_cluster(
      options.initial_cluster, config::ClusterToken{options.initial_cluster_token});
  if (!plain) return;
  const auto given = config::with_witnesses(*plain, options);
  if (given && (given->id == plain->id || given->id == identity.cluster)) return;
  log.log(LogLevel::warn,
          "other_witnesses",
          "--initial-witnesses differs from this member's first start, and is ignored. If the "
          "cluster never formed because of that, start this member with an empty --data-dir",
          {{"initial-witnesses", config::join(options.initial_witnesses)},
           {"data_directory", to_string(identity.cluster)}});
}

}  // namespace

Error in_context(const std::string& where, const Error& error) {
  return {error.code(), where + ": " + error.message()};
}

Error with_remedy(const Error& error, const char* remedy) {
  if (!(error == Errc::corrupt_data)) return error;
  return {Errc::corrupt_data, error.message() + ". " + remedy};
}

Result<std::unique_ptr<storage::FileLock>> lock_directory(storage::Disk& disk,
                                                          const std::string& data_dir,
                                                          LogSink& log) {
  const std::string where = "--data-dir " + data_dir;
  if (auto checked = check_directory(disk, data_dir, log); !checked) return checked.error();
  if (auto made = disk.create_directories(data_dir + "/member"); !made)
    return in_context(where, made.error());
  auto lock = disk.lock(data_dir + "/member/lock");
  if (lock) return lock;
  if (lock.error() != Errc::already_locked) return in_context(where, lock.error());
  return Error(Errc::already_locked,
               where + " is in use by another process; stop that one, or choose another directory");
}

// An existing log decides, also if an earlier start came no further than creating it.
Result<const LogKind*> find_existing_log(storage::Disk& disk,
                                         const LogPlace& place,
                                         const LogKind& wanted,
                                         const std::string& identity,
                                         LogSink& log) {
  const auto kinds = log_kinds();
  const auto find_beside = [&](const LogKind& known) {
    return std::find_if(kinds.begin(), kinds.end(), [&](const LogKind& kind) {
      return &kind != &known && disk.exists(place.path(kind));
    });
  };
  const auto other = find_beside(wanted);
  if (other == kinds.end()) return &wanted;
  const bool was_in_use = disk.exists(identity);
  if (const auto second = find_beside(*other); second != kinds.end()) {
    return Error(Errc::corrupt_data,
                 "found two logs, " + place.path(*second) + " and " + place.path(*other) +
                     ", where a member has only one" +
                     (was_in_use ? ": move away the one that this member never used"
                                 : ", but no " + identity + ". " + kReplace));
  }
  log.log(
      was_in_use ? LogLevel::info : LogLevel::warn,
      "log_storage_kept",
      was_in_use
          ? "this member already has a log of another type, so --log-storage is ignored"
          : "an earlier start created a log of another type, so --log-storage is ignored; "
            "remove that log to choose again, but only if this member has never joined a cluster",
      {{"log", place.path(*other)}});
  return &*other;
}

namespace {

std::vector<std::string> missing_parts(storage::Disk& disk,
                                       const std::string& member,
                                       const Identity& identity) {
  std::vector<std::string> parts = {member + "/snapshots"};
  if (identity.kind == StateMachineKind::on_disk) parts.push_back(member + "/state");
  std::erase_if(parts, [&](const std::string& part) { return disk.exists(part); });
  return parts;
}

}  // namespace

Result<void> check_member_parts(storage::Disk& disk,
                                const std::string& member,
                                const Identity& identity) {
  const auto missing = missing_parts(disk, member, identity);
  if (missing.empty()) return {};
  return Error(Errc::corrupt_data,
               missing.front() + " is missing, but " + member +
                   "/identity says that this member was in use. " + kReplace);
}

Result<void> create_missing_parts(storage::Disk& disk,
                                  const std::string& member,
                                  const Identity& identity,
                                  LogSink& log) {
  for (const std::string& part : missing_parts(disk, member, identity)) {
    if (auto made = disk.create_directories(part); !made) return made;
    log.log(LogLevel::error,
            "directory_missing",
            "a directory of this member is missing, and is created again. What it held must come "
            "from the log or from another member",
            {{"directory", part}});
  }
  return {};
}

Result<void> check_log_is_begun(LogStorage& log_store,
                                const std::string& log_path,
                                const std::string& identity_path) {
  const auto loaded = log_store.load({});
  if (!loaded) return with_remedy(loaded.error());
  if (*loaded) return {};
  return Error(Errc::corrupt_data,
               log_path + " is empty, but " + identity_path +
                   " says that this member was in use. " + kReplace);
}

std::optional<config::InitialCluster> described_cluster(const Identity& identity,
                                                        const config::MemberOptions& options) {
  // The options of a member that joined say who belonged to the cluster at that time.
  if (is_joining(options)) return std::nullopt;
  auto given = config::make_initial_cluster(options.initial_cluster,
                                            config::ClusterToken{options.initial_cluster_token});
  if (!given) return std::nullopt;
  const bool is_founder = std::any_of(
      given->members.begin(), given->members.end(), [&](const config::ClusterMember& member) {
        return member.id == identity.member;
      });
  if (is_founder && may_differ_only_in_seed(given->id, identity.cluster))
    given->id = identity.cluster;
  return *std::move(given);
}

Result<void> check_initial_options(const Identity& identity,
                                   const config::MemberOptions& options,
                                   LogSink& log) {
  const auto given = described_cluster(identity, options);
  if (!given) return {};
  if (given->id == identity.cluster) {
    warn_of_other_witnesses(identity, options, log);
    return check_owner(identity, *given, options);
  }
  // Without --initial-cluster, the options describe a cluster of this member alone.
  if (given->members.size() == 1 && given->find(options.name) != nullptr) return {};
  log.log(LogLevel::warn,
          "other_cluster",
          "--initial-cluster and --initial-cluster-token describe another cluster than the "
          "one this data directory belongs to; they are ignored",
          {{"described", to_string(given->id)}, {"data_directory", to_string(identity.cluster)}});
  return {};
}

Result<void> check_not_alone(const Identity& identity,
                             const config::MemberOptions& options,
                             LogStorage& log_store,
                             const std::vector<GroupId>& groups) {
  const auto named = config::parse_initial_cluster(options.initial_cluster);
  const bool names_others = !options.initial_join.empty() || (named && named->size() > 1);
  // A cluster that has shrunk or was forced has another ID than that of its one member.
  const auto own_cluster = config::digest_prefix(big_endian(identity.member.value));
  if (!names_others || !own_cluster ||
      !may_differ_only_in_seed(ClusterId{*own_cluster}, identity.cluster))
    return {};
  for (const GroupId group : groups) {
    // The recovery deals with a damaged log.
    const auto has_grown = driver::may_have_had_peers(log_store, group);
    if (!has_grown || *has_grown) return {};
  }
  return Error(
      Errc::invalid_option,
      "--data-dir " + options.data_dir + " holds a cluster of one member, but " +
          (options.initial_join.empty() ? "--initial-cluster" : "--initial-join") +
          " names others, so each would take writes alone. To form the cluster that the options "
          "describe, move this directory aside, and start with an empty one or restore the backup "
          "with these options. To grow this directory's cluster instead, name only this member in "
          "the options, and then add the others one by one");
}

}  // namespace raftkit::assembly
