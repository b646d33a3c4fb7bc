// The cases of the log storage suite for logs that implement SharedLog, and what they share.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raftkit/shared_log.hpp"

#include "testing/conformance/batches.hpp"
#include "testing/conformance/log_storage_bench.hpp"
#include "testing/conformance/shared_log_model.hpp"

namespace raftkit::testing {

[[nodiscard]] CaseDefinitions<LogStorageBench> shared_log_contract_cases();
/// These need a log that is durable and uses the disk that it is given.
[[nodiscard]] CaseDefinitions<LogStorageBench> shared_log_disk_cases();

/// Opens the log, and runs the case only if the log is a SharedLog.
template <void (*Run)(LogStorageBench&)>
void if_shared(LogStorageBench& bench) {
  bench.open();
  if (dynamic_cast<SharedLog*>(&bench.store()) == nullptr) {
    bench.count("skipped, because the log does not implement SharedLog");
  } else {
    Run(bench);
  }
}

[[nodiscard]] inline SharedLog& shared_of(LogStorageBench& bench) {
  return dynamic_cast<SharedLog&>(bench.store());
}

/// Fails the case if the log cannot be read.
[[nodiscard]] inline LogContent read_content(LogStorage& log, const std::string& when = "") {
  auto content = content_of(log);
  require(content.has_value(),
          when,
          " the log cannot be read: ",
          content ? std::string() : content.error().message());
  return *std::move(content);
}

/// Replicas of the groups 1 to `count`. Each is member 1 and has one entry with `payload`.
[[nodiscard]] inline std::vector<NewReplica> new_replicas(std::uint64_t count,
                                                          const std::string& payload = "x") {
  std::vector<NewReplica> replicas;
  for (std::uint64_t group = 1; group <= count; ++group)
    replicas.push_back({NodeId{1}, Batch(GroupId{group}).vote(1, 1).append(1, 1, payload)});
  return replicas;
}

/// Entry `index` for each of the groups 1 to `count`.
[[nodiscard]] inline std::vector<PersistBatch> entry_for_each(std::uint64_t count,
                                                              std::uint64_t index,
                                                              const std::string& payload = "x") {
  std::vector<PersistBatch> batches;
  for (std::uint64_t group = 1; group <= count; ++group)
    batches.push_back(Batch(GroupId{group}).append(1, index, payload));
  return batches;
}

}  // namespace raftkit::testing
