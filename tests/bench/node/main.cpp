// Measures raftkit::Node as embedders use it, beside libraft and the bare disk and network.
#include <csignal>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <thread>
#include <unistd.h>

#include "bench/cost_meter.hpp"
#include "bench/kv_processes.hpp"
#include "bench/node/cluster.hpp"
#include "bench/node/floor.hpp"
#include "bench/node/load.hpp"
#include "bench/node/slow_clock.hpp"

namespace raftkit::bench {

namespace {

constexpr const char* kUsage = R"(usage: node-bench [OPTION VALUE]...
Three durable members in three processes, new for each measurement, commit random commands.
  --bytes N,...      sizes of the commands: multiples of 8, up to 1 MiB (default 256,16384)
  --peer 0           leaves out libraft, which is measured if the build found it
  --clients N,...    threads that wait for each answer (default 1,8,32,64; 0: none)
  --in-flight N,...  proposals that handlers keep going (default 1,1024; 0: none)
  --seconds S        for each figure in each round (default 2)
  --rounds N         medians of so many are printed (default 3)
  --on-strand 0      leaves out raftkit with NodeOptions::apply_on_strand
  --spin US          NodeOptions::worker_spin
  --syscalls 1       counts system calls and calls of malloc, which slows them down; needs root
  --commits N        only commits N commands with raftkit, one at a time, for Callgrind:
                     the clock runs 30 times slower, and by that clock one begins every 500 us
  --floor 0          leaves out disk and network alone
  --directory D      where the data lie for a while, on a real disk (default .)
  --port N           the first of three (default 24500)
)";

struct Options {
  ClusterOptions cluster{"."};
  std::vector<std::size_t> command_bytes = {kCommandBytes, 16 << 10};
  std::vector<std::size_t> clients = {1, 8, 32, 64};
  std::vector<std::size_t> in_flight = {1, 1024};
  Seconds time{2};
  int rounds = 3;
  std::size_t commits = 0;
  bool has_floor = true;
  bool has_peer = true;
  bool has_on_strand = true;
  bool counts_calls = false;
};

std::vector<std::size_t> numbers(const std::string& text) {
  std::vector<std::size_t> all;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, ',');)
    all.push_back(std::stoul(part));
  std::erase(all, 0U);
  return all;
}

std::vector<std::size_t> command_sizes(const std::string& text) {
  std::vector<std::size_t> sizes = numbers(text);
  for (const std::size_t size : sizes) {
    // libraft requires a multiple of 8.
    if (size % 8 != 0 || size > kMaxCommandBytes) throw std::invalid_argument(text);
  }
  return sizes;
}

Options parse(std::span<char*> words) {
  Options options;
  const std::map<std::string, std::function<void(const std::string&)>> setters = {
      {"--bytes", [&](auto& value) { options.command_bytes = command_sizes(value); }},
      {"--peer", [&](auto& value) { options.has_peer = value != "0"; }},
      {"--clients", [&](auto& value) { options.clients = numbers(value); }},
      {"--in-flight", [&](auto& value) { options.in_flight = numbers(value); }},
      {"--seconds", [&](auto& value) { options.time = Seconds(std::stod(value)); }},
      {"--commits", [&](auto& value) { options.commits = std::stoul(value); }},
      {"--rounds", [&](auto& value) { options.rounds = std::stoi(value); }},
      {"--on-strand", [&](auto& value) { options.has_on_strand = value != "0"; }},
      {"--spin",
       [&](auto& value) {
         options.cluster.worker_spin = std::chrono::microseconds(std::stoi(value));
       }},
      {"--syscalls", [&](auto& value) { options.counts_calls = value != "0"; }},
      {"--floor", [&](auto& value) { options.has_floor = value != "0"; }},
      {"--directory", [&](auto& value) { options.cluster.directory = value; }},
      {"--port", [&](auto& value) { options.cluster.port = std::stoi(value); }}};
  for (; !words.empty(); words = words.subspan(2)) {
    if (words.size() == 1) throw std::invalid_argument(words[0]);
    try {
      setters.at(words[0])(words[1]);
    } catch (const std::logic_error&) {
      throw std::invalid_argument(std::string(words[0]) + " " + words[1]);
    }
  }
  options.cluster.directory += "/node-bench." + std::to_string(::getpid());
  return options;
}

