#include "raftkit/testing/log_storage_conformance.hpp"

#include "testing/conformance/log_storage_bench.hpp"
#include "testing/conformance/shared_log_bench.hpp"

namespace raftkit::testing {

namespace {

CaseDefinitions<LogStorageBench> cases(const LogStorageSubject& subject) {
  CaseDefinitions<LogStorageBench> on_disk = log_storage_crash_cases();
  const auto moments = log_storage_moment_cases();
  on_disk.append_range(moments);
  const auto shared_on_disk = shared_log_disk_cases();
  on_disk.append_range(shared_on_disk);
  CaseDefinitions<LogStorageBench> contract = log_storage_contract_cases();
  const auto shared = shared_log_contract_cases();
  contract.append_range(shared);
  return cases_for(subject, contract, on_disk, log_storage_damage_cases());
}

}  // namespace

std::vector<std::string> log_storage_case_names(const LogStorageSubject& subject) {
  return names_of(cases(subject));
}

ConformanceCase run_log_storage_case(std::string_view name,
                                     const LogStorageSubject& subject,
                                     const LogStorageSuiteOptions& options) {
  return run_named(name, cases(subject), on_a_bench<LogStorageBench>(subject, options));
}

std::vector<ConformanceCase> check_log_storage(const LogStorageSubject& subject,
                                               const LogStorageSuiteOptions& options) {
  return run_all(cases(subject), on_a_bench<LogStorageBench>(subject, options));
}

}  // namespace raftkit::testing
