#include "jepsen-lite/options.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <sstream>
#include <stdexcept>

namespace raftkit::jepsen {

namespace {

// In the order in which they end: watchers want the others to have ended, and the ends of leases
// are events.
const std::vector<std::string> kWorkloads = {
    "registers", "lists", "transfers", "leases", "locks", "watches"};

std::vector<std::string> split(const std::string& list) {
  std::istringstream words(list);
  std::vector<std::string> all;
  for (std::string word; std::getline(words, word, ',');)
    all.push_back(word);
  return all;
}

std::vector<FaultKind> parse_faults(const std::string& list) {
  const std::vector<FaultKind>& known = fault_kinds();
  if (list == "all") return known;
  std::vector<FaultKind> kinds;
  for (const std::string& name : split(list)) {
    const auto kind = std::find_if(
        known.begin(), known.end(), [&](const FaultKind& each) { return each.name == name; });
    if (kind == known.end()) throw std::invalid_argument("--faults " + name);
    kinds.push_back(*kind);
  }
  return kinds;
}

std::vector<std::string> parse_workloads(const std::string& list) {
  if (list == "all") return kWorkloads;
  if (list == "rights") return {list};
  const std::vector<std::string> wanted = split(list);
  const auto is_in = [](const std::vector<std::string>& all, const std::string& name) {
    return std::find(all.begin(), all.end(), name) != all.end();
  };
  for (const std::string& name : wanted) {
    if (!is_in(kWorkloads, name)) throw std::invalid_argument("--workloads " + name);
  }
  std::vector<std::string> workloads;
  std::copy_if(kWorkloads.begin(),
               kWorkloads.end(),
               std::back_inserter(workloads),
               [&](const std::string& name) { return is_in(wanted, name); });
  return workloads;
}

std::vector<std::string> parse_verdict(const std::string& value) {
  if (value == "linearizable") return {};
  return parse_workloads(value == "violation" ? "registers" : value);
}

bool parse_witness(const std::string& value) {
  if (value != "yes" && value != "no")
    throw std::invalid_argument("--witness " + value + ": use yes or no");
  return value == "yes";
}

/// Without a witness, `--faults all` leaves out the faults that need one.
void fit_to_witness(Options& options, bool wants_all_faults) {
  const std::size_t members = options.cluster.members;
  if (options.cluster.has_witness) {
    if (members >= 3 && members % 2 == 1) return;
    throw std::invalid_argument("--members " + std::to_string(members) +
                                ": two equal sites and a witness need an odd number, at least 3");
  }
  const auto removed =
      std::erase_if(options.faults, [](const FaultKind& kind) { return kind.is_about_sites; });
  if (removed > 0 && !wants_all_faults)
    throw std::invalid_argument("--faults site: add --witness yes");
}

/// What was not said depends on what was.
void add_setups(Options& options, const std::string& names) {
  const std::set<std::string> known = {
      "auth", "tls", "witness", "restored", "upgraded", "small-disk", "compaction", "backups"};
  std::istringstream list(names);
  for (std::string name; std::getline(list, name, ',');) {
    if (!known.contains(name)) throw std::invalid_argument("the set-up " + name);
    options.setups.insert(name);
  }
  if (options.setups.contains("auth")) options.workloads = {"rights"};
  if (options.setups.contains("witness")) options.cluster.has_witness = true;
}

void complete(Options& options, bool has_members) {
  if (options.cluster.server.empty()) throw std::invalid_argument("--server is missing");
  if (!options.setups.empty() && options.faults.empty())
    throw std::invalid_argument("--setups without --faults");
  if (options.setups.contains("upgraded") && options.older.empty())
    throw std::invalid_argument("the set-up upgraded without --older");
  if (options.workloads.empty()) {
    std::string wanted = "registers";  // the others would have nothing to hear of
    for (const std::string& name : options.convinced)
      wanted += "," + name;
    options.workloads = parse_workloads(options.convinced.empty() ? "all" : wanted);
  }
  if (!options.faults.empty() && !has_members) options.cluster.members = 5;
  // The watchers are compared with the whole history.
  if (options.setups.contains("compaction")) std::erase(options.workloads, "watches");
}

}  // namespace

Options parse_options(int argc, char** argv) {
  Options options;
  options.seed =
      static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
  std::map<std::string, std::string> given;
  const std::map<std::string, std::function<void(const std::string&)>> flags = {
      {"--server", [&](const std::string& value) { options.cluster.server = value; }},
      {"--directory", [&](const std::string& value) { options.cluster.directory = value; }},
      {"--port",
       [&](const std::string& value) {
         options.cluster.first_port = static_cast<std::uint16_t>(std::stoul(value));
       }},
      {"--members", [&](const std::string& value) { options.cluster.members = std::stoul(value); }},
      {"--witness",
       [&](const std::string& value) { options.cluster.has_witness = parse_witness(value); }},
      {"--longest-gap",
       [&](const std::string& value) {
         options.longest_gap = std::chrono::milliseconds(std::stoul(value));
       }},
      {"--faults", [&](const std::string& value) { options.faults = parse_faults(value); }},
      {"--workloads",
       [&](const std::string& value) { options.workloads = parse_workloads(value); }},
      {"--seconds",
       [&](const std::string& value) {
         options.duration = std::chrono::seconds(std::stoul(value));
       }},
      {"--setups", [&](const std::string& value) { add_setups(options, value); }},
      {"--older", [&](const std::string& value) { options.older = value; }},
      {"--power-cuts", [&](const std::string& value) { options.power_cuts = std::stoi(value); }},
      {"--clients", [&](const std::string& value) { options.clients = std::stoul(value); }},
      {"--seed", [&](const std::string& value) { options.seed = std::stoull(value); }},
      {"--expect", [&](const std::string& value) { options.convinced = parse_verdict(value); }},
  };
  for (int i = 1; i < argc; i += 2) {
    const std::string flag = argv[i];
    if (flag == "--help") throw std::invalid_argument("");
    const auto known = flags.find(flag);
    if (known == flags.end() || i + 1 == argc) throw std::invalid_argument(flag);
    given[flag] = argv[i + 1];
    known->second(given[flag]);
  }
  complete(options, given.contains("--members"));
  fit_to_witness(options, given["--faults"] == "all");
  return options;
}

std::string usage() {
  std::string kinds;
  for (const FaultKind& kind : fault_kinds())
    kinds += std::string(kinds.empty() ? "" : ", ") + kind.name;
  return R"(usage: jepsen-lite --server PROGRAM [OPTION VALUE]...
  --server PROGRAM      the server to test
  --faults KIND,...     what happens to the members, each a host of its own then: all, or some of
                        )" +
         kinds + R"(.
                        Most need root. Without it: kills and pauses
  --workloads NAME,...  what clients do: all (default), or some of registers, lists, transfers,
                        leases, locks, watches; or rights alone, which enables authentication
  --members N           (default: 3, and 5 with --faults)
  --witness yes|no      whether the last member is a witness. The others then form two sites, and
                        clients use only them. The fault site needs it (default: no)
  --setups NAME,...     with --faults, some of auth (the workload rights), tls (between members), witness,
                        restored, upgraded (under load), small-disk, compaction and backups
  --older PROGRAM       the server before the upgrade
  --longest-gap MS      fail if the fault site stops writes for longer (default: only print the times)
  --directory DIR       for data and logs, not in memory; removed first, and after a
                        run with the expected verdict (default: ./jepsen-lite.data)
  --port N              first of two ports for each member (default: 24790)
  --seconds N           how long to run (default: 20)
  --clients N           how many use registers at a time (default: 8)
  --seed N              of the faults and the clients (default: from the clock)
  --power-cuts N        instead of --faults and --seconds: so often the power fails, for all servers at
                        once. Their data are in a file system of its own, so it needs root
  --expect VERDICT      what makes the run a success: linearizable (default): no workload sees anything
                        wrong; violation: registers do; NAME,...: these workloads do
)";
}

}  // namespace raftkit::jepsen