/// Figures by row, column and round.
class Table {
 public:
  void add(const std::string& name, const std::vector<double>& figures) {
    if (!rows_.contains(name)) names_.push_back(name);
    rows_[name].resize(figures.size());
    for (std::size_t column = 0; column < figures.size(); ++column)
      rows_[name][column].push_back(figures[column]);
  }

  void print() {
    std::printf("%-32s", "");
    for (const char* title : {"per second",
                              "median us",
                              "p99 us",
                              "cpu us of 3",
                              "machine us",
                              "1 thread us",
                              "switches",
                              "packets",
                              "syscalls",
                              "mallocs",
                              "disk B of 1",
                              "leader syncs"})
      std::printf("%13s", title);
    std::puts("");
    for (const std::string& name : names_) {
      std::printf("%-32s", name.c_str());
      for (std::vector<double>& rounds : rows_[name]) {
        std::sort(rounds.begin(), rounds.end());
        const double median = rounds[rounds.size() / 2];
        std::printf("%13.*f", median < 10 ? 1 : 0, median);
      }
      std::puts("");
    }
  }

 private:
  std::vector<std::string> names_;
  std::map<std::string, std::vector<std::vector<double>>> rows_;
};

std::vector<double> figures_of(Latencies latencies, Seconds time) {
  return {latencies.count() / time.count(), latencies.quantile(0.5), latencies.quantile(0.99)};
}

struct Library {
  std::string name;
  std::unique_ptr<Cluster> (*start)(const ClusterOptions&);
};

std::unique_ptr<Cluster> start_on_strand(const ClusterOptions& options) {
  ClusterOptions changed = options;
  changed.apply_on_strand = true;
  return start_raftkit(changed);
}

std::vector<Library> libraries_of(const Options& options) {
  std::vector<Library> libraries = {{"raftkit", start_raftkit}};
  if (options.has_on_strand) libraries.push_back({"on strand", start_on_strand});
  if (!options.has_peer) return libraries;
#ifdef RAFTKIT_BENCH_LIBRAFT
  libraries.push_back({"libraft", start_libraft});
#else
  (void)std::fputs(
      "libraft is left out: install libraft-dev 0.15.0 and libuv1-dev "
      "(Debian 12), and build again after running cmake\n",
      stderr);
#endif
  return libraries;
}

struct Load {
  std::string name;
  Latencies (*run)(Cluster&, Commands&, std::size_t, Seconds);
  std::size_t width;
};

std::vector<Load> loads_of(const Options& options) {
  std::vector<Load> loads;
  loads.reserve(options.clients.size() + options.in_flight.size());
  for (const std::size_t width : options.clients)
    loads.push_back({std::to_string(width) + " blocking", run_blocking, width});
  for (const std::size_t width : options.in_flight)
    loads.push_back({std::to_string(width) + " in flight", run_pipeline, width});
  return loads;
}

/// The bytes that the kernel has counted as written to disk, on average for one member.
double disk_bytes_of(const Cluster& cluster) {
  const std::vector<int> pids = cluster.pids();
  double sum = 0;
  for (const int pid : pids) {
    std::ifstream counters("/proc/" + std::to_string(pid) + "/io");
    std::string name;
    for (double value = 0; counters >> name >> value;)
      sum += name == "write_bytes:" ? value : 0;
  }
  return sum / static_cast<double>(pids.size());
}

