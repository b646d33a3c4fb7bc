// raftkit-sim: whole clusters under faults, one per seed.
//
// One thread, virtual time. docs/ARCHITECTURE.md says which production code runs, and
// docs/testing.md describes the layouts and the steps of a run.
//
//   SimClients --> SimHost: the runtime --> SimTransport: links, frames --> SimNetwork
//   SimFaults       |  |
//   SimOperator     |  +--> SimReplica: the state machine (lists of numbers, in memory or on disk)
//                   +-----> SimLog, and snapshot files, on MemoryDisk, which loses sectors and
//                   names
//    SimChecks, ClusterOracle: see all of it
//
// Not simulated:
//
// * two processes on one data directory
// * removed members that try to depose a leader, and quorums whose members come and go
// * bounds on the size of the log in memory, and without --placed on that of the disk
//
// tests/mutants/notes.md lists the properties and the code that checks them. These are checked too:
//
// * a part of a snapshot that is altered on its way is refused by its checksum, and the snapshot is
//   sent again: SimTransport::Transfer::take, SimChecks::restored
// * the stores give back what was written, and after a crash what was durable and the first ones of
//   the writes after it: SimLog
// * a crash between the steps of a compaction, or while the stores recover from a crash, leaves
//   what was durable; every fourth crash is followed by another one amid the recovery, and so on:
//   SimFiles::lose_power, SimHost::cut_compaction_short
// * a node whose disk fails stops, and nothing that it has said is lost: SimHost
// * a node whose disk is full waits for room, says nothing meanwhile that depends on what it could
//   not write, and goes on: SimChecks::sent
// * a frame that comes again, on the same connection or a later one, or that announces a message
//   over the limit, ends the connection: SimTransport::arrived
// * a member that lost its disk and starts with an empty one is refused by every member that has
//   heard of the first one, stops when a member that it knows says so, and is replaced by a new
//   member (never two at a time; what it had acknowledged still counts). A second process with the
//   ID of a member is refused likewise, and the member goes on: SimChecks::let_in,
//   SimTraffic::on_message, on_peer
// * what was answered, refused or lost counts no more: in the end each member takes as many
//   proposals and reads at once as a new one (each limit is small on some seeds, no two are equal):
//   check_limits
// * leaders stay: without faults the first one that all follow (property/quiet_hour: a simulated
//   hour at half load). Where a plan only cuts paths, with pre-vote, check-quorum and three voters
//   or more: no leader goes because of one path that is cut one way, and at most two because of
//   each other fault, four if it overlaps with others: SimCluster::check_leaders
//
// Every sixteenth seed cuts one path, node or half after the other, with time to recover in
// between, and asks for one operation per second: with more, a node that is cut off would not be
// elected for want of entries, whatever else is wrong.
//
// Damaged disks. Of the seeds with stores in files some damage them: `rot` turns over one to three
// bits, `lost_write` puts back what a sector held before the last sync that changed it,
// `misdirected` gives it another sector's content, `truncated` cuts a file or fills a sector with
// zeros, `unreadable` makes reading it an error. The node is killed, its disk is damaged as the
// crash left it, and it starts again: it says what is damaged and where, or holds exactly what was
// durable. If the damage is found, a new member with a new ID takes its place; after the faults
// also in place of one that has not noticed. The next node is damaged only when no member has a
// damaged disk and no change is in a joint phase. Besides, after each crash two copies of the disk
// are damaged and read from front to back.
//
// No store can notice damage to the end of a log that was not closed in order: frames that nothing
// behind them vouches for look as if a power loss had torn them. So damage keeps off the sectors
// that the last sync of these files changed or a power loss kept from changing, and does not cut
// those of LevelDB, except in one of 16 seeds. In these, all of them may be damaged anywhere, as
// many nodes as the plan says: nothing wrong may come of it, but the cluster may stop, so the run
// ends with the faults. A log that has lost its end must be one that this node once had; then the
// node does not start.
//
// `failed_sync` fails one sync, after which the disk works, without the bytes that it should have
// made durable: a store that tries again and believes the second sync has lost them.
//
// Backup and restore. With --restore a member's state is captured at a random moment and read while
// the member goes on. A second cluster, with IDs from 101, then starts behind the backup's term and
// index, is joined by two members at once, and runs under the same plan: sim_backup.cpp. The backup
// file, the cluster's ID and a crash during the first start are not simulated.
//
// --shrink leaves out steps as long as what is left still violates the same property (ddmin), then
// nodes; it moves faults together and makes them shorter. What goes shifts the choices that come
// later, so it tries a few seeds for each plan: some hundred to some thousand runs, a minute or
// two.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <limits>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <thread>
#include <unistd.h>
#include <vector>

