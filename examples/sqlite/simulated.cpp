// Runs the SQLite state machine in simulated clusters with faults, and restores it from a backup.
#include <chrono>
#include <iostream>

#include "raftkit/testing/simulation.hpp"

#include "sql_state_machine.hpp"

namespace {

using raftkit::Bytes;
using replicated_sql::SqlStateMachine;

/// The result depends on the order of the commands. Every fifth one fails after its first changes.
Bytes command(std::uint64_t number) {
  const std::string key = std::to_string(number % 7);
  std::string sql = "CREATE TABLE IF NOT EXISTS hashes (key INTEGER PRIMARY KEY, hash INTEGER);";
  sql += "INSERT OR IGNORE INTO hashes VALUES (" + key + ", 0);";
  sql += "UPDATE hashes SET hash = (hash * 31 + " + std::to_string(number) + ") % 1000003";
  sql += " WHERE key = " + key + "; SELECT sum(hash) FROM hashes;";
  if (number % 5 == 0) sql += "INSERT OR ROLLBACK INTO hashes VALUES (" + key + ", 0)";
  return Bytes::copy_of(sql);
}

std::string all_rows(raftkit::StateMachine& machine) {
  return dynamic_cast<SqlStateMachine&>(machine).query("SELECT * FROM hashes ORDER BY key");
}

}  // namespace

int main() {
  raftkit::testing::SimulationOptions options;
  options.member_state_machine = [](const raftkit::testing::SimMember& member) {
    return std::make_unique<SqlStateMachine>(
        member.disk, member.directory, member.is_new, member.clock);
  };
  options.duration = std::chrono::seconds(8);
  options.real_files = true;
  options.sessions = true;
  options.command = command;
  options.read = [](raftkit::StateMachine& machine, std::uint64_t /*number*/) {
    return Bytes::copy_of(all_rows(machine));
  };
  options.digest = all_rows;  // The files of equal databases can differ.
  options.back_up_and_restore = true;
  for (options.seed = 1; options.seed <= 3; ++options.seed) {
    options.groups = options.seed - 1;  // Single nodes first, and then hosts.
    const auto report = raftkit::testing::simulate(options);
    if (!report.failure) continue;
    std::cout << "seed " << options.seed << ": " << *report.failure << '\n';
    return 1;
  }
}
