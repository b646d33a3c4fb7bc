// The comparison of etcd and kvstore with authentication enabled.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "differential/auth_model.hpp"
#include "differential/auth_server.hpp"
#include "differential/known_auth_differences.hpp"

namespace kvstore::differential {

/// Returns the sentences of the known differences that the page at `path` lacks.
[[nodiscard]] std::vector<std::string> undocumented_differences(const std::string& path);

/// Owner: the test's thread.
class AuthComparison {
 public:
  /// Starts both servers.
  AuthComparison(raftkit::jepsen::ClusterOptions etcd, raftkit::jepsen::ClusterOptions kvstore);

  /// Runs the script on empty stores. Fails the RapidCheck case at the first wrong answer.
  void run(const AuthScript& script);

  [[nodiscard]] std::uint64_t compared() const { return compared_; }
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  /// Prints the counts. Returns whether restricted users were both served and denied.
  [[nodiscard]] bool report() const;

 private:
  void take(const AuthStep& step);
  /// Returns the reply that kvstore must give. It sends the step to etcd unless that would let the
  /// stores diverge.
  Reply expected_reply(const AuthStep& step, const KnownAuthDifference* known);
  [[nodiscard]] Reply refusal_of(const AuthStep& step) const;

  AuthServer etcd_;
  AuthServer kvstore_;
  AuthModel model_;
  std::uint64_t compared_ = 0;
  std::uint64_t served_ = 0;  // requests of restricted users that both servers carried out
  std::uint64_t denied_ = 0;  // those that both denied
  std::map<const KnownAuthDifference*, int> met_;
  int failed_logins_ = 0;  // since kvstore started
  bool has_failed_ = false;
};

}  // namespace kvstore::differential
