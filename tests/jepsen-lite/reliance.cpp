#include "jepsen-lite/reliance.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

namespace raftkit::jepsen {

namespace {

constexpr const char* kRelianceMetric = "kvstore_relies_on_witness";
constexpr const char* kRelianceEvent = "relies_on_witness";

}  // namespace

bool RelianceObserver::reports(std::size_t member, double value) const {
  return cluster_.metric(member, kRelianceMetric) == value;
}

std::size_t RelianceObserver::await_in_step() {
  std::optional<std::size_t> leader;
  cluster_.await(std::string("a leader exists and ") + kRelianceMetric + " is 0", [&] {
    leader = cluster_.leader();
    log_sizes_.clear();
    for (std::size_t member = 0; member < cluster_.data_members(); ++member) {
      log_sizes_.push_back(std::filesystem::file_size(cluster_.log_file(member)));
      if (!reports(member, 0)) return false;
    }
    return leader.has_value();
  });
  return *leader;
}

void RelianceObserver::await_reliance(const std::vector<std::size_t>& members) {
  cluster_.await(std::string(kRelianceMetric) + " is 1", [&] {
    return std::any_of(
        members.begin(), members.end(), [&](std::size_t member) { return reports(member, 1); });
  });
}

bool RelianceObserver::has_relied(const std::vector<std::size_t>& members) const {
  for (const std::size_t member : members) {
    if (cluster_.is_witness(member)) continue;
    std::ifstream log(cluster_.log_file(member));
    log.seekg(static_cast<std::streamoff>(log_sizes_.at(member)));
    for (std::string line; std::getline(log, line);) {
      if (line.find(kRelianceEvent) != std::string::npos) return true;
    }
  }
  return false;
}

}  // namespace raftkit::jepsen
