// The steps of launch_host() for a host with PlacementOptions.
#pragma once

#include "raftkit/launch_options.hpp"

#include "assembly/identity.hpp"
#include "assembly/start_port.hpp"
#include "placement/placement.hpp"

namespace raftkit::assembly {

/// At a host's first start, verifies --initial-backup, keeps a copy of its manifest, and records
/// what review_restore() returns. Without a backup, it records whether the host founds with seeds.
[[nodiscard]] Result<void> take_cluster_backup(storage::Disk& disk,
                                               HostLaunchOptions& options,
                                               StartPort& port);

/// Returns whether the host had met another history, which --withdraw-verdict has now made
/// it forget. Errors: history_mismatch, without that option · those of Disk.
[[nodiscard]] Result<bool> withdraw_replaced_mark(storage::Disk& disk,
                                                  const config::MemberOptions& member);

/// Returns what that backup adds to the cluster's token, so that founding hosts with other data
/// refuse each other.
[[nodiscard]] std::string token_suffix(storage::Disk& disk, const config::MemberOptions& member);

/// Adds the seeds with which the host has founded its cluster, if there were any.
void add_seeds(storage::Disk& disk, const HostLaunchOptions& options, placement::Setup& setup);

/// Adds the groups of the backup from which the cluster has started, if there was one.
[[nodiscard]] Result<void> add_cluster_backup(storage::Disk& disk,
                                              const config::MemberOptions& member,
                                              placement::Setup& setup);

/// Saves `contacts` at a host's first start, and supplies them at a later one if `contacts` is
/// empty. The cluster does not look for a host that it has not listed yet, so that host must find
/// the cluster even if the host at --initial-join was down during the start. Errors: those of the
/// disk, at a first start.
[[nodiscard]] Result<void> remember_contacts(storage::Disk& disk,
                                             const config::MemberOptions& member,
                                             bool is_first_start,
                                             std::vector<PeerAddress>& contacts);

/// Returns the function that saves replicas in DATA-DIR/member/set-aside. `disk` must outlive the
/// host.
[[nodiscard]] placement::SetAside setting_aside(storage::Disk& disk,
                                                const config::MemberOptions& member);

/// Returns the function that measures DATA-DIR/member/groups. `disk` must outlive the host.
[[nodiscard]] placement::MeasureDisk measuring(storage::Disk& disk,
                                               const config::MemberOptions& member);

/// Lets `setup` read and write the host's copy of the level that its cluster holds.
void add_held_level(storage::Disk& disk,
                    const config::MemberOptions& member,
                    placement::Setup& setup);
/// Does the same for the range of groups that the cluster has accepted.
void add_accepted_range(storage::Disk& disk,
                        const config::MemberOptions& member,
                        placement::Setup& setup);

/// Does the same for the addresses of the other hosts, and for the marks of a clone and of a
/// replaced host. Errors: duplicate_member.
[[nodiscard]] Result<void> add_identity_files(storage::Disk& disk,
                                              const config::MemberOptions& member,
                                              placement::Setup& setup);

/// Returns what the options say about the service.
[[nodiscard]] placement::ServiceMark mark_of(storage::Disk& disk, const HostLaunchOptions& options);
/// Leaves out a token that does not yield the cluster's ID, and names the backup that was restored.
[[nodiscard]] placement::ServiceMark proven_part(placement::ServiceMark mark,
                                                 storage::Disk& disk,
                                                 const Identity& identity,
                                                 const config::MemberOptions& member);

}  // namespace raftkit::assembly