#include "raftkit/testing/scenario.hpp"

#include "base/command_line.hpp"
#include "base/random.hpp"
#include "testing/check.hpp"
#include "testing/history/history_page.hpp"
#include "testing/simulation/faults/fault_kinds.hpp"

using namespace raftkit;  // NOLINT(google-build-using-namespace): domain words of the program

namespace {

constexpr const char* kUsage =
    R"(usage: raftkit-sim --seed S [--nodes N] [--seconds T] [--rate R] [--verbose]
                   [--until-event E] [--history FILE] [--html FILE]
                   [--restore] [--groups] [--owned] [--witness] [--damage] [--unequal] [--placed]
       raftkit-sim --seeds N [--first S | --fresh] [--jobs J] [--nodes N] [--seconds T]
                   [--rate R] [--restore] [--groups] [--owned] [--witness] [--damage] [--unequal]
                   [--placed] [--vary]
       raftkit-sim --plan FILE-OR-DIRECTORY [--verbose] [--until-event E] [--history FILE] [--html FILE]
       raftkit-sim --seed S | --plan FILE --shrink FILE
       raftkit-sim --check FILE [--html FILE]

Runs a cluster of production nodes on simulated threads, sockets, disks and clocks, breaks it, and checks
everything. A run follows from its seed.

  --seed S         one run; prints what became of it
  --seeds N        as many runs, with seeds from --first on; prints those that fail
  --first S        default: 1
  --fresh          begins with a seed that is drawn by chance, and says which
  --jobs J         runs at the same time (default: one per processor)
  --nodes N        machines at the beginning, 1 to 9 (default: 3, 4 or 5, by the seed)
  --seconds T      simulated seconds of faults (default: 60, or 20 with --groups, --owned, --witness,
                   --damage or --unequal)
  --rate R         operations that all clients together begin in a simulated second (default: as the
                   seed says)
  --restore        takes a backup during the run, and then runs a second cluster that starts from it;
                   in a plan, the line `restore` does the same
  --groups         simulates 3 to 5 hosts with 1 to 8 groups, instead of single nodes
  --owned          as --groups, but the hosts own their replicas, and the operator moves them
  --placed         as --owned, but the cluster places the replicas itself, and clients call any host;
                   not with --witness
  --unequal        gives the machines different options and distances; at the end, disks return to
                   older images, are wiped or are cloned
  --damage         damages the states and snapshots of replicas, and requires their repair
  --witness        simulates groups in two sites with a witness, and prints for how long the loss
                   of a site stops writes
  --vary           each seed of --seeds draws --witness, --damage, --unequal and --restore for itself
  --verbose        a line per event: its number, time, node and what happened
  --until-event E  ends the run there; the events are those that --verbose counts
  --marks          prints how often each rare situation happened
  --plan FILE      one run, with its seed, nodes, duration, rate and faults from a file; of a
                   directory all *.plan files, one after the other
  --shrink FILE    makes the faults of a run that fails fewer, shorter and simpler while it still fails
                   in the same way, and writes what is left as a file for --plan
  --history FILE   writes what the clients asked and were told, as JSON Lines
  --check FILE     reads such a history, of this program or of another one, and says whether it can
                   have been: where it becomes impossible, and few operations that contradict each other
  --html FILE      writes the run, or the history that was checked, as a page for a browser: what is
                   wrong, and what happened around it
  --help

A violation of safety or of convergence fails the run. Missed budgets fail only a run of at least 400
seeds, if more than 1 % of them miss one.

Exit status: 0 the run passes, 1 it fails, 2 the command line or a file is wrong.
)";

struct Arguments {
  std::optional<std::uint64_t> seed;
  std::uint64_t seeds = 0;
  std::uint64_t first = 1;
  unsigned jobs = std::max(1U, std::thread::hardware_concurrency());
  std::size_t nodes = 0;
  std::optional<std::uint64_t> seconds;
  std::optional<std::uint64_t> rate;
  std::optional<std::uint64_t> until_event;
  bool verbose = false;
  bool marks = false;
  bool groups = false;
  bool varies = false;
  testing::SimulationOptions layout;  // with only the options of kSimLayouts
  std::string history;
  std::string check;
  std::string html;
  std::string plan;
  std::string shrink;

