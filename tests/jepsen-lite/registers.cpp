#include "jepsen-lite/registers.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <fstream>
#include <stdexcept>

namespace raftkit::jepsen {

namespace {

const char* show(Action action) {
  switch (action) {
    case Action::get:
      return "get";
    case Action::put:
      return "put";
    case Action::compare_and_set:
      return "compare-and-set";
  }
  return "";
}

std::string text_of(const char* mark, const Op& op, std::uint64_t begin) {
  std::array<char, 256> text{};
  (void)std::snprintf(
      text.data(),
      text.size(),
      "%s %9.3f ms to %9.3f ms  client %llu %s expected=%lld value=%lld -> value=%lld "
      "succeeded=%d\n",
      mark,
      static_cast<double>(op.call - begin) / 1e6,
      op.returned ? static_cast<double>(*op.returned - begin) / 1e6 : -1.0,
      static_cast<unsigned long long>(op.client),
      show(op.input.action),
      static_cast<long long>(op.input.expected),
      static_cast<long long>(op.input.value),
      static_cast<long long>(op.output.value),
      op.output.succeeded ? 1 : 0);
  return text.data();
}

/// Prints the operations around the one that does not fit; all of them go to a file.
void explain(const std::string& key,
             const std::vector<Op>& history,
             const testing::LinearizabilityResult& result,
             const std::string& directory) {
  const Op& stuck = history[*result.stuck];
  const std::string path = directory + "/violation.txt";
  std::printf(
      "%s: after %zu of %zu operations in some order, this one does not fit (all are in %s); near "
      "it in time:\n",
      key.c_str(),
      result.longest.size(),
      history.size(),
      path.c_str());
  std::ofstream file(path);
  auto begin = history.front().call;
  for (const Op& op : history)
    begin = std::min(begin, op.call);
  for (std::size_t i = 0; i < history.size(); ++i) {
    const Op& op = history[i];
    const std::string text = text_of(i == *result.stuck ? "=>" : "  ", op, begin);
    file << text;
    const auto returned = op.returned.value_or(UINT64_MAX);
    if (returned + 5'000'000 < stuck.call || op.call > stuck.returned.value_or(UINT64_MAX))
      continue;
    std::printf("%s", text.c_str());
  }
}

}  // namespace

Registers::Registers(WorkloadOptions options, std::string directory)
    : workload_(std::move(options)), directory_(std::move(directory)) {
  workload_.start();
}

std::vector<std::string> Registers::finish() {
  const Histories histories = workload_.stop();
  keys_ = histories.size();
  overlap_ = overlapping_share(histories);
  std::size_t undecided = 0;
  for (const auto& [key, history] : histories) {
    operations_ += history.size();
    const auto [searched, result] = check_register(history);
    if (result.verdict == testing::Verdict::not_linearizable) {
      explain(key, searched, result, directory_);
      return {key + " is not linearizable"};
    }
    const bool is_decided = result.verdict == testing::Verdict::linearizable;
    linearizable_ += is_decided ? 1 : 0;
    undecided += is_decided ? 0 : 1;
  }
  if (undecided > 0)
    throw std::runtime_error("cannot decide whether " + std::to_string(undecided) +
                             " registers are linearizable");
  return {};
}

std::string Registers::summary() const {
  return std::to_string(linearizable_) + " of " + std::to_string(keys_) +
         " registers linearizable; " + std::to_string(static_cast<int>(100 * overlap_)) +
         " % of the operations overlap; " + progress();
}

std::string Registers::progress() const {
  return std::to_string(workload_.acknowledged_writes()) + " writes acknowledged, " +
         std::to_string(workload_.unknown_writes()) + " unknown";
}

}  // namespace raftkit::jepsen
