#include "jepsen-lite/rights.hpp"

#include <array>
#include <chrono>
#include <fstream>
#include <mutex>
#include <random>

#include "jepsen-lite/rights_root.hpp"
#include "jepsen-lite/rights_session.hpp"
#include "jepsen-lite/rights_user.hpp"

namespace raftkit::jepsen {

namespace {

constexpr std::size_t kRevocationsPerUser = 6;
constexpr std::uint64_t kMostWritesPerPeriod = 12;
constexpr std::chrono::milliseconds kRightsPause{20};  // between two requests of a client

std::size_t snapshots_received(const std::vector<std::string>& log_files) {
  std::size_t count = 0;
  for (const std::string& path : log_files) {
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) {
      if (line.find("receiving a snapshot") != std::string::npos) ++count;
    }
  }
  return count;
}

}  // namespace

/// Revokes and restores the rights of one user after another.
///
/// A change whose answer was lost can take effect at any later time, even after the opposite
/// change. The administrator therefore never reverses such a change, and turns to a new user.
///
/// Owner: the thread that calls run(). Any thread may call session().
class Rights::Administrator {
 public:
  Administrator(const Rights& workload,
                std::size_t number,
                const std::string& token,
                std::uint64_t seed)
      : is_stopping_(workload.is_stopping_),
        root_(workload.endpoints_, token, seed),
        random_(seed),
        name_("user" + std::to_string(number)),
        revocations_(number) {}

  void run() {
    for (std::size_t users = 0; !is_stopping_; ++users) {
      const rights::Time begin = rights::elapsed();
      if (const auto account = root_.create(name_ + "-" + std::to_string(users)))
        administer(*account, begin);
    }
  }

  /// The session that began `age` logins before the newest, or null.
  [[nodiscard]] rights::Session* session(std::size_t age) const {
    const std::lock_guard lock(mutex_);
    return age < sessions_.size() ? sessions_[sessions_.size() - 1 - age].get() : nullptr;
  }
  [[nodiscard]] const std::vector<std::string>& denials() const { return root_.denials(); }

 private:
  void administer(const rights::Account& account, rights::Time begin) {
    rights::Session* current = log_in(account, begin);
    for (std::size_t round = 1; current != nullptr; ++round) {
      write_for_a_while(*current);
      const auto kind = rights::kRevocations[revocations_++ % rights::kRevocations.size()];
      const bool is_reversible = revoke(kind, *current);
      write_for_a_while(*current);
      if (!is_reversible || is_stopping_ || round == kRevocationsPerUser) return;
      current = restore(kind, *current);
    }
  }

  rights::Session* log_in(const rights::Account& account, rights::Time begin) {
    const auto token = root_.log_in(account.user);
    if (!token) return nullptr;
    auto session = std::make_unique<rights::Session>(account, *token);
    session->record(rights::Change{rights::ChangeKind::grant, begin, rights::elapsed()});
    const std::lock_guard lock(mutex_);
    return sessions_.emplace_back(std::move(session)).get();
  }

  /// Returns whether the first attempt was acknowledged.
  bool revoke(rights::ChangeKind kind, rights::Session& session) {
    rights::Change change{kind, rights::elapsed(), std::nullopt};
    int attempts = 0;
    do {
      ++attempts;
      if (root_.revoke(kind, session.account())) change.acknowledged = rights::elapsed();
    } while (!change.acknowledged && !is_stopping_);
    session.record(change);
    return change.acknowledged && attempts == 1;
  }

  /// Returns the session that has the rights now, or null if that is unknown.
  rights::Session* restore(rights::ChangeKind kind, rights::Session& session) {
    rights::Change change{rights::ChangeKind::grant, rights::elapsed(), std::nullopt};
    const bool is_restored = root_.restore(kind, session.account());
    // The old token must stay invalid for good, so its history gets no grant.
    if (kind == rights::ChangeKind::change_password || kind == rights::ChangeKind::delete_user)
      return is_restored ? log_in(session.account(), change.begin) : nullptr;
    if (is_restored) change.acknowledged = rights::elapsed();
    session.record(change);
    return is_restored ? &session : nullptr;
  }

