#include "jepsen-lite/lock_holders.hpp"

#include <algorithm>
#include <optional>
#include <random>

#include "jepsen-lite/client.hpp"
#include "jepsen-lite/coordination.hpp"

namespace raftkit::jepsen {

namespace {

constexpr std::size_t kContenders = 3;
constexpr const char* kLockName = "locks/one";
constexpr std::chrono::seconds kLockTtl{3};
constexpr std::chrono::milliseconds kHoldingStep{50};
constexpr std::uint64_t kMostHoldingSteps = 6;
// A new leader gives each lease its whole time again.
constexpr std::chrono::seconds kLatestRelease{30};

}  // namespace

/// One client.
class LockHolders::Contender {
 public:
  Contender(LockHolders& all, std::size_t number, std::uint64_t seed)
      : all_(all), tenures_(all.tenures_[number]), random_(seed) {
    for (const std::string& endpoint : all.endpoints_)
      members_.emplace_back(endpoint);
  }

  // Each turn has a lease of its own, so a release that arrives late cannot end the next turn.
  void run() {
    while (!all_.is_stopping_) {
      promised_until_ = Clock::now() + kLockTtl;
      if (!member().grant(kLockTtl, lease_).ok()) {
        std::this_thread::sleep_for(kPauseAfterError);
      } else if (const auto key = acquire()) {
        hold(*key);
        release(*key);
      } else {
        static_cast<void>(member().revoke(lease_));  // if it fails, the lease expires
      }
    }
  }

 private:
  using Clock = std::chrono::steady_clock;

  /// The lock's key. Empty: the lease has ended, or the run.
  std::optional<std::string> acquire() {
    for (std::string key; !all_.is_stopping_ && renew();) {
      if (member().lock(kLockName, lease_, key).ok()) return key;
      std::this_thread::sleep_for(kPauseAfterError);
    }
    return std::nullopt;
  }

  void hold(const std::string& key) {
    const auto begin = Clock::now();
    for (auto steps = 1 + random_() % kMostHoldingSteps; steps > 0 && renew(); --steps)
      std::this_thread::sleep_for(kHoldingStep);
    // One in sixteen goes on using the lock without renewals, for as long as it may.
    is_abandoning_ = random_() % 16 == 0 && !all_.is_stopping_;
    const auto end = is_abandoning_ ? promised_until_ : std::min(Clock::now(), promised_until_);
    if (begin < end) tenures_.push_back({key, begin, end});
  }

  void release(const std::string& key) {
    if (is_abandoning_) return;
    const bool is_unlocked = random_() % 2 == 0 && member().unlock(key).ok();
    if (!is_unlocked) static_cast<void>(member().revoke(lease_));  // if it fails, the lease expires
  }

  /// False if the lease is known to have ended.
  bool renew() {
    const auto asked = Clock::now();
    std::chrono::seconds ttl{0};
    const grpc::Status status = member().renew(lease_, ttl);
    if (status.ok()) promised_until_ = asked + ttl;
    return status.error_code() != grpc::NOT_FOUND;
  }

  Coordination& member() { return members_[random_() % members_.size()]; }

  LockHolders& all_;
  std::vector<Tenure>& tenures_;
  std::vector<Coordination> members_;
  std::mt19937_64 random_;
  std::int64_t lease_ = 0;
  Clock::time_point promised_until_;
  bool is_abandoning_ = false;
};

LockHolders::LockHolders(std::vector<std::string> endpoints, std::uint64_t seed)
    : endpoints_(std::move(endpoints)), tenures_(kContenders) {
  for (std::size_t i = 0; i < kContenders; ++i)
    threads_.emplace_back([this, i, seed] { Contender(*this, i, seed + i).run(); });
}

LockHolders::~LockHolders() {
  end();
}

void LockHolders::end() {
  is_stopping_ = true;
  for (std::thread& thread : threads_)
    thread.join();
  threads_.clear();
}

std::string LockHolders::summary() const {
  return "the lock was taken " + std::to_string(taken_) + " times";
}

std::vector<std::string> LockHolders::finish() {
  end();
  std::vector<Tenure> all;
  for (const std::vector<Tenure>& of_one : tenures_)
    all.insert(all.end(), of_one.begin(), of_one.end());
  std::sort(all.begin(), all.end(), [](const Tenure& left, const Tenure& right) {
    return left.begin < right.begin;
  });
  taken_ = all.size();

  std::vector<std::string> complaints;
  const Tenure* latest = nullptr;  // the one that ends last among those seen
  for (const Tenure& next : all) {
    if (latest != nullptr && next.begin < latest->end) {
      const auto early = std::chrono::ceil<std::chrono::milliseconds>(latest->end - next.begin);
      complaints.push_back(next.key + " got the lock " + std::to_string(early.count()) +
                           " ms before " + latest->key + " gave it up");
    }
    if (latest == nullptr || next.end > latest->end) latest = &next;
  }
  if (all.empty()) complaints.emplace_back("no client ever got the lock");
  if (!Coordination(endpoints_.front()).await_no_keys(kLockName, kLatestRelease))
    complaints.emplace_back("the lock stays taken although no lease is renewed");
  return complaints;
}

}  // namespace raftkit::jepsen
