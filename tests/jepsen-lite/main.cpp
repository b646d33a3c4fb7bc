// Runs real servers, does to them what happens to servers, and judges what their clients saw.
//
// What clients do (--workloads), and what has to hold:
//
// * registers: read, write and compare-and-set a few hot keys; each key's history is linearizable
// * lists: append to a list by a transaction that has seen it; all answers fit into one list that
//   grows, with every acknowledged append once, and none has less than was known when it was asked
//   for
// * transfers: move money between accounts by transactions, and read all at once; the sum stays, no
//   balance is negative, no acknowledged transfer is missing
// * leases: keep a key alive, then leave it; no key goes before its lease has ended, or stays
// * locks: contend for one lock with short leases; no two clients hold it at a time
// * watches: hear of every change, at one member after the other; each hears everything once, in
//   order
// * rights (only by itself): root revokes and grants the rights of users; no request succeeds and
//   no new value is seen after a revocation, and no request is denied after a grant
//
// After each fault every member has to serve again within a minute: it grants, renews and revokes
// a lease, gives a lock, and delivers a put to a watch. In the end all members must hold the same
// data. With --faults up to three kinds of faults begin at a time, last for some seconds, and end.
// If they leave a healthy majority, its members have to serve while the faults last.
// Without --faults there are three servers on loopback, and nothing needs root: the leader, some
// member or most of them are killed, or the leader stops for a while. The run counts only if half
// of the operations overlap, some outcomes are unknown, and a leader was killed.
//
// With --witness the last member is a witness. It suffers the same faults, but has no clients.
//
// With --power-cuts the data of all servers are on one ext4 file system in a file, which is shut
// down without writing its journal, amid their writes, and mounted again.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "jepsen-lite/cluster.hpp"
#include "jepsen-lite/lease_holders.hpp"
#include "jepsen-lite/lists.hpp"
#include "jepsen-lite/lock_holders.hpp"
#include "jepsen-lite/machines.hpp"
#include "jepsen-lite/nemesis.hpp"
#include "jepsen-lite/options.hpp"
#include "jepsen-lite/power_disk.hpp"
#include "jepsen-lite/registers.hpp"
#include "jepsen-lite/rights.hpp"
#include "jepsen-lite/service_check.hpp"
#include "jepsen-lite/storm.hpp"
#include "jepsen-lite/transfers.hpp"
#include "jepsen-lite/unavailable.hpp"
#include "jepsen-lite/watchers.hpp"
#include "setups.hpp"

namespace raftkit::jepsen {
namespace {

using std::chrono::seconds;
using std::chrono::steady_clock;

/// The kinds of clients that were asked for.
class Clients {
 public:
  Clients(const Options& options, Cluster& cluster) {
    std::vector<std::string> endpoints;
    for (std::size_t i = 0; i < cluster.data_members(); ++i)
      endpoints.push_back(cluster.endpoint(i));
    const std::map<std::string, std::function<std::unique_ptr<Witness>()>> kinds = {
        {"registers",
         [&] {
           WorkloadOptions work{
               .endpoints = endpoints, .clients = options.clients, .seed = options.seed};
           auto registers = std::make_unique<Registers>(work, options.cluster.directory);
           registers_ = registers.get();
           return registers;
         }},
        {"lists", [&] { return std::make_unique<Lists>(endpoints, options.seed); }},
        {"transfers", [&] { return std::make_unique<Transfers>(endpoints, options.seed); }},
        {"leases", [&] { return std::make_unique<LeaseHolders>(endpoints, options.seed); }},
        {"locks", [&] { return std::make_unique<LockHolders>(endpoints, options.seed); }},
        {"watches", [&] { return std::make_unique<Watchers>(endpoints); }},
        {"rights", [&] { return std::make_unique<Rights>(cluster, options.seed); }},
    };
    for (const std::string& name : options.workloads)
      witnesses_.emplace_back(name, kinds.at(name)());
  }

  /// nullptr: that workload does not run.
  [[nodiscard]] const Registers* registers() const { return registers_; }

