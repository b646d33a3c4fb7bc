// What monitoring and orchestrators ask: /health, /livez, /readyz.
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

/// Everything must outlive the pages.
class Probes {
 public:
  /// How often /health was good, and was not. Thread-safe.
  struct Counts {
    std::atomic<std::uint64_t> successes = 0;
    std::atomic<std::uint64_t> failures = 0;
  };

  Probes(boost::asio::io_context& io, const ServiceContext& context) : io_(io), context_(context) {}

  void add_to(std::map<std::string, HttpPage>& pages);
  /// While false, the member is alive but not ready. At first it is false.
  void set_serving(bool is_serving) { is_serving_ = is_serving; }
  [[nodiscard]] const Counts& health_counts() const { return health_counts_; }

 private:
  using NamedChecks = std::vector<std::pair<std::string, Check>>;

  /// A linearizable read, as a client would get it.
  [[nodiscard]] Check serves_clients() const;
  void check_health(const std::string& query, const std::function<void(HttpAnswer)>& done);
  /// One page for all of them, and one for each.
  void add_checks(std::map<std::string, HttpPage>& pages,
                  const std::string& path,
                  const NamedChecks& checks) const;

  boost::asio::io_context& io_;
  const ServiceContext& context_;
  Counts health_counts_;
  std::atomic<bool> is_serving_ = false;
};

}  // namespace kvstore
