// Measures raftkit::Node as embedders use it, beside what disk and network cost without it.
#include <filesystem>
#include <map>
#include <sstream>

#include "bench/kv_processes.hpp"
#include "bench/node/cluster.hpp"
#include "bench/node/floor.hpp"

namespace raftkit::bench {

namespace {

constexpr const char* kUsage = R"(usage: node-bench [OPTION VALUE]...
Three durable members in three processes, new in each round, commit commands of 256 bytes.
  --clients N,...    threads that wait for each answer (default 1,8,32,64; 0: none)
  --in-flight N,...  proposals that handlers keep going (default 1,1024; 0: none)
  --seconds S        for each figure in each round (default 2)
  --rounds N         medians of so many are printed (default 3)
  --on-strand 1      NodeOptions::apply_on_strand
  --spin US          NodeOptions::worker_spin
  --floor 0          leaves out disk and network alone
  --directory D      where the data lie for a while, on a real disk (default .)
  --port N           the first of three (default 24500)
)";

struct Options {
  ClusterOptions cluster{"."};
  std::vector<std::size_t> clients = {1, 8, 32, 64};
  std::vector<std::size_t> in_flight = {1, 1024};
  Seconds time{2};
  int rounds = 3;
  bool has_floor = true;
};

std::vector<std::size_t> numbers(const std::string& text) {
  std::vector<std::size_t> all;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, ',');)
    all.push_back(std::stoul(part));
  std::erase(all, 0U);
  return all;
}

Options parse(std::span<char*> words) {
  Options options;
  const std::map<std::string, std::function<void(const std::string&)>> setters = {
      {"--clients", [&](auto& value) { options.clients = numbers(value); }},
      {"--in-flight", [&](auto& value) { options.in_flight = numbers(value); }},
      {"--seconds", [&](auto& value) { options.time = Seconds(std::stod(value)); }},
      {"--rounds", [&](auto& value) { options.rounds = std::stoi(value); }},
      {"--on-strand", [&](auto& value) { options.cluster.apply_on_strand = value != "0"; }},
      {"--spin",
       [&](auto& value) {
         options.cluster.worker_spin = std::chrono::microseconds(std::stoi(value));
       }},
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
    std::puts("                  per second   median us      p99 us cpu us of 3 leader syncs");
    for (const std::string& name : names_) {
      std::printf("%-16s", name.c_str());
      for (std::vector<double>& rounds : rows_[name]) {
        std::sort(rounds.begin(), rounds.end());
        const double median = rounds[rounds.size() / 2];
        std::printf("%12.*f", median < 10 ? 1 : 0, median);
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

void run_round(const Options& options, Table& table) {
  const std::string& directory = options.cluster.directory;
  if (options.has_floor) {
    const Seconds time = options.time / 2;
    table.add("fdatasync", figures_of(measure_sync(directory, time), time));
    table.add("round trip", figures_of(measure_round_trip(time), time));
    table.add("bare commit", figures_of(measure_bare_commit(directory, time), time));
  }
  Cluster cluster(options.cluster);
  const auto measure = [&](std::size_t width, const char* kind, auto load) {
    const double cpu_before = use_of(cluster.pids()).cpu_seconds;
    const std::uint64_t syncs_before = cluster.syncs_of_leader();
    const auto begin = Clock::now();
    const Latencies latencies = (cluster.*load)(width, options.time);
    const Seconds time = Clock::now() - begin;
    const double cpu = use_of(cluster.pids()).cpu_seconds - cpu_before;
    auto figures = figures_of(latencies, time);
    figures.push_back(cpu * 1e6 / latencies.count());
    figures.push_back(static_cast<double>(cluster.syncs_of_leader() - syncs_before));
    table.add(std::to_string(width) + kind, figures);
  };
  for (const std::size_t width : options.clients)
    measure(width, " blocking", &Cluster::run_blocking);
  for (const std::size_t width : options.in_flight)
    measure(width, " in flight", &Cluster::run_pipeline);
}

void run(const Options& options) {
  Table table;
  for (int round = 1; round <= options.rounds; ++round) {
    (void)std::fprintf(stderr, "round %d of %d\n", round, options.rounds);
    std::filesystem::create_directories(options.cluster.directory);
    run_round(options, table);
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