  [[nodiscard]] std::uint64_t duration() const {
    const bool is_short =
        groups || layout.owned || layout.witness || layout.damage || layout.unequal;
    return seconds.value_or(is_short && !layout.placed ? 20 : 60);
  }
};

[[noreturn]] void refuse(const std::string& why) {
  std::cerr << "raftkit-sim: " << why << "\n\n" << kUsage;
  std::exit(2);  // NOLINT(concurrency-mt-unsafe): before any thread
}

template <class Number = std::uint64_t, class Field>
base::ToolOption number_option(const char* name, Field& field) {
  const auto set = [&field](const std::string& value) {
    const auto number = parse_number<Number>(value);
    field = number.value_or(0);
    return number.has_value();
  };
  return {name, "a whole number of 0 or more", set};
}

/// Nothing that was asked for is left out in silence.
void refuse_what_would_be_ignored(const std::vector<std::string>& given) {
  struct Pair {
    std::string_view option;
    std::vector<std::string_view> without;
  };
  static const std::vector<Pair> kPairs = {
      {"--seed", {"--first", "--fresh", "--jobs"}},
      {"--seeds", {"--history", "--html", "--shrink"}},
      {"--plan", {"--first", "--fresh", "--jobs", "--nodes", "--seconds", "--rate", "--restore"}},
      {"--check",
       {"--first",
        "--fresh",
        "--jobs",
        "--nodes",
        "--seconds",
        "--rate",
        "--restore",
        "--verbose",
        "--until-event",
        "--marks",
        "--history",
        "--shrink"}},
      {"--shrink", {"--verbose", "--until-event", "--marks", "--history", "--html"}},
      {"--groups", {"--plan", "--check"}},
      {"--owned", {"--plan", "--check"}},
      {"--unequal", {"--plan", "--check"}},
      {"--placed", {"--plan", "--check", "--witness"}},
      {"--witness", {"--plan", "--check"}},
      {"--damage", {"--plan", "--check", "--restore"}},
      {"--vary",
       {"--seed", "--plan", "--check", "--witness", "--damage", "--unequal", "--restore"}},
      {"--first", {"--fresh"}}};
  const auto has = [&](std::string_view option) {
    return std::find(given.begin(), given.end(), option) != given.end();
  };
  for (const Pair& pair : kPairs) {
    const auto ignored = std::find_if(pair.without.begin(), pair.without.end(), has);
    if (has(pair.option) && ignored != pair.without.end())
      refuse(std::string(pair.option) + " and " + std::string(*ignored) + " do not go together");
  }
}

void validate(const Arguments& arguments, const std::vector<std::string>& given) {
  const int modes = int{arguments.seed.has_value()} + int{arguments.seeds > 0} +
                    int{!arguments.check.empty()} + int{!arguments.plan.empty()};
  if (modes != 1) refuse("give one of --seed, --seeds (at least 1), --plan and --check");
  refuse_what_would_be_ignored(given);
  if (arguments.nodes > 9) refuse("--nodes must be from 1 to 9");
  if (arguments.rate && (*arguments.rate < 1 || *arguments.rate > 1'000'000))
    refuse("--rate must be from 1 to 1000000");
  if (arguments.layout.witness && arguments.nodes > 0 &&
      (arguments.nodes < 3 || arguments.nodes % 2 == 0))
    refuse("with --witness, --nodes must be 3, 5, 7 or 9");
  if (arguments.jobs == 0) refuse("--jobs must be at least 1");
}

