#include "jepsen-lite/storm.hpp"

#include <algorithm>
#include <cstdio>
#include <numeric>
#include <set>
#include <thread>

namespace raftkit::jepsen {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

constexpr std::size_t kMostAtOnce = 3;
constexpr std::uint64_t kLongestCalmMs = 800;
constexpr std::uint64_t kShortestMs = 500;
constexpr std::uint64_t kLongestMs = 4000;
constexpr seconds kLatestRecovery{60};
constexpr seconds kLatestTakeover{20};

milliseconds since(steady_clock::time_point begin) {
  return std::chrono::duration_cast<milliseconds>(steady_clock::now() - begin);
}

}  // namespace

Storm::Storm(Scene scene, std::vector<FaultKind> kinds, std::uint64_t seed, ServiceCheck* service)
    : cluster_(scene.cluster), service_(service), kinds_(std::move(kinds)), seed_(seed) {
  for (const FaultKind& kind : kinds_)
    faults_.push_back(kind.make(scene));
  if (cluster_.has_witness()) reliance_.emplace(cluster_).await_in_step();
}

bool Storm::report() const {
  bool is_acceptable = true;
  for (const auto& fault : faults_)
    is_acceptable = fault->report() && is_acceptable;
  return is_acceptable;
}

void Storm::strike() {
  // Each round and each fault has numbers of its own: how long something took before changes none.
  ++round_;
  std::seed_seq own{seed_, round_};
  Random random(own);
  const milliseconds calm(random() % kLongestCalmMs);
  const milliseconds length(kShortestMs + random() % (kLongestMs - kShortestMs));
  const std::vector<std::size_t> chosen = choose_kinds(random);

  std::this_thread::sleep_for(calm);
  cluster_.check_running();
  for (const std::size_t kind : chosen) {
    std::seed_seq of_fault{seed_, round_, std::uint64_t{kind} + 1};
    Random own_random(of_fault);
    say(std::string(kinds_[kind].name) + ": " + faults_[kind]->begin(own_random));
    ++counts_[kinds_[kind].name];
  }
  // A leader that is cut off relies on the witness a moment later, which excuses nothing.
  const auto impaired = tolerable_losses(chosen);
  std::this_thread::sleep_for(length);
  if (impaired) check_healthy_majority(*impaired);
  for (const std::size_t kind : chosen)
    faults_[kind]->end();
  for (const std::size_t kind : chosen)
    faults_[kind]->clean_up();
  recover();
}

std::optional<std::vector<std::size_t>> Storm::tolerable_losses(
    const std::vector<std::size_t>& chosen) const {
  std::set<std::size_t> impaired;
  for (const std::size_t kind : chosen) {
    const auto members = faults_[kind]->impaired();
    if (!members) return std::nullopt;
    impaired.insert(members->begin(), members->end());
  }
  if (2 * impaired.size() >= cluster_.size()) return std::nullopt;
  std::vector<std::size_t> members(impaired.begin(), impaired.end());
  // If an impaired leader relied on the witness before, the witness may be ahead of the healthy
  // data members. It then rightly refuses them the vote that they need.
  const bool needs_witness = cluster_.data_members() - impaired.size() <= cluster_.size() / 2 &&
                             !impaired.contains(cluster_.data_members());
  if (reliance_ && needs_witness && reliance_->has_relied(members)) return std::nullopt;
  return members;
}

void Storm::check_healthy_majority(const std::vector<std::size_t>& impaired) {
  if (service_ == nullptr) return;
  const auto begin = steady_clock::now();
  service_->require(kLatestTakeover, impaired);
  say("the healthy majority serves after " + std::to_string(since(begin).count()) + " ms more");
}

std::vector<std::size_t> Storm::choose_kinds(Random& random) const {
  std::vector<std::size_t> all(kinds_.size());
  std::iota(all.begin(), all.end(), std::size_t{0});
  std::shuffle(all.begin(), all.end(), random);
  const std::size_t number = 1 + random() % std::min(kMostAtOnce, all.size());
  std::vector<std::size_t> chosen;
  bool has_exclusive = false;
  for (const std::size_t kind : all) {
    if (chosen.size() == number) break;
    if (kinds_[kind].is_about_sites) return {kind};
    if (kinds_[kind].is_exclusive && has_exclusive) continue;
    has_exclusive = has_exclusive || kinds_[kind].is_exclusive;
    chosen.push_back(kind);
  }
  std::sort(chosen.begin(), chosen.end());
  return chosen;
}

void Storm::recover() {
  const auto begin = steady_clock::now();
  for (std::size_t member = 0; member < cluster_.size(); ++member)
    cluster_.wait_until_serving(member, kLatestRecovery);
  if (service_ != nullptr) service_->require(kLatestRecovery);
  if (reliance_) reliance_->await_in_step();
  const milliseconds took = since(begin);
  longest_recovery_ = std::max(longest_recovery_, took);
  say("over; all members serve after " + std::to_string(took.count()) + " ms");
}

void Storm::say(const std::string& what) const {
  std::printf("%7.1f s  %s\n", static_cast<double>(since(begin_).count()) / 1000, what.c_str());
  (void)std::fflush(stdout);
}

}  // namespace raftkit::jepsen