  /// Ends them. Returns which kinds have seen something wrong.
  std::set<std::string> judge() {
    constexpr std::size_t kMostComplaints = 5;
    std::set<std::string> convinced;
    std::uint64_t operations = 0;
    for (auto& [name, witness] : witnesses_) {
      std::vector<std::string> complaints = witness->finish();
      if (!complaints.empty()) convinced.insert(name);
      for (std::size_t i = 0; i < complaints.size() && i < kMostComplaints; ++i)
        std::printf("%s: %s\n", name.c_str(), complaints[i].c_str());
      std::printf(
          "%s: %zu complaints; %s\n", name.c_str(), complaints.size(), witness->summary().c_str());
      operations += witness->operations();
    }
    std::printf("%llu operations\n", static_cast<unsigned long long>(operations));
    return convinced;
  }

 private:
  std::vector<std::pair<std::string, std::unique_ptr<Witness>>> witnesses_;
  Registers* registers_ = nullptr;
};

/// The kinds of faults that are possible here. The others are said to be skipped.
std::vector<FaultKind> equip(Machines& machines, const std::vector<FaultKind>& wanted) {
  std::vector<FaultKind> possible;
  for (const FaultKind& kind : wanted) {
    try {
      machines.provide(kind.equipment);
      possible.push_back(kind);
    } catch (const Unavailable& missing) {
      std::printf("SKIPPED %s: %s\n", kind.name, missing.what());
    }
  }
  if (possible.empty()) throw Unavailable("none of the faults is possible here");
  return possible;
}

void strike_with_storm(Storm& storm, const Options& options) {
  const auto end = steady_clock::now() + options.duration;
  while (steady_clock::now() < end)
    storm.strike();
  std::string counts;
  for (const auto& [kind, count] : storm.counts())
    counts += (counts.empty() ? "" : ", ") + kind + " " + std::to_string(count);
  std::printf("%s; the longest recovery took %lld ms\n",
              counts.c_str(),
              static_cast<long long>(storm.longest_recovery().count()));
}

/// Kills and pauses, or power cuts if there is a disk. Returns whether it proves something.
bool strike_with_nemesis(Nemesis& nemesis,
                         const Registers* registers,
                         const Options& options,
                         PowerDisk* disk,
                         ServiceCheck* service) {
  const auto end = steady_clock::now() + options.duration;
  while (disk != nullptr ? nemesis.power_cuts() < options.power_cuts : steady_clock::now() < end) {
    if (disk != nullptr)
      nemesis.cut_power(*disk);
    else
      nemesis.strike();
    if (service != nullptr) service->require(seconds(60));
    std::printf("%d kills, %d of a leader, %d pauses, %d power cuts; %s\n",
                nemesis.kills(),
                nemesis.leader_kills(),
                nemesis.pauses(),
                nemesis.power_cuts(),
                registers != nullptr ? registers->progress().c_str() : "");
    (void)std::fflush(stdout);
  }
  const bool has_unknown_outcomes = registers == nullptr || registers->has_unknown_outcomes();
  return has_unknown_outcomes && nemesis.leader_kills() + nemesis.power_cuts() > 0;
}

/// When nothing is written any more: after a moment all members have the same.
bool members_agree(Cluster& cluster) {
  const auto latest = steady_clock::now() + seconds(30);
  while (steady_clock::now() < latest) {
    std::set<std::uint32_t> hashes;
    for (std::size_t member = 0; member < cluster.data_members(); ++member)
      hashes.insert(cluster.hash(member).value_or(member));
    if (hashes.size() == 1) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
  return false;
}

int judge(Clients& clients, Cluster& cluster, const Options& options, bool is_meaningful) {
  const std::set<std::string> convinced = clients.judge();
  if (!options.convinced.empty()) {
    const bool all = std::all_of(options.convinced.begin(),
                                 options.convinced.end(),
                                 [&](const std::string& name) { return convinced.contains(name); });
    return all ? 0 : 1;
  }
  const bool agree = members_agree(cluster);
  if (!agree) std::printf("the members hold different data\n");
  const bool proves_enough =
      is_meaningful && (clients.registers() == nullptr || clients.registers()->overlap());
  if (!proves_enough) {
    std::printf(
        "the run proves too little: overlap, unknown outcomes, leader kills or power cuts are "
        "missing\n");
  }
  return convinced.empty() && agree && proves_enough ? 0 : 1;
}

int run(const Options& options) {
  std::printf("seed %llu\n", static_cast<unsigned long long>(options.seed));
  const std::string& directory = options.cluster.directory;
  ClusterOptions cluster_options = options.cluster;
  if (options.power_cuts > 0) {
    cluster_options.data_directory = directory + "/disk";
    PowerDisk::keep_mounts_private();
  }
  prepare_directory(directory);
  // Both outlive the servers.
  std::optional<PowerDisk> disk;
  std::optional<Machines> machines;
  std::vector<FaultKind> faults;
  if (options.power_cuts > 0) {
    disk.emplace(directory + "/disk.ext4", cluster_options.data_directory);
  } else if (!options.faults.empty()) {
    machines.emplace(directory, cluster_options.members);
    if (options.setups.contains("small-disk")) machines->provide_disks(std::uintmax_t{320} << 20);
    if (options.setups.contains("tls")) machines->provide(Equipment::certificates);
    faults = equip(*machines, options.faults);
    cluster_options.addresses = machines->addresses();
    cluster_options.peer_scheme = machines->has_certificates() ? "https" : "http";
  }
  cluster_options.equip = [&](std::size_t member, Launch& launch) {
    if (machines) machines->equip(member, launch);
    if (options.has_auth()) Rights::add_flags(launch);
    if (options.setups.contains("compaction")) launch.flags["auto-compaction-retention"] = "10s";
  };
  Cluster cluster(cluster_options);
  found_cluster(cluster, options);

  Clients clients(options, cluster);
  std::optional<Backups> backups;
  if (options.setups.contains("backups")) backups.emplace(cluster, options);
  if (options.setups.contains("upgraded")) upgrade_cluster(cluster, options);
  ServiceCheck service(cluster);
  // A server that is wrong on purpose has to be noticed by the workloads.
  ServiceCheck* const check = options.convinced.empty() ? &service : nullptr;
  bool is_meaningful = false;
  bool is_timely = true;
  try {
    if (machines) {
      Storm storm({cluster, *machines, options.longest_gap}, faults, options.seed, check);
      strike_with_storm(storm, options);
      is_timely = storm.report();
      is_meaningful = true;
    } else {
      Nemesis nemesis(cluster, options.seed);
      is_meaningful = strike_with_nemesis(
          nemesis, clients.registers(), options, disk ? &*disk : nullptr, check);
    }
  } catch (const MemberEnded& ended) {
    // It has noticed by itself that something is lost.
    if (options.convinced.empty()) throw;
    std::printf("%s\n", ended.what());
    return 0;
  }
  if (check != nullptr) check->finish();
  const bool has_sound_backups = !backups || backups->finish();
  const int verdict = judge(clients, cluster, options, is_meaningful);
  return is_timely && has_sound_backups ? verdict : 1;
}

}  // namespace
}  // namespace raftkit::jepsen

int main(int argc, char** argv) {
  try {
    const auto options = raftkit::jepsen::parse_options(argc, argv);
    const int status = raftkit::jepsen::run(options);
    if (status == 0) std::filesystem::remove_all(options.cluster.directory);
    return status;
  } catch (const std::invalid_argument& wrong) {
    const bool is_help = *wrong.what() == '\0';
    if (!is_help) std::fprintf(stderr, "jepsen-lite: cannot read %s\n", wrong.what());
    std::fputs(raftkit::jepsen::usage().c_str(), is_help ? stdout : stderr);
    return is_help ? 0 : 2;
  } catch (const raftkit::jepsen::Unavailable& missing) {
    std::printf("SKIPPED: %s\n", missing.what());
    return 77;
  } catch (const std::exception& failed) {
    std::fprintf(stderr, "jepsen-lite: %s\n", failed.what());
    return 1;
  }
}