Arguments parse(const std::vector<std::string>& words) {
  Arguments arguments;
  bool is_fresh = false;
  bool shows_help = false;
  std::vector options = {number_option("seed", arguments.seed),
                         number_option("seeds", arguments.seeds),
                         number_option("first", arguments.first),
                         number_option<unsigned>("jobs", arguments.jobs),
                         number_option("nodes", arguments.nodes),
                         number_option("seconds", arguments.seconds),
                         number_option("rate", arguments.rate),
                         number_option("until-event", arguments.until_event),
                         base::text_option("history", "a file", arguments.history),
                         base::text_option("html", "a file", arguments.html),
                         base::text_option("plan", "a file or a directory", arguments.plan),
                         base::text_option("shrink", "a file", arguments.shrink),
                         base::text_option("check", "a file", arguments.check),
                         base::flag_option("verbose", arguments.verbose),
                         base::flag_option("marks", arguments.marks),
                         base::flag_option("vary", arguments.varies),
                         base::flag_option("groups", arguments.groups),
                         base::flag_option("fresh", is_fresh),
                         base::flag_option("help", shows_help, 'h')};
  for (const auto& [word, field, option] : testing::kSimLayouts)
    options.push_back(base::flag_option(std::string(word), arguments.layout.*option));
  const auto line = base::parse_command_line(words, options);
  if (!line) refuse(line.error().message());
  if (!line->operands.empty()) refuse("there is no option " + config::quoted(line->operands[0]));
  if (shows_help) {
    std::cout << kUsage;
    std::exit(0);  // NOLINT(concurrency-mt-unsafe): before any thread
  }
  if (is_fresh) arguments.first = std::uint64_t{std::random_device()()} << 16;
  validate(arguments, line->options);
  return arguments;
}

/// Returns the arguments with the flags that this seed draws.
Arguments varied(Arguments arguments, std::uint64_t seed) {
  if (!arguments.varies) return arguments;
  base::Random random(seed ^ 0xf1a9);
  testing::SimulationOptions& layout = arguments.layout;
  const bool fits_witness =
      arguments.nodes == 0 || (arguments.nodes >= 3 && arguments.nodes % 2 == 1);
  layout.witness = random.below(100) < 35 && fits_witness && !layout.placed;
  layout.damage = random.below(100) < 30;
  layout.unequal = random.below(100) < 35;
  layout.back_up_and_restore = random.below(100) < 10 && !layout.damage;
  return arguments;
}

std::string failure_of(const testing::SimulationReport& report) {
  return "FAILED: " + report.failure.value_or("") +
         "\n  class: " + (report.has_failed_to_converge ? "convergence" : "safety");
}

testing::SimulationOptions options_for(const Arguments& arguments, std::uint64_t seed) {
  constexpr std::size_t kSizes[] = {3, 5, 3, 5, 4};
  testing::SimulationOptions options = arguments.layout;
  options.seed = seed;
  options.nodes = arguments.nodes > 0 ? arguments.nodes : kSizes[seed % std::size(kSizes)];
  options.duration = std::chrono::seconds(arguments.duration());
  options.owned = options.owned || options.placed;
  if (options.witness && options.nodes == 4) options.nodes = 3;
  base::Random random(seed ^ 0x960);
  if (arguments.groups || options.owned || (options.witness && random.below(2) == 0))
    options.groups = 1 + random.below(options.witness ? 3 : 8);
  options.operations_per_second = arguments.rate;
  // A log that grows keeps those who are cut off from being elected: that hides what else does.
  if (!arguments.rate && testing::cuts_paths_in_turn(seed)) options.operations_per_second = 1;
  options.until_event = arguments.until_event;
  options.trace = arguments.verbose ? &std::cout : nullptr;
  return options;
}

[[noreturn]] void give_up(const std::string& why) {
  std::cerr << "raftkit-sim: " << why << '\n';
  std::exit(2);  // NOLINT(concurrency-mt-unsafe): no other thread
}

/// A file that may not be wanted.
class Output {
 public:
  explicit Output(const std::string& file) : file_(file) {
    if (!file.empty()) stream_.open(file);
    if (!stream_) give_up("cannot write " + file);
  }
  std::ostream* stream() { return file_.empty() ? nullptr : &stream_; }
  /// That all of it has arrived.
  void finish() {
    if (!stream_.flush()) give_up("cannot write " + file_);
  }

 private:
  const std::string& file_;
  std::ofstream stream_;
};

std::string command_for(const Arguments& arguments, std::uint64_t seed) {
  std::string command = "raftkit-sim --seed " + std::to_string(seed);
  if (arguments.nodes > 0) command += " --nodes " + std::to_string(arguments.nodes);
  if (arguments.groups) command += " --groups";
  for (const auto& [word, field, option] : testing::kSimLayouts) {
    if (arguments.layout.*option) command += " --" + std::string(word);
  }
  if (arguments.seconds) command += " --seconds " + std::to_string(*arguments.seconds);
  if (arguments.rate) command += " --rate " + std::to_string(*arguments.rate);
  if (arguments.until_event) command += " --until-event " + std::to_string(*arguments.until_event);
  return command;
}

