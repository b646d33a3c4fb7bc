#include "jepsen-lite/service_check.hpp"

#include <algorithm>
#include <stdexcept>
#include <thread>

namespace raftkit::jepsen {

namespace {

constexpr const char* kServiceLocks = "service/locks/";
constexpr std::chrono::seconds kServiceTtl{10};
constexpr std::chrono::seconds kLatestExpiry{60};
constexpr std::chrono::milliseconds kBetweenChecks{50};
// A call that was lost with a leader must not use up the time, and a slow disk needs more of it.
constexpr std::chrono::milliseconds kFirstCallTimeout{1000};
constexpr std::chrono::milliseconds kLongestCallTimeout{8000};

std::string failure_of(const std::string& step, const grpc::Status& status) {
  if (status.ok()) return {};
  return step + " fails with code " + std::to_string(status.error_code()) + ", " +
         status.error_message();
}

}  // namespace

ServiceCheck::ServiceCheck(Cluster& cluster) : cluster_(cluster) {
  for (std::size_t member = 0; member < cluster.data_members(); ++member)
    members_.emplace_back(cluster.endpoint(member), cluster.token());
}

void ServiceCheck::require(std::chrono::seconds limit, const std::vector<std::size_t>& impaired) {
  using Clock = std::chrono::steady_clock;
  for (std::size_t member = 0; member < members_.size(); ++member) {
    if (std::find(impaired.begin(), impaired.end(), member) != impaired.end()) continue;
    const auto begin = Clock::now();
    while (true) {
      cluster_.check_running();
      const auto waited = std::chrono::ceil<std::chrono::milliseconds>(Clock::now() - begin);
      members_[member].set_timeout(std::clamp(waited / 2, kFirstCallTimeout, kLongestCallTimeout));
      const std::string failure = attempt(members_[member]);
      if (failure.empty()) break;
      if (waited > limit) {
        throw std::runtime_error("n" + std::to_string(member) + " does not serve after " +
                                 std::to_string(limit.count()) + " s: " + failure + "; see " +
                                 cluster_.log_file(member));
      }
      std::this_thread::sleep_for(kBetweenChecks);
    }
  }
}

std::string ServiceCheck::attempt(Coordination& member) {
  std::int64_t lease = 0;
  std::string failure = failure_of("granting a lease", member.grant(kServiceTtl, lease));
  if (!failure.empty()) return failure;
  std::chrono::seconds ttl{0};
  failure = failure_of("renewing a lease", member.renew(lease, ttl));
  if (!failure.empty()) return failure;
  std::string key;
  const std::string name = kServiceLocks + std::to_string(++attempts_);
  failure = failure_of("taking a free lock", member.lock(name, lease, key));
  if (!failure.empty()) return failure;
  failure = failure_of("revoking a lease", member.revoke(lease));
  if (!failure.empty()) return failure;
  return failure_of("watching a put", member.watch_a_put("service/watched"));
}

void ServiceCheck::finish() {
  if (!members_.front().await_no_keys(kServiceLocks, kLatestExpiry))
    throw std::runtime_error("locks stay taken although their leases are not renewed");
}

}  // namespace raftkit::jepsen