/// Returns one row of the table. The costs are per command.
std::vector<double> measure(Cluster& cluster,
                            Commands& commands,
                            const Load& load,
                            const Options& options) {
  // The slower follower connects during this warm-up.
  (void)run_blocking(cluster, commands, 1, Seconds(0.2));
  const CostMeter meter(cluster.pids(), options.counts_calls);
  const double cpu_before = use_of(cluster.pids()).cpu_seconds;
  const double bytes_before = disk_bytes_of(cluster);
  const std::uint64_t syncs_before = cluster.syncs_of_leader().value_or(0);
  const auto begin = Clock::now();
  const Latencies latencies = load.run(cluster, commands, load.width, options.time);
  const Seconds elapsed = Clock::now() - begin;
  const double cpu = use_of(cluster.pids()).cpu_seconds - cpu_before;
  const double bytes = disk_bytes_of(cluster) - bytes_before;
  const Costs costs = meter.total().per(latencies.count());
  auto figures = figures_of(latencies, elapsed);
  figures.push_back(cpu * 1e6 / latencies.count());
  figures.insert(figures.end(),
                 {costs.machine_cpu_us,
                  costs.busiest_thread_us,
                  costs.context_switches,
                  costs.packets,
                  costs.system_calls,
                  costs.allocations});
  figures.push_back(bytes / latencies.count());
  if (const auto syncs = cluster.syncs_of_leader())
    figures.push_back(static_cast<double>(*syncs - syncs_before));
  return figures;
}

void run_round(const Options& options, const std::vector<Library>& libraries, Table& table) {
  const std::string& directory = options.cluster.directory;
  if (options.has_floor) {
    const Seconds time = options.time / 2;
    table.add("fdatasync", figures_of(measure_sync(directory, time), time));
    table.add("round trip", figures_of(measure_round_trip(time), time));
    table.add("bare commit", figures_of(measure_bare_commit(directory, time), time));
  }
  ClusterOptions cluster = options.cluster;
  cluster.directory += "/cluster";
  for (const std::size_t bytes : options.command_bytes) {
    cluster.command_bytes = bytes;
    Commands commands(bytes);
    for (const Load& load : loads_of(options)) {
      for (const Library& library : libraries) {
        const auto figures = measure(*library.start(cluster), commands, load, options);
        table.add(std::to_string(bytes) + " B, " + load.name + ", " + library.name, figures);
        std::filesystem::remove_all(cluster.directory);
      }
    }
  }
}

/// commit_cost.py has Callgrind write its counts whenever a process calls getpgrp().
void on_cost_mark(int /*signal*/) {
  ::getpgrp();
}

void commit_at_a_steady_pace(Cluster& cluster, Commands& commands, std::size_t count) {
  for (std::size_t done = 0; done < count; ++done) {
    const auto next = Clock::now() + std::chrono::microseconds(500);
    propose_and_wait(cluster, commands.next());
    std::this_thread::sleep_for((next - Clock::now()) * kClockSlowdown);
  }
  for (const int pid : cluster.pids())
    ::kill(pid, SIGUSR2);
  std::this_thread::sleep_for(std::chrono::seconds(1));
}

void commit_only(const Options& options) {
  constexpr std::size_t warm_up =
      400;  // After two ticks, all members know that writes are frequent.
  (void)std::signal(SIGUSR2, on_cost_mark);
  Commands commands(options.command_bytes.at(0));
  auto cluster = start_raftkit(options.cluster);
  std::this_thread::sleep_for(std::chrono::seconds(2));  // The slower follower connects.
  slow_down_clock();
  commit_at_a_steady_pace(*cluster, commands, warm_up);
  commit_at_a_steady_pace(*cluster, commands, options.commits);
  cluster.reset();
  std::filesystem::remove_all(options.cluster.directory);
}

void run(const Options& options) {
  if (options.commits > 0) return commit_only(options);
  Table table;
  std::vector<Library> libraries = libraries_of(options);
  for (int round = 1; round <= options.rounds; ++round) {
    (void)std::fprintf(stderr, "round %d of %d\n", round, options.rounds);
    std::filesystem::create_directories(options.cluster.directory);
    run_round(options, libraries, table);
    // A disk may be slower after a load, so the libraries take turns to go first.
    std::reverse(libraries.begin(), libraries.end());
    std::filesystem::remove_all(options.cluster.directory);
  }
  table.print();
}

}  // namespace

}  // namespace raftkit::bench

int main(int argc, char** argv) {
  namespace bench = raftkit::bench;
  try {
    bench::run(bench::parse({argv + 1, argv + argc}));
    return 0;
  } catch (const std::invalid_argument& wrong) {
    (void)std::fprintf(stderr, "node-bench: cannot read %s\n%s", wrong.what(), bench::kUsage);
    return 2;
  } catch (const std::exception& failed) {
    (void)std::fprintf(stderr, "node-bench: %s\n", failed.what());
    return 1;
  }
}
