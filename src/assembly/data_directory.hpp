// The checks of a data directory that launch() and launch_host() have in common.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"

#include "assembly/identity.hpp"
#include "assembly/log_place.hpp"

namespace raftkit::assembly {

/// The advice for a member whose data are damaged.
inline constexpr const char* kReplace =
    "If that cannot be corrected, keep this directory, remove the member from the cluster, and add "
    "it again as a new member with an empty --data-dir";

/// Returns the same error, with a message that begins with `where`.
[[nodiscard]] Error in_context(const std::string& where, const Error& error);

/// Returns the same error, with `remedy` appended if it reports damage.
[[nodiscard]] Error with_remedy(const Error& error, const char* remedy = kReplace);

/// Creates DATA-DIR/member if necessary, and locks it. Errors: as check_directory() ·
/// already_locked · those of Disk.
[[nodiscard]] Result<std::unique_ptr<storage::FileLock>> lock_directory(storage::Disk& disk,
                                                                        const std::string& data_dir,
                                                                        LogSink& log);

/// Returns the type of the log that exists, or `wanted` if there is none. `identity` is the path of
/// the identity file. Errors: corrupt_data if there are two logs.
[[nodiscard]] Result<const LogKind*> find_existing_log(storage::Disk& disk,
                                                       const LogPlace& place,
                                                       const LogKind& wanted,
                                                       const std::string& identity,
                                                       LogSink& log);

/// Checks that the directories which a single member has beside its log exist in `member`, which
/// is DATA-DIR/member. Errors: corrupt_data.
[[nodiscard]] Result<void> check_member_parts(storage::Disk& disk,
                                              const std::string& member,
                                              const Identity& identity);
/// Creates the directories that check_member_parts() would miss. Errors: those of Disk.
[[nodiscard]] Result<void> create_missing_parts(storage::Disk& disk,
                                                const std::string& member,
                                                const Identity& identity,
                                                LogSink& log);

/// Checks that the log of a single member that has an identity file is not empty. The paths are
/// for the error message. Errors: corrupt_data · those of the log.
[[nodiscard]] Result<void> check_log_is_begun(LogStorage& log_store,
                                              const std::string& log_path,
                                              const std::string& identity_path);

/// Returns the cluster that the --initial options describe, or nothing if they are invalid or
/// those of a joining member. If `identity` is a founder of it, the result has the ID that the
/// cluster got from its seed or its witnesses.
[[nodiscard]] std::optional<config::InitialCluster> described_cluster(
    const Identity& identity, const config::MemberOptions& options);

/// At a restart, logs a warning if the --initial options describe another cluster or other
/// witnesses. Errors: as check_owner().
[[nodiscard]] Result<void> check_initial_options(const Identity& identity,
                                                 const config::MemberOptions& options,
                                                 LogSink& log);

/// At a restart, refuses a directory that has always been a cluster of its own, if the options name
/// other members. Each of those would serve alone. Errors: invalid_option.
[[nodiscard]] Result<void> check_not_alone(const Identity& identity,
                                           const config::MemberOptions& options,
                                           LogStorage& log_store,
                                           const std::vector<GroupId>& groups);

}  // namespace raftkit::assembly