/// How often the rare situations happened, in how many runs.
class Marks {
 public:
  void add(const std::vector<std::uint64_t>& counts) {
    for (std::size_t mark = 0; mark < counts.size(); ++mark) {
      counts_[mark] += counts[mark];
      if (counts[mark] > 0) ++runs_[mark];
    }
  }

  void print_table() const {
    for (std::size_t mark = 0; mark < counts_.size(); ++mark)
      std::cout << format_text("{:12} times in {:7} runs  {}\n",
                               counts_[mark],
                               runs_[mark],
                               testing::simulation_marks()[mark]);
  }

  void print_summary() const {
    const auto never = std::count(counts_.begin(), counts_.end(), std::uint64_t{0});
    std::cout << counts_.size() - static_cast<std::size_t>(never) << " of " << counts_.size()
              << " rare situations met";
    std::string_view separator = "; never: ";
    for (std::size_t mark = 0; mark < counts_.size(); ++mark) {
      if (counts_[mark] != 0) continue;
      std::cout << separator << '"' << testing::simulation_marks()[mark] << '"';
      separator = ", ";
    }
    std::cout << '\n';
  }

 private:
  std::vector<std::uint64_t> counts_ =
      std::vector<std::uint64_t>(testing::simulation_marks().size());
  std::vector<std::uint64_t> runs_ = counts_;
};

testing::SimScenario read_plan(const std::string& file) {
  std::ifstream in(file);
  if (!in) give_up("cannot read " + file);
  auto scenario = testing::read_scenario(in, file);
  if (!scenario) give_up(scenario.error().message());
  return *scenario;
}

testing::SimulationOptions options_of_one(const Arguments& arguments) {
  if (arguments.seed) {
    auto options = options_for(arguments, *arguments.seed);
    options.reproduce = command_for(arguments, *arguments.seed);
    return options;
  }
  auto options = options_for(arguments, 0);
  read_plan(arguments.plan).apply_to(options);
  options.reproduce = "raftkit-sim --plan " + arguments.plan;
  return options;
}

/// A plan that expects its faults pins one situation, which must also keep the budgets.
std::optional<std::string> unmet(const testing::SimScenario& plan,
                                 const testing::SimulationReport& report) {
  if (plan.expected_faults && !report.missed_budgets.empty()) return report.missed_budgets.front();
  return plan.unmet(report);
}

int run_one(const Arguments& arguments) {
  auto options = options_of_one(arguments);
  Output history(arguments.history);
  Output page(arguments.html);
  options.history = history.stream();
  options.page = page.stream();
  auto report = testing::simulate(options);
  history.finish();
  page.finish();
  std::cout << "seed " << options.seed << ": " << report.events << " events in "
            << static_cast<double>(report.simulated.count()) / 1000 << " simulated seconds, "
            << report.faults << " faults, term " << report.terms << "\nclients: " << report.appended
            << " appends, " << report.read << " reads, " << report.refused << " refused, "
            << report.unknown << " unknown"
            << (report.is_history_complete ? "" : " (history not searched to the end)")
            << "\ntrace " << std::hex << report.trace_hash << std::dec << '\n';
  if (report.restored_from)
    std::cout << "restored from a backup at index " << report.restored_from->value << '\n';
  if (arguments.marks) {
    Marks marks;
    marks.add(report.marks);
    marks.print_table();
  }
  for (const std::string& each : report.missed_budgets)
    std::cout << "missed budget: " << each << '\n';
  if (!report.failure && !arguments.plan.empty() && !arguments.until_event)
    report.failure = unmet(read_plan(arguments.plan), report);
  if (!report.failure) {
    std::cout << (arguments.until_event ? "stopped before the end\n" : "passed\n");
    return 0;
  }
  std::cout << failure_of(report) << '\n';
  return 1;
}

int run_directory(Arguments arguments) {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(arguments.plan)) {
    if (entry.path().extension() == ".plan") files.push_back(entry.path());
  }
  if (files.empty()) give_up("there is no *.plan in " + arguments.plan);
  if (!arguments.history.empty() || !arguments.html.empty() || !arguments.shrink.empty())
    refuse("--history, --html and --shrink need one run, not a directory");
  std::sort(files.begin(), files.end());
  int status = 0;
  for (const auto& file : files) {
    std::cout << "--- " << file.filename().string() << '\n';
    arguments.plan = file.string();
    status = std::max(status, run_one(arguments));
  }
  return status;
}

