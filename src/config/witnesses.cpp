#include "config/witnesses.hpp"

#include <algorithm>
#include <set>
#include <string>

#include "raftkit/detail/endian.hpp"

#include "base/text/text.hpp"
#include "config/digest.hpp"

namespace raftkit::config {

namespace {

bool joins_running_cluster(const MemberOptions& options) {
  return options.initial_cluster_state == ClusterState::existing || !options.initial_join.empty();
}

std::string witness_list(const MemberOptions& options) {
  return "--initial-witnesses=" + quoted(join(options.initial_witnesses));
}

/// As in --initial-cluster, white space and empty pieces do not count. An element of a YAML list
/// may hold several names, because no name contains a comma.
std::set<std::string> witness_names(const MemberOptions& options) {
  std::set<std::string> names;
  const std::string list = join(options.initial_witnesses);
  for (const std::string_view piece : split(list, ',')) {
    if (!trim_space(piece).empty()) names.emplace(trim_space(piece));
  }
  return names;
}

Error unknown_witness(const InitialCluster& cluster,
                      const MemberOptions& options,
                      const std::string& name) {
  std::vector<std::string> names;
  for (const ClusterMember& member : cluster.members)
    names.push_back(quoted(member.name));
  std::sort(names.begin(), names.end());
  return {Errc::invalid_option,
          witness_list(options) + ": " + quoted(name) +
              " is not a member of --initial-cluster: add it there, or correct the name (the "
              "members are " +
              join(names) + ")"};
}

// Every release must compute the same ID, or its members could not found a cluster together.
Result<ClusterId> id_with_witnesses(const InitialCluster& cluster) {
  std::string bytes = big_endian(cluster.id.value) + "witnesses";
  for (const ClusterMember& member : cluster.members) {
    if (member.is_witness) bytes += big_endian(member.id.value);
  }
  return derived_cluster_id(cluster.id, bytes);
}

}  // namespace

void add_witness_options(OptionTable& table, MemberOptions& options) {
  const GuardedOptions guarded(table);
  table.add({.name = "witness",
             .group = "Clustering",
             .help = "Run this member as a witness, which votes but stores no data and never "
                     "leads. Use the same value at every start."},
            bind(options.witness));
  table.add({.name = "initial-witnesses",
             .group = "Clustering",
             .help = "Comma-separated names of the witnesses in --initial-cluster. They must be "
                     "fewer than a majority. Give the same names to every member of a new cluster.",
             .scope = OptionScope::first_start},
            bind_plain(options.initial_witnesses));
}

Result<void> check_witness_start(const MemberOptions& options) {
  if (!options.witness) return {};
  if (options.force_new_cluster) {
    return Error(Errc::invalid_option,
                 "--force-new-cluster cannot be used with --witness, because a witness has no "
                 "data: use it on a data member");
  }
  if (options.initial_backup.empty()) return {};
  return Error(Errc::invalid_option,
               "--initial-backup " + options.initial_backup +
                   " cannot be used with --witness, because a witness stores no data: restore the "
                   "backup on the data members, and add the witness afterwards");
}

Result<InitialCluster> with_witnesses(InitialCluster cluster, const MemberOptions& options) {
  const std::set<std::string> names = witness_names(options);
  if (names.empty() || joins_running_cluster(options)) return cluster;
  for (const std::string& name : names) {
    if (cluster.find(name) == nullptr) return unknown_witness(cluster, options, name);
  }
  if (const std::size_t most = cluster.members.size() / 2; names.size() > most) {
    return Error(Errc::invalid_option,
                 witness_list(options) + ": the witnesses must be fewer than a majority of " +
                     "--initial-cluster, so at most " + std::to_string(most) + " of " +
                     std::to_string(cluster.members.size()) +
                     ": name fewer witnesses, or add data members");
  }
  for (ClusterMember& member : cluster.members)
    member.is_witness = names.contains(member.name);
  const auto id = id_with_witnesses(cluster);
  if (!id) return id.error();
  cluster.id = *id;
  return cluster;
}

Result<void> check_founding_role(const InitialCluster& cluster, const MemberOptions& options) {
  if (joins_running_cluster(options)) return {};
  const bool is_listed = cluster.find(options.name)->is_witness;
  const std::string name = "--name=" + quoted(options.name);
  if (is_listed && !options.witness) {
    return Error(Errc::invalid_option,
                 name + " is listed in " + witness_list(options) +
                     ", but --witness is not set: add --witness, or remove the name from the list "
                     "on all members");
  }
  if (!is_listed && options.witness) {
    return Error(Errc::invalid_option,
                 "--witness is set, but " + name + " is not listed in " + witness_list(options) +
                     ": list it on all members of the new cluster, or remove --witness. If this "
                     "member was added to a running cluster, set --initial-cluster-state existing");
  }
  if (options.initial_backup.empty() || witness_names(options).empty()) return {};
  return Error(Errc::invalid_option,
               "--initial-backup " + options.initial_backup + " cannot be used with " +
                   witness_list(options) +
                   ": restore the cluster with its data members only, and add the witness "
                   "afterwards");
}

}  // namespace raftkit::config
