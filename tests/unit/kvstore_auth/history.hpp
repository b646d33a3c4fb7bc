// A generator of log entries by many callers, with the results that the models expect.
#pragma once

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "raftkit/bytes.hpp"

#include "mvcc/alarms.hpp"
#include "policy_model.hpp"

namespace kvstore::test {

struct ExpectedEntry {
  Command command;
  raftkit::Bytes result;
  bool is_restricted = false;  ///< The caller is a valid user who lacks some permission.
};

/// Most requests are nearly allowed, so that one missing permission often decides the verdict.
class History {
 public:
  static constexpr std::int64_t kLeases = 3;

  explicit History(std::uint64_t seed) : random_(seed) {}

  /// Creates users, roles and leases, and usually enables authentication.
  std::vector<ExpectedEntry> begin();
  /// Returns the next entry, which the models have applied.
  ExpectedEntry next(std::uint64_t seed);
  /// Like next(), but the entry is the server's change of users or roles.
  ExpectedEntry next_auth_change(std::uint64_t seed);

  /// Returns a caller that a command can name, which excludes one with a bad token.
  [[nodiscard]] Caller caller();
  [[nodiscard]] Span span();
  /// The caller usually has `access` to the result.
  [[nodiscard]] Span span_for(const Caller& caller, Access access);
  [[nodiscard]] TxnRequest read_only_txn(const Caller& caller);
  [[nodiscard]] std::size_t below(std::size_t bound) { return random_() % bound; }
  [[nodiscard]] bool chance(std::size_t one_in) { return below(one_in) == 0; }

  [[nodiscard]] const PolicyModel& policy() const { return policy_; }
  [[nodiscard]] const Model& store() const { return store_; }
  [[nodiscard]] const mvcc::Alarms& alarms() const { return alarms_; }

 private:
  ExpectedEntry append(Command command, const Caller& caller);
  raftkit::Bytes execute(const Command& command);
  raftkit::Bytes execute(const etcdserverpb::AlarmRequest& request);

  [[nodiscard]] std::string user();
  [[nodiscard]] std::string role();
  [[nodiscard]] Permission permission();
  [[nodiscard]] AuthChange user_change();
  [[nodiscard]] AuthChange role_change();
  [[nodiscard]] AuthChange auth_change();

  [[nodiscard]] std::int64_t lease();
  [[nodiscard]] PutRequest put(const Caller& caller);
  [[nodiscard]] DeleteRangeRequest erase(const Caller& caller);
  [[nodiscard]] RangeRequest range(const Caller& caller);
  [[nodiscard]] Compare compare(const Caller& caller);
  [[nodiscard]] RequestOp operation(const Caller& caller, int depth);
  [[nodiscard]] TxnRequest txn(const Caller& caller, int depth);
  [[nodiscard]] TxnRequest valid_txn(const Caller& caller);
  [[nodiscard]] TxnRequest many_puts();
  [[nodiscard]] Command maintenance();
  [[nodiscard]] Command request(const Caller& caller);

  std::mt19937_64 random_;
  PolicyModel policy_;
  Model store_;
  mvcc::Alarms alarms_;
};

}  // namespace kvstore::test