int shrink(const Arguments& arguments) {
  const auto options = options_of_one(arguments);
  const auto scenario = testing::shrink(options, &std::cout);
  if (!scenario) {
    std::cout << "this run passes: nothing to shrink\n";
    return 0;
  }
  // Shrinking took long: what came of it is shown even if the file cannot be written.
  std::cout << *scenario << std::flush;
  Output plan(arguments.shrink);
  *plan.stream() << "# Shrunk from: " << options.reproduce << '\n' << *scenario;
  plan.finish();
  std::cout << "again: raftkit-sim --plan " << arguments.shrink << '\n';
  return 1;
}

int check(const Arguments& arguments) {
  std::ifstream in(arguments.check);
  if (!in) give_up("cannot read " + arguments.check);
  const auto history = testing::read_history(in, arguments.check);
  if (!history) give_up(history.error().message());
  const auto finding = testing::check_history(*history);
  Output page(arguments.html);
  if (page.stream() != nullptr) write_page(*page.stream(), *history, finding);
  page.finish();
  std::cout << history->operations.size() << " operations of seed " << history->seed << '\n';
  if (!finding.impossible) {
    std::cout << (finding.is_complete ? "linearizable\n"
                                      : "nothing found, but not searched to the end\n");
    return 0;
  }
  const auto& impossible = history->operations[*finding.impossible];
  std::cout << "NOT LINEARIZABLE: " << describe_in_full(*history, impossible) << "\n  "
            << finding.reason << '\n'
            << finding.core_says << '\n';
  for (const std::size_t i : finding.core)
    std::cout << "  " << describe_in_full(*history, history->operations[i]) << '\n';
  return 1;
}

/// Of many runs. Thread-safe.
class Summary {
 public:
  Summary(const Arguments& arguments) : arguments_(arguments) {}

  void add(std::uint64_t seed, const testing::SimulationReport& report) {
    const std::lock_guard lock(mutex_);
    ++seeds_;
    events_ += report.events;
    faults_ += report.faults;
    progress_checks_ += report.progress_checks;
    for (const auto gap : report.write_gaps)
      gaps_.emplace_back(gap.count(), seed);
    operations_ += report.appended + report.read;
    if (report.restored_from) ++restored_;
    if (report.has_left_model) {
      ++beyond_model_;
    } else if (!report.failure) {
      fewest_operations_ = std::min(fewest_operations_, {report.appended + report.read, seed});
      fewest_kinds_ = std::min(fewest_kinds_, {report.fault_kinds, seed});
    }
    marks_.add(report.marks);
    // In whatever order they end.
    traces_ += (report.trace_hash ^ seed) * 0x9e3779b97f4a7c15;
    unknown_ += report.unknown;
    incomplete_ += report.is_history_complete ? 0 : 1;
    simulated_ += report.simulated;
    const std::string command = command_for(varied(arguments_, seed), seed);
    if (report.failure) {
      ++failed_;
      std::cout << '\r' << failure_of(report) << "\n  " << command << '\n';
    }
    if (!report.missed_budgets.empty()) ++over_budget_;
    for (const std::string& each : report.missed_budgets)
      std::cout << "\rmissed budget: " << each.substr(0, each.find('\n')) << "\n  " << command
                << '\n';
    const auto now = std::chrono::steady_clock::now();
    const bool is_watched = isatty(STDOUT_FILENO) != 0;
    if (now - last_line_ < std::chrono::seconds(is_watched ? 1 : 30)) return;
    last_line_ = now;
    std::cout << (is_watched ? "\r" : "") << line() << (is_watched ? "" : "\n") << std::flush;
  }

