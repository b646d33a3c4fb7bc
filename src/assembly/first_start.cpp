#include "assembly/first_start.hpp"

#include <algorithm>
#include <chrono>

#include "raftkit/detail/text.hpp"
#include "raftkit/tcp_transport.hpp"

#include "assembly/admission.hpp"
#include "assembly/seeding.hpp"
#include "assembly/succession.hpp"
#include "assembly/witness.hpp"
#include "base/level.hpp"
#include "base/no_throw.hpp"
#include "base/text/text.hpp"
#include "driver/recovery.hpp"

namespace raftkit::assembly {

namespace {

constexpr std::chrono::milliseconds kProbeTimeout{1000};
constexpr std::chrono::seconds kJoinTimeout{10};  // as etcd
constexpr std::chrono::seconds kCatchUpTime{3};
constexpr std::chrono::milliseconds kCatchUpPause{100};

Result<Founding> founding_of(const config::MemberOptions& options, StartPort& port) {
  const auto cluster = config::validate_bootstrap(options, port.names());
  if (!cluster) return cluster.error();
  Founding founding{cluster->id, cluster->find(options.name)->id, {}};
  for (const config::ClusterMember& member : cluster->members)
    founding.members.push_back(
        {.id = member.id, .peer_urls = member.peer_urls, .is_witness = member.is_witness});
  return founding;
}

Result<FirstStart> plan_of(const Founding& founding, StartPort& port) {
  const auto invalid = [](const std::string& what) {
    return Error(Errc::invalid_argument, "Seed::founding is invalid: " + what);
  };
  if (founding.cluster == ClusterId{}) return invalid("the cluster ID is 0");
  std::vector<Member> sorted = founding.members;
  std::sort(sorted.begin(), sorted.end(), [](const Member& left, const Member& right) {
    return left.id < right.id;
  });
  Membership membership;
  for (Member& member : sorted) {
    if (member.id == NodeId{} || membership.contains(member.id))
      return invalid("the member ID " + to_string(member.id) + " is 0 or is listed twice");
    if (member.peer_urls.empty())
      return invalid("member " + to_string(member.id) + " has no peer URL");
    std::sort(member.peer_urls.begin(), member.peer_urls.end());
    membership.voters.push_back(member.id);
    membership.members.push_back({.id = member.id,
                                  .peer_urls = std::move(member.peer_urls),
                                  .is_witness = member.is_witness});
  }
  if (!membership.contains(founding.self))
    return invalid("this member, " + to_string(founding.self) + ", is not among the members");
  return FirstStart{.identity = {founding.cluster, founding.self, StoreId{port.draw()}, {}},
                    .membership = std::make_shared<const Membership>(membership),
                    .heritage = find_lone_founder(founding.cluster, membership)};
}

Result<FirstStart> plan_without_seed(const config::MemberOptions& options, StartPort& port) {
  const auto founding = founding_of(options, port);
  if (!founding) return founding.error();
  return plan_of(*founding, port);
}

Error different_data(const Identity& self, ClusterId theirs, const std::string& member_directory) {
  return {Errc::cluster_mismatch,
          "the running members started from different data than this one: they belong to cluster " +
              to_string(theirs) + ", and this member would belong to cluster " +
              to_string(self.cluster) +
              ". Give every initial member the same backup or initial data, and stop all members "
              "of an earlier cluster first. Remove " +
              member_directory +
              " before you start this member with other data or with none. If this member has "
              "lost its data directory, remove it from the cluster and add it again"};
}

/// Returns the peer URLs of the witnesses of `members` that are among the `founders`.
std::string founding_witnesses(const Membership& members, const Membership& founders) {
  std::vector<std::string> urls;
  for (const Member& founder : founders.members) {
    if (members.is_witness(founder.id)) urls.push_back(founder.peer_urls.front());
  }
  return urls.empty() ? "none" : config::join(urls);
}

Error different_founding(const FirstStart& plan,
                         const RemoteCluster& theirs,
                         const std::string& member_directory) {
  const std::string own = founding_witnesses(*plan.membership, *plan.membership);
  const std::string running = founding_witnesses(theirs.membership, *plan.membership);
  if (own == running && !plan.membership->has_witness())
    return different_data(plan.identity, theirs.cluster, member_directory);
  return {Errc::cluster_mismatch,
          "the running members started with other --initial-witnesses than this one: they belong "
          "to cluster " +
              to_string(theirs.cluster) + " (witnesses: " + running +
              "), and this member would belong to cluster " + to_string(plan.identity.cluster) +
              " (witnesses: " + own +
              "). Give every initial member the same --initial-witnesses. A member that has "
              "started with a wrong list needs an empty --data-dir. If this member has lost its "
              "data directory, remove it from the cluster and add it again"};
}

Error other_history(const Member& founder, ClusterId theirs, ClusterId own) {
  return {Errc::cluster_mismatch,
          format_text(
              "the initial member at {} has the data of cluster {}, and this member would found "
              "the empty cluster {} beside it. If that cluster is yours, for example after a "
              "recovery, add this member to it, and start with --initial-join. If "
              "--initial-cluster or --initial-cluster-token is wrong, correct it. To found a "
              "new cluster, stop that member first",
              config::join(founder.peer_urls),
              theirs,
              own)};
}

// The seed is not called, because a witness must never get the data.
Result<void> check_seed_without_witnesses(const config::MemberOptions& options, StartPort& port) {
  if (!options.witness && options.initial_witnesses.empty()) return {};
  const auto plan = plan_without_seed(options, port);
  if (!plan) return plan.error();
  if (!plan->membership->has_witness()) return {};
  return Error(Errc::invalid_option,
               "--initial-witnesses=" + config::quoted(config::join(options.initial_witnesses)) +
                   " cannot be used for a cluster that starts from existing data: start it with "
                   "its data members only, and add the witness afterwards");
}

struct JoinRequest {
  config::ClusterMember self;
  PeerAnswer cluster;
};

/// The members of today will be gone one day, so their store IDs remain as the history's origins.
base::Heritage inherited_from(const PeerAnswer& answer) {
  base::Heritage heritage = answer.heritage;
  if (heritage.origins.empty()) heritage.origins = base::Heritage::of(answer.membership).origins;
  if (heritage.lone_founders.empty())
    heritage.add(find_lone_founder(answer.cluster, answer.membership));
  return heritage;
}

Result<JoinRequest> ask_by_url(const config::MemberOptions& options, StartPort& port) {
  auto known = port.members(config::texts(options.initial_join), kJoinTimeout);
  if (!known) {
    return Error(
        Errc::peer_unreachable,
        "--initial-join must be the peer URL of a running member: " + known.error().message());
  }
  auto urls = config::texts(options.initial_advertise_peer_urls);
  std::sort(urls.begin(), urls.end());
  return JoinRequest{{options.name, std::move(urls), {}}, *std::move(known)};
}

Result<JoinRequest> ask_initial_cluster(const config::MemberOptions& options, StartPort& port) {
  const auto described = config::validate_bootstrap(options, port.names());
  if (!described) return described.error();
  const config::ClusterMember& self = *described->find(options.name);
  auto known = ask_the_others(*described, self, kJoinTimeout, port);
  if (!known) {
    return Error(known.error().code(),
                 "--initial-cluster-state existing: " + known.error().message());
  }
  return JoinRequest{self, *std::move(known)};
}

/// The URLs whose addresses decide which of the added members this one is.
std::vector<std::string> urls_to_compare(const JoinRequest& request) {
  std::vector<std::string> urls;
  for (const Member& member : request.cluster.membership.members) {
    if (member.name.empty()) urls.append_range(member.peer_urls);
  }
  if (!urls.empty()) urls.append_range(request.self.peer_urls);
  return urls;
}

Result<JoinRequest> ask_to_join(const config::MemberOptions& options,
                                StartPort& port,
                                LogSink& log) {
  const auto end = port.now() + kDnsTime;
  while (true) {
    auto asked = options.initial_join.empty() ? ask_initial_cluster(options, port)
                                              : ask_by_url(options, port);
    if (asked || port.now() >= end || !maybe_wait_for_dns(urls_to_ask(options), port, log))
      return asked;
  }
}

Result<Admission> admission_of(const JoinRequest& request,
                               const std::string& member_directory,
                               StartPort& port,
                               const std::string& admin_tool,
                               JoinBy by) {
  auto admission = find_admission(request.cluster, request.self, port.names(), admin_tool, by);
  if (!admission) return admission;
  const auto is_new = check_never_started(
      request.cluster, admission->member, member_directory + "/identity", kProbeTimeout, port);
  if (!is_new) return is_new.error();
  return admission;
}

}  // namespace

bool maybe_wait_for_dns(const std::vector<std::string>& urls, StartPort& port, LogSink& log) {
  for (const std::string& text : urls) {
    const auto url = config::Url::parse(text);
    if (!url || !port.look_up(url->host()).empty()) continue;
    log.log(LogLevel::warn,
            "name_unresolved",
            "waiting for a name to appear in DNS, to join the cluster",
            {{"name", url->host()}});
    port.wait(std::chrono::seconds(1));
    return true;
  }
  return false;
}

bool is_joining(const config::MemberOptions& options) {
  return options.initial_cluster_state == config::ClusterState::existing ||
         !options.initial_join.empty();
}

Result<FirstStart> plan_to_found(const config::MemberOptions& options,
                                 const SeedFactory& make_seed,
                                 StartPort& port) {
  if (!make_seed) return plan_without_seed(options, port);
  if (auto checked = check_seed_without_witnesses(options, port); !checked) return checked.error();
  auto seed = base::no_throw(Errc::state_machine_failed, make_seed);
  if (!seed) return std::move(seed).error();
  if (!seed->install) return Error(Errc::invalid_argument, "Seed::install is not set");
  const std::optional<Founding>& founding = seed->founding;
  auto plan = founding ? plan_of(*founding, port) : plan_without_seed(options, port);
  if (!plan) return plan;
  if (auto valid = driver::check_seed({seed->last, plan->membership}); !valid) return valid.error();
  plan->membership = base::at_level(*plan->membership, seed->level);
  plan->seed = *std::move(seed);
  return plan;
}

Result<void> check_founder(const FirstStart& plan,
                           const std::string& member_directory,
                           StartPort& port) {
  const Identity& self = plan.identity;
  Result<void> verdict;
  bool has_companion = false;  // an empty founder of the same cluster
  std::optional<RemoteCluster> planned_otherwise;
  for (const Member& other : plan.membership->members) {
    if (other.id == self.member) continue;
    const auto known = port.members(other.peer_urls, kProbeTimeout);
    if (!known) continue;
    if (known->cluster == self.cluster && is_founded(*known)) {
      return check_never_started(
          *known, self.member, member_directory + "/identity", kProbeTimeout, port);
    }
    // The next member may still have the same data as this one.
    if (known->cluster == self.cluster) {
      has_companion = true;
    } else if (may_differ_only_in_seed(known->cluster, self.cluster) &&
               known->membership.contains(self.member)) {
      planned_otherwise = *known;
      if (is_founded(*known)) verdict = different_founding(plan, *known, member_directory);
    } else if (is_founded(*known)) {
      verdict = other_history(other, known->cluster, self.cluster);
    }
  }
  if (verdict && planned_otherwise && !has_companion)
    return different_founding(plan, *planned_otherwise, member_directory);
  return verdict;
}

Result<FirstStart> plan_to_join(const config::MemberOptions& options,
                                const std::string& member_directory,
                                StartPort& port,
                                const std::string& admin_tool,
                                LogSink& log) {
  const JoinBy by = options.initial_join.empty() ? JoinBy::initial_cluster : JoinBy::url;
  const auto end_for_dns = port.now() + kDnsTime;
  auto end = port.now() + kCatchUpTime;
  // The member that answers may not have applied the addition yet. It is asked again, rather than
  // the others: one of those could be so far behind that it admits a member that was removed.
  for (bool is_first = true;; is_first = false) {
    const auto asked = ask_to_join(options, port, log);
    if (!asked) return asked.error();
    const auto admission = admission_of(*asked, member_directory, port, admin_tool, by);
    if (admission) {
      const auto fits = check_added_role(asked->cluster.membership, admission->member, options);
      if (!fits) return fits.error();
      return FirstStart{
          .identity = {admission->cluster, admission->member, StoreId{port.draw()}, {}},
          .membership = nullptr,
          .heritage = inherited_from(asked->cluster)};
    }
    const auto now = port.now();
    if (admission.error() == Errc::invalid_option && now < end_for_dns &&
        maybe_wait_for_dns(urls_to_compare(*asked), port, log))
      end = now + kCatchUpTime;
    if (now >= end) return admission.error();
    if (is_first) {
      log.log(LogLevel::info,
              "join_waits",
              "the cluster does not list this member as a new one; asking again for a few seconds");
    }
    port.wait(kCatchUpPause);
  }
}

Result<Identity> plan_host(const config::MemberOptions& options,
                           StartPort& port,
                           std::optional<ClusterId> cluster,
                           LogSink& log) {
  if (!is_joining(options)) {
    auto plan = plan_without_seed(options, port);
    if (!plan) return std::move(plan).error();
    plan->identity.is_host = true;
    plan->identity.founders = plan->membership->members;
    return std::move(plan->identity);
  }
  if (!cluster) {
    const auto asked = ask_to_join(options, port, log);
    if (!asked) return asked.error();
    cluster = asked->cluster.cluster;
  }
  return Identity{.cluster = *cluster,
                  .member = NodeId{port.draw()},
                  .store = StoreId{port.draw()},
                  .is_host = true};
}

Result<std::vector<Caller>> listen_for_cluster(StartPort& port, LogSink& log) {
  log.log(LogLevel::info, "founder_listens", "listening for a cluster that knows this address");
  return port.listen();
}

Error called_by(const Caller& caller, const config::MemberOptions& options) {
  return {Errc::cluster_mismatch,
          "--data-dir " + options.data_dir + " is empty, but the cluster " +
              to_string(caller.cluster) + " calls this address from " +
              config::join(caller.peer_urls) +
              ". Start with the data directory that belongs to that cluster, or join it with "
              "--initial-join. To found a new cluster, stop that one first"};
}

Result<void> check_nobody_calls(const config::MemberOptions& options,
                                StartPort& port,
                                LogSink& log) {
  const std::vector usual{std::string(config::kDefaultPeerUrl)};
  if (port.has_tunnel() || !founds_alone(options) ||
      (config::texts(options.listen_peer_urls) == usual &&
       config::texts(options.initial_advertise_peer_urls) == usual))
    return {};
  const auto callers = listen_for_cluster(port, log);
  if (!callers) return callers.error();
  const auto own = founding_of(options, port);
  for (const Caller& caller : *callers) {
    const Error called = called_by(caller, options);
    if (is_cluster_implied(options) && !caller.seeks_founder) return called;
    // Options that name a cluster are no accident, so only that cluster's calls count.
    if (own && own->self == caller.callee)
      return Error(called.code(), called.message() + ", or choose another --initial-cluster-token");
  }
  return {};
}

bool is_cluster_implied(const config::MemberOptions& options) {
  return options.initial_cluster == config::kDefaultInitialCluster ||
         options.initial_cluster == options.implied_cluster;
}

std::vector<std::string> urls_to_ask(const config::MemberOptions& options) {
  std::vector<std::string> urls = config::texts(options.initial_join);
  if (!urls.empty() || is_cluster_implied(options)) return urls;
  const auto described = config::make_initial_cluster(
      options.initial_cluster, config::ClusterToken{options.initial_cluster_token});
  if (!described) return urls;
  for (const config::ClusterMember& member : described->members) {
    if (member.name != options.name) urls.append_range(member.peer_urls);
  }
  return urls;
}

bool founds_alone(const config::MemberOptions& options) {
  return !is_joining(options) && urls_to_ask(options).empty();
}

void await_own_names(const config::MemberOptions& options, StartPort& port, LogSink& log) {
  if (!options.initial_join.empty() || options.initial_cluster == config::kDefaultInitialCluster)
    return;
  const auto end = port.now() + kDnsTime;
  while (port.now() < end) {
    std::string unknown;
    const auto look_up = [&](const std::string& host) {
      auto addresses = port.look_up(host);
      if (addresses.empty()) unknown = host;
      return addresses;
    };
    if (config::validate_bootstrap(options, look_up) || unknown.empty()) return;
    log.log(LogLevel::warn,
            "name_unresolved",
            "waiting for a name to appear in DNS, to compare --initial-advertise-peer-urls with "
            "--initial-cluster",
            {{"name", unknown}});
    port.wait(std::chrono::seconds(1));
  }
}

}  // namespace raftkit::assembly
