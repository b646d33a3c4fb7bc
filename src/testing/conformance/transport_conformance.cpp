#include "raftkit/testing/transport_conformance.hpp"

#include "testing/conformance/transport_bench.hpp"

namespace raftkit::testing {

namespace {

CaseDefinitions<Bench> all_cases() {
  auto cases = message_cases();
  for (const auto& more : {connection_cases(), snapshot_cases(), group_cases()})
    cases.append_range(more);
  return cases;
}

auto on_a_network(const TransportNetworkFactory& factory, const TransportSuiteOptions& options) {
  return [&](const CaseDefinition<Bench>& definition) {
    Bench bench(factory, options);
    try {
      definition.run(bench);
    } catch (const CaseSkipped& skipped) {
      return std::string(skipped.what());
    }
    for (const auto& [id, node] : bench.nodes)
      node->check_calls();
    return std::string();
  };
}

}  // namespace

std::vector<std::string> transport_case_names() {
  return names_of(all_cases());
}

ConformanceCase run_transport_case(std::string_view name,
                                   const TransportNetworkFactory& factory,
                                   const TransportSuiteOptions& options) {
  return run_named(name, all_cases(), on_a_network(factory, options));
}

std::vector<ConformanceCase> check_transport(const TransportNetworkFactory& factory,
                                             const TransportSuiteOptions& options) {
  return run_all(all_cases(), on_a_network(factory, options));
}

}  // namespace raftkit::testing