  int finish() {
    const auto cpu_seconds = static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
    std::cout << format_text("\r{}, {:.1f} s of CPU, {:.1f} simulated hours per CPU minute\n",
                             line(),
                             cpu_seconds,
                             simulated_hours() * 60 / cpu_seconds)
              << operations_ << " operations" << at_least(fewest_operations_, "") << ", "
              << unknown_ << " of unknown outcome; " << incomplete_
              << " histories not searched to the end\n"
              << faults_ << " faults" << at_least(fewest_kinds_, " kinds") << "; not counting "
              << beyond_model_ << " runs with more damage than a cluster can take\n";
    std::cout << progress_checks_ << " times a group had to commit while faults lasted\n";
    std::sort(gaps_.begin(), gaps_.end());
    if (!gaps_.empty()) {
      std::cout << gaps_.size() << " losses of a site stopped writes for "
                << gaps_[gaps_.size() / 2].first << " ms (median), at most " << gaps_.back().first
                << " ms (seed " << gaps_.back().second << ")\n";
    }
    if (restored_ > 0) std::cout << restored_ << " clusters restored from a backup\n";
    if (arguments_.marks) marks_.print_table();
    marks_.print_summary();
    std::cout << "traces " << std::hex << traces_ << std::dec << '\n';
    std::cout << seeds_ - failed_ << " seeds passed, " << failed_ << " failed\n";
    const bool are_too_many = testing::are_too_many_misses(seeds_, over_budget_);
    std::cout << (are_too_many ? "FAILED: " : "") << over_budget_ << " of " << seeds_
              << " seeds missed a budget" << (are_too_many ? ", which is more than 1 %\n" : "\n");
    return failed_ == 0 && !are_too_many ? 0 : 1;
  }

 private:
  using NumberAndSeed = std::pair<std::uint64_t, std::uint64_t>;
  static constexpr NumberAndSeed kNoRun{std::numeric_limits<std::uint64_t>::max(), 0};

  static std::string at_least(const NumberAndSeed& fewest, const std::string& of_what) {
    if (fewest == kNoRun) return {};
    return ", at least " + std::to_string(fewest.first) + of_what + " per run (seed " +
           std::to_string(fewest.second) + ")";
  }
  [[nodiscard]] double simulated_hours() const {
    return std::chrono::duration<double, std::ratio<3600>>(simulated_).count();
  }
  [[nodiscard]] std::string line() const {
    return format_text("{} seeds, {:.1f} simulated hours, {:.1f} million events, {} failed",
                       seeds_,
                       simulated_hours(),
                       static_cast<double>(events_) / 1e6,
                       failed_);
  }

  const Arguments& arguments_;
  std::mutex mutex_;  // guards everything below
  std::uint64_t seeds_ = 0;
  std::uint64_t failed_ = 0;
  std::uint64_t over_budget_ = 0;
  std::uint64_t events_ = 0;
  std::uint64_t faults_ = 0;
  std::uint64_t progress_checks_ = 0;
  std::vector<NumberAndSeed> gaps_;
  std::uint64_t operations_ = 0;
  NumberAndSeed fewest_operations_ = kNoRun;
  NumberAndSeed fewest_kinds_ = kNoRun;
  std::uint64_t restored_ = 0;
  std::uint64_t beyond_model_ = 0;
  std::uint64_t unknown_ = 0;
  std::uint64_t incomplete_ = 0;
  std::chrono::milliseconds simulated_{0};
  Marks marks_;
  std::uint64_t traces_ = 0;
  std::chrono::steady_clock::time_point last_line_ = std::chrono::steady_clock::now();
};

int run_many(const Arguments& arguments) {
  std::cout << "seeds " << arguments.first << " to " << arguments.first + arguments.seeds - 1
            << '\n';
  Summary summary(arguments);
  std::atomic<std::uint64_t> next = arguments.first;
  const auto work = [&] {
    while (true) {
      const std::uint64_t seed = next++;
      if (seed - arguments.first >= arguments.seeds) return;
      summary.add(seed, testing::simulate(options_for(varied(arguments, seed), seed)));
    }
  };
  // With one job there is no other thread, and std::shared_ptr counts without atomic operations.
  std::vector<std::thread> others;
  for (unsigned job = 1; job < arguments.jobs; ++job)
    others.emplace_back(work);
  work();
  for (std::thread& other : others)
    other.join();
  return summary.finish();
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments = parse({argv + 1, argv + argc});
  if (!arguments.check.empty()) return check(arguments);
  if (!arguments.plan.empty() && std::filesystem::is_directory(arguments.plan))
    return run_directory(arguments);
  if (!arguments.shrink.empty()) return shrink(arguments);
  return arguments.seeds > 0 ? run_many(arguments) : run_one(arguments);
}