  void write_for_a_while(rights::Session& session) {
    for (auto writes = 1 + random_() % kMostWritesPerPeriod; writes > 0 && !is_stopping_;
         --writes) {
      root_.write(session);
      std::this_thread::sleep_for(kRightsPause);
    }
  }

  const std::atomic<bool>& is_stopping_;
  rights::RootClient root_;
  std::mt19937_64 random_;
  std::string name_;
  std::size_t revocations_;   // selects the next kind; each administrator starts with another one
  mutable std::mutex mutex_;  // guards sessions_
  std::vector<std::unique_ptr<rights::Session>> sessions_;
};

void Rights::add_flags(Launch& launch) {
  launch.flags["bcrypt-cost"] = "4";
  launch.flags["auth-token-ttl"] = "1000000";  // longer than a run and than a jump of the clock
  // A member that was away for a moment learns of the changes from a snapshot.
  launch.flags["snapshot-count"] = "30";
  launch.flags["snapshot-catchup-entries"] = "1";
}

Rights::Rights(Cluster& cluster, std::uint64_t seed) {
  for (std::size_t member = 0; member < cluster.data_members(); ++member) {
    endpoints_.push_back(cluster.endpoint(member));
    log_files_.push_back(cluster.log_file(member));
  }
  cluster.set_token(rights::RootClient::enable_auth(endpoints_));
  std::mt19937_64 seeds(seed);
  for (std::size_t number = 0; number < rights::kRevocations.size(); ++number) {
    Administrator* const administrator =
        administrators_
            .emplace_back(std::make_unique<Administrator>(*this, number, cluster.token(), seeds()))
            .get();
    threads_.emplace_back([administrator] { administrator->run(); });
    for (std::size_t member = 0; member < cluster.data_members(); ++member) {
      threads_.emplace_back(
          [=, this, own_seed = seeds()] { use(*administrator, member, own_seed); });
      threads_.emplace_back([=, this] { watch(*administrator, member); });
    }
  }
}

Rights::~Rights() {
  stop();
}

void Rights::stop() {
  is_stopping_ = true;
  for (std::thread& thread : threads_)
    thread.join();
  threads_.clear();
}

void Rights::use(const Administrator& administrator, std::size_t member, std::uint64_t seed) const {
  using rights::RequestKind;
  constexpr std::array kinds = {RequestKind::put,
                                RequestKind::txn,
                                RequestKind::get,
                                RequestKind::serializable_get,
                                RequestKind::keep_alive};
  rights::UserClient client(endpoints_[member], member);
  std::mt19937_64 random(seed);
  while (!is_stopping_) {
    // Older tokens are tried too. A member that lags may still take them for valid.
    const std::size_t age = random() % 3 == 0 ? 1 + random() % 4 : 0;
    if (rights::Session* const session = administrator.session(age))
      client.send(kinds[random() % kinds.size()], *session);
    std::this_thread::sleep_for(kRightsPause);
  }
}

void Rights::watch(const Administrator& administrator, std::size_t member) const {
  rights::UserClient client(endpoints_[member], member);
  while (!is_stopping_) {
    if (rights::Session* const session = administrator.session(0))
      client.send(rights::RequestKind::watch, *session);
    std::this_thread::sleep_for(kRightsPause);
  }
}

std::vector<std::string> Rights::finish() {
  stop();
  std::vector<rights::History> histories;
  for (const auto& administrator : administrators_) {
    for (std::size_t age = 0; administrator->session(age) != nullptr; ++age) {
      histories.push_back(administrator->session(age)->history());
      operations_ += histories.back().requests.size();
    }
  }
  rights::Verdict verdict = rights::check(histories);
  evidence_ = verdict.evidence;
  std::vector<std::string> complaints = std::move(verdict.violations);
  const auto add = [&](const std::vector<std::string>& more) {
    complaints.insert(complaints.end(), more.begin(), more.end());
  };
  for (const auto& administrator : administrators_)
    add(administrator->denials());
  add(rights::missing_evidence(evidence_));
  return complaints;
}

std::string Rights::summary() const {
  return rights::summary_of(evidence_) + "; members received " +
         std::to_string(snapshots_received(log_files_)) + " snapshots";
}

}  // namespace raftkit::jepsen
