// The plan for a member's first start: its IDs, the initial membership, and the seed.
#pragma once

#include <optional>
#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"
#include "raftkit/seed.hpp"
#include "raftkit/tls_options.hpp"

#include "assembly/admission.hpp"
#include "assembly/identity.hpp"

namespace raftkit::assembly {

struct FirstStart {
  /// With a seed, the cluster ID is final only after the seed has been installed.
  Identity identity;
  MembershipPtr membership;  ///< null: the member joins, and learns it from the leader
  std::optional<Seed> seed = {};
  base::Heritage heritage = {};
};

/// Returns whether the options describe a member that was added to a running cluster.
[[nodiscard]] bool is_joining(const config::MemberOptions& options);

/// Plans the start of an initial member. `make_seed` may be empty. Contacts no other member.
/// Errors: as config::validate_bootstrap() · those of `make_seed` · invalid_argument: the seed is
/// invalid · invalid_option: there are both a seed and witnesses.
[[nodiscard]] Result<FirstStart> plan_to_found(const config::MemberOptions& options,
                                               const SeedFactory& make_seed,
                                               StartPort& port);

/// Asks the other initial members whether this one may start. It may if none of them answers.
/// `member_directory` is DATA-DIR/member. Errors: store_mismatch: as check_never_started() ·
/// cluster_mismatch: one has the data of another cluster, or those that answer started from
/// different data or with other witnesses.
[[nodiscard]] Result<void> check_founder(const FirstStart& plan,
                                         const std::string& member_directory,
                                         StartPort& port);

/// Plans the start of a member that was added, with the IDs that the running cluster gave it.
/// Asks for three seconds before it concludes that the member was not added, or has run before.
/// Errors: invalid_option · peer_unreachable · store_mismatch: as check_never_started().
[[nodiscard]] Result<FirstStart> plan_to_join(const config::MemberOptions& options,
                                              const std::string& member_directory,
                                              StartPort& port,
                                              const std::string& admin_tool,
                                              LogSink& log);

/// Returns the identity for the first start of a host. A founder gets the IDs of plan_to_found().
/// A host that joins asks a running one for the cluster's ID, unless that is given. It draws its
/// own ID, which therefore differs from that of an earlier host at the same address. Errors:
/// invalid_option · peer_unreachable.
[[nodiscard]] Result<Identity> plan_host(const config::MemberOptions& options,
                                         StartPort& port,
                                         std::optional<ClusterId> cluster,
                                         LogSink& log);

/// A lone founder has no peer to ask whether its cluster exists, so it waits to be called. Errors:
/// those of StartPort::listen().
[[nodiscard]] Result<std::vector<Caller>> listen_for_cluster(StartPort& port, LogSink& log);
/// Returns the refusal of an empty directory that a cluster calls.
[[nodiscard]] Error called_by(const Caller& caller, const config::MemberOptions& options);
/// Checks that no cluster calls a lone founder, which may be restarting in the wrong directory.
/// Errors: cluster_mismatch · those of StartPort::listen().
[[nodiscard]] Result<void> check_nobody_calls(const config::MemberOptions& options,
                                              StartPort& port,
                                              LogSink& log);

/// Waits up to 30 seconds, as etcd does, while this member's URLs cannot be compared with those in
/// --initial-cluster because a name is not in DNS yet.
void await_own_names(const config::MemberOptions& options, StartPort& port, LogSink& log);

inline constexpr std::chrono::seconds kDnsTime{30};  // as etcd
/// Logs the name and pauses if one of `urls` has a name that is not in DNS. Returns whether it did.
bool maybe_wait_for_dns(const std::vector<std::string>& urls, StartPort& port, LogSink& log);

/// Returns whether the options name no cluster, so that they describe one of this member alone.
[[nodiscard]] bool is_cluster_implied(const config::MemberOptions& options);

/// Returns whether the options found a cluster that has no other member.
[[nodiscard]] bool founds_alone(const config::MemberOptions& options);

/// Returns the URLs of --initial-join, or else those of the others in --initial-cluster.
[[nodiscard]] std::vector<std::string> urls_to_ask(const config::MemberOptions& options);

}  // namespace raftkit::assembly
