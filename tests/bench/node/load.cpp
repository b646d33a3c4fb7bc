#include "bench/node/load.hpp"

#include <future>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <utility>

namespace raftkit::bench {

namespace {

/// Owner: the leader's thread, but any thread may call propose().
struct Pipeline {
  Cluster& cluster;
  Commands& commands;
  std::size_t running;
  std::chrono::time_point<Clock, Seconds> end;
  Latencies latencies = {};
  std::string failure = {};
  std::promise<void> done = {};

  void propose() {
    cluster.propose(commands.next(), [this, begin = Clock::now()](const char* failed) {
      if (failed != nullptr) failure = failed;
      latencies.add_since(begin);
      if (Clock::now() < end && failure.empty()) {
        propose();
      } else if (--running == 0) {
        std::exchange(done, {}).set_value();
      }
    });
  }
};

}  // namespace

Commands::Commands(std::size_t command_bytes)
    : command_bytes_(command_bytes), random_(4 * kMaxCommandBytes) {
  std::mt19937 generator(std::random_device{}());
  for (std::byte& byte : random_)
    byte = static_cast<std::byte>(generator());
}

std::span<const std::byte> Commands::next() {
  const std::size_t slot = taken_++ % (random_.size() / command_bytes_);
  return std::span(random_).subspan(slot * command_bytes_, command_bytes_);
}

void propose_and_wait(Cluster& cluster, std::span<const std::byte> command) {
  // The handler shares the promise, because the caller may return before set_value() does.
  const auto done = std::make_shared<std::promise<std::string>>();
  auto result = done->get_future();
  cluster.propose(
      command, [done](const char* failure) { done->set_value(failure != nullptr ? failure : ""); });
  if (const std::string failure = result.get(); !failure.empty()) throw std::runtime_error(failure);
}

Latencies run_blocking(Cluster& cluster, Commands& commands, std::size_t clients, Seconds time) {
  const auto propose = [&] { propose_and_wait(cluster, commands.next()); };
  std::vector<std::future<Latencies>> running(clients);
  for (auto& client : running)
    client = std::async(std::launch::async, [&] { return repeat_for(time, propose); });
  Latencies all;
  for (auto& client : running)
    all.add(client.get());
  return all;
}

Latencies run_pipeline(Cluster& cluster, Commands& commands, std::size_t in_flight, Seconds time) {
  Pipeline pipeline{cluster, commands, in_flight, Clock::now() + time};
  auto done = pipeline.done.get_future();
  for (std::size_t i = 0; i < in_flight; ++i)
    pipeline.propose();
  done.get();
  if (!pipeline.failure.empty()) throw std::runtime_error(pipeline.failure);
  return std::move(pipeline.latencies);
}

}  // namespace raftkit::bench
