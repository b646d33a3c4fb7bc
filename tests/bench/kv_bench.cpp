// Measures a running cluster from outside, whoever it is: kvstore or etcd.
#include <cstdio>
#include <exception>
#include <map>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>

#include "bench/cost_meter.hpp"
#include "bench/kv_load.hpp"
#include "bench/kv_processes.hpp"
#include "bench/kv_registry.hpp"
#include "bench/kv_streams.hpp"

namespace {

using raftkit::bench::LoadOptions;
using raftkit::bench::Operation;

constexpr const char* kUsage =
    R"(usage: kv-bench --endpoints [https://]HOST:PORT,... --op OPERATION [OPTION VALUE]...
  OPERATION          put, get, range, txn, lease-grant, keep-alive, watch or registry
  --clients N        requests at a time (default 1)
  --connections N    TCP connections (default: one per client, at most 16)
  --seconds N        how long (default 5)
  --keys N           key space (default 10000)
  --fill N           put N keys once, in order, instead of running for a time
  --requests N       send N requests (for watch: N puts) instead of running for a time
                     With --fill or --requests, the load fails a minute after --seconds.
  --compact-every N  for put: at every Nth revision, compact all but the last N revisions
  --seed N           for the choice of keys (default 1)
  --range-keys N     keys per range (default 100)
  --value-bytes N    each put has new random bytes (default 256)
  --watchers N       for watch: each is told of all that the clients put (default 100)
                     for registry: the number of watchers, and that of instances
  --serializable 1   reads that need no quorum
  --user NAME:PASSWORD  log in once, and send the token with every request; all keys begin with key-
  --pids P,...       servers whose processor time and memory are printed
  --syscalls 1       counts their system calls and calls of malloc, which slows them down; needs root
prints one line: operations/s, median and p99 latency in us, server CPU us per operation, largest resident MiB,
and the numbers of operations that succeeded and that failed
With --pids, a second line has the machine's costs and those of the busiest server thread, per operation.
)";

const std::map<std::string, Operation> kOperations = {{"put", Operation::put},
                                                      {"get", Operation::get},
                                                      {"range", Operation::range},
                                                      {"txn", Operation::transact},
                                                      {"lease-grant", Operation::grant},
                                                      {"keep-alive", Operation::keep_alive},
                                                      {"watch", Operation::watch},
                                                      {"registry", Operation::registry}};

struct Options {
  LoadOptions load;
  std::vector<int> pids;
  bool counts_calls = false;
};

std::vector<std::string> split(const std::string& text) {
  std::vector<std::string> parts;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, ',');)
    parts.push_back(part);
  return parts;
}

Options parse(int argc, char** argv) {
  Options options;
  LoadOptions& load = options.load;
  for (int i = 1; i < argc; i += 2) {
    const std::string flag = argv[i];
    if (i + 1 == argc) throw std::invalid_argument(flag);
    const std::string value = argv[i + 1];
    if (flag == "--endpoints")
      load.endpoints = split(value);
    else if (flag == "--op" && kOperations.contains(value))
      load.operation = kOperations.at(value);
    else if (flag == "--watchers")
      load.watchers = std::stoul(value);
    else if (flag == "--clients")
      load.clients = std::stoul(value);
    else if (flag == "--connections")
      load.connections = std::stoul(value);
    else if (flag == "--seconds")
      load.duration = std::chrono::seconds(std::stoul(value));
    else if (flag == "--keys")
      load.keys = std::stoull(value);
    else if (flag == "--fill")
      load.keys = std::stoull(value), load.sequential = true;
    else if (flag == "--requests")
      load.requests = std::stoull(value);
    else if (flag == "--compact-every")
      load.compact_every = std::stoll(value);
    else if (flag == "--seed")
      load.seed = std::stoull(value);
    else if (flag == "--range-keys")
      load.range_keys = std::stoull(value);
    else if (flag == "--value-bytes")
      load.value_bytes = std::stoul(value);
    else if (flag == "--serializable")
      load.serializable = value != "0";
    else if (flag == "--syscalls")
      options.counts_calls = value != "0";
    else if (flag == "--user")
      load.user = raftkit::bench::parse_credentials(value);
    else if (flag == "--pids")
      for (const auto& pid : split(value))
        options.pids.push_back(std::stoi(pid));
    else
      throw std::invalid_argument(flag + " " + value);
  }
  if (load.endpoints.empty()) throw std::invalid_argument("--endpoints is missing");
  if (load.compact_every < 0 || (load.compact_every > 0 && load.operation != Operation::put))
    throw std::invalid_argument("--compact-every, which needs --op put and a positive number");
  if (load.requests > 0 && load.operation == Operation::keep_alive)
    throw std::invalid_argument("--requests with --op keep-alive, which takes --seconds");
  return options;
}

raftkit::bench::LoadResult run(const LoadOptions& load) {
  switch (load.operation) {
    case Operation::keep_alive:
      return raftkit::bench::renew_leases(load);
    case Operation::watch:
      return raftkit::bench::watch_puts(load);
    case Operation::registry:
      return raftkit::bench::serve_registry(load);
    default:
      return raftkit::bench::run_load(load);
  }
}

int run(const Options& options) {
  using namespace raftkit::bench;
  std::optional<CostMeter> meter;
  ProcessUse before;
  ProcessUse after;
  std::optional<Costs> total;
  LoadOptions load = options.load;
  load.on_begin = [&] {
    meter.emplace(options.pids, options.counts_calls);
    before = use_of(options.pids);
  };
  load.on_end = [&] {
    after = use_of(options.pids);
    total = meter->total();
  };
  load.on_begin();
  const LoadResult result = run(load);
  if (!total) load.on_end();
  if (result.operations == 0) {
    std::fprintf(stderr, "nothing succeeded: %s\n", result.first_failure.c_str());
    return 1;
  }
  const double cpu =
      (after.cpu_seconds - before.cpu_seconds) * 1e6 / static_cast<double>(result.operations);
  std::printf(
      "%9.0f ops/s   median %7u us   p99 %7u us   cpu %7.1f us/op   rss %5.0f MiB   %llu "
      "done   %llu failed%s%s\n",
      static_cast<double>(result.operations) / result.seconds,
      result.quantile(0.5),
      result.quantile(0.99),
      cpu,
      static_cast<double>(after.resident_bytes) / (1 << 20),
      static_cast<unsigned long long>(result.operations),
      static_cast<unsigned long long>(result.failures),
      result.failures > 0 ? ": " : "",
      result.first_failure.c_str());
  if (options.pids.empty()) return 0;
  const Costs costs = total->per(static_cast<double>(result.operations));
  std::printf(
      "%.2f us machine, %.2f us thread, %.2f switches, %.2f packets, %.2f syscalls, %.2f mallocs, "
      "%u us p99.9\n",
      costs.machine_cpu_us,
      costs.busiest_thread_us,
      costs.context_switches,
      costs.packets,
      costs.system_calls,
      costs.allocations,
      result.quantile(0.999));
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  try {
    return run(parse(argc, argv));
  } catch (const std::invalid_argument& wrong) {
    std::fprintf(stderr, "kv-bench: cannot read %s\n%s", wrong.what(), kUsage);
    return 2;
  } catch (const std::exception& failed) {
    std::fprintf(stderr, "kv-bench: %s\n", failed.what());
    return 1;
  }
}
