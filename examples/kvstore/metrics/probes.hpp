// The health endpoints /health, /livez and /readyz.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/io_context.hpp>

#include "http/page.hpp"
#include "metrics/checks.hpp"

namespace kvstore {

using NamedChecks = std::vector<std::pair<std::string, Check>>;

/// Adds one endpoint that runs all `checks`, and one endpoint for each check.
void add_checks(std::map<std::string, HttpPage>& pages,
                const std::string& path,
                const NamedChecks& checks);
/// Whether the `query` of /health asks only about this member, and not about its cluster.
[[nodiscard]] bool asks_for_local_health(const std::string& query);
/// Returns the response of /health. An empty `reason` means that the member is healthy.
[[nodiscard]] HttpAnswer health_answer(const std::string& reason);

/// This object and the arguments of its constructor must outlive the endpoints.
class Probes {
 public:
  /// The numbers of successful and failed /health checks. Thread-safe.
  struct Counts {
    std::atomic<std::uint64_t> successes = 0;
    std::atomic<std::uint64_t> failures = 0;
  };

  Probes(boost::asio::io_context& io, const ServiceContext& context) : io_(io), context_(context) {}

  void add_to(std::map<std::string, HttpPage>& pages);
  /// While `is_serving` is false, the member is alive but not ready. It is false initially.
  void set_serving(bool is_serving) { is_serving_ = is_serving; }
  [[nodiscard]] const Counts& health_counts() const { return health_counts_; }

 private:
  /// Returns a check that does a linearizable read, as a client would.
  [[nodiscard]] Check serves_clients() const;
  void check_health(const std::string& query, const std::function<void(HttpAnswer)>& done);

  boost::asio::io_context& io_;
  const ServiceContext& context_;
  Counts health_counts_;
  std::atomic<bool> is_serving_ = false;
};

}  // namespace kvstore
