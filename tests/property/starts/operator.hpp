// An operator who follows the runbooks at the worst moments, and the check that follows each step.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "property/starts/machine.hpp"

namespace raftkit::starts {

/// How often each noteworthy thing has happened in a number of runs.
using Tally = std::map<std::string, std::uint64_t>;

/// Owner: one run.
class Operator {
 public:
  Operator(World& world, Tally& tally) : world_(world), tally_(tally) {}

  /// Throws testing::CheckFailed if two histories serve although one calls the other.
  void run();

 private:
  /// What one machine has acknowledged and read in a check.
  struct Probe {
    Machine* machine;
    GroupId group;
    std::string word;
    Pending<void> written;
    Pending<Bytes> read = {};

    [[nodiscard]] bool serves() const {
      return written->value_or(Errc::timed_out) && read->value_or(Errc::timed_out);
    }
  };

  void found();
  void take_step();
  void stop_some();
  void start_some();
  void wipe_founder();
  void split_network();
  void add(Machine& machine);
  void remove_first_founder();
  void recover();
  void back_up();
  [[nodiscard]] bool save(Machine& source, GroupId group, const std::string& path);
  void restore();
  void choose_side();

  /// Ends the processes that have failed.
  void reap();
  [[nodiscard]] std::vector<Probe> probe();
  void check();
  [[nodiscard]] bool calls(const Machine& caller, const Machine& callee) const;

  [[nodiscard]] Machine& any_machine();
  /// Returns a machine that acknowledges a write, or null.
  [[nodiscard]] Machine* any_serving();

  World& world_;
  Tally& tally_;
  std::size_t founders_ = 0;
  NodeId first_founder_;
  std::map<std::string, std::string> backup_;  // the content of each file
  Machine* backed_up_ = nullptr;
  std::set<const Machine*> wiped_;  // founders that have lost their first directory
  std::uint64_t words_ = 0;
};

}  // namespace raftkit::starts
