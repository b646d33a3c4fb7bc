// A property test that compares the verdicts on reads with the naive model's.
#include <map>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "auth/permissions.hpp"
#include "policy_history.hpp"
#include "support/property.hpp"
#include "unit/kvstore/machine.hpp"

namespace kvstore::test::reads_test {

namespace {

template <class Request>
void expect_verdict(const PolicyHistory& run,
                    const Caller& caller,
                    const Request& request,
                    Verdict expected) {
  const Verdict verdict = auth::judge(auth::Rights(*run.policy, caller), request);
  if (verdict != expected) RC_LOG() << run.describe(caller) << request.ShortDebugString();
  RC_ASSERT(static_cast<int>(verdict) == static_cast<int>(expected));
}

Verdict check_range(PolicyHistory& run, const Caller& caller) {
  const Span span = run.history.span();
  RangeRequest request = range_of(span.key, span.range_end);
  request.set_count_only(run.history.chance(2));
  request.set_keys_only(run.history.chance(2));
  const Verdict expected = run.history.policy().judge(caller, Access::read, span);
  expect_verdict(run, caller, request, expected);
  return expected;
}

Verdict check_txn(PolicyHistory& run, const Caller& caller) {
  const TxnRequest request = run.history.read_only_txn(caller);
  const Verdict expected = run.history.policy().judge(caller, command_of(request), Model());
  expect_verdict(run, caller, request, expected);
  return expected;
}

void check_every_range(const PolicyHistory& run, const Caller& caller, Access access) {
  const auth::Rights rights(*run.policy, caller);
  std::vector<std::string> ends = bounds();
  ends.emplace_back();
  for (const std::string& key : bounds()) {
    for (const std::string& end : ends)
      RC_ASSERT(rights.may(access, key, end) ==
                run.history.policy().may(caller, access, {key, end}));
  }
}

}  // namespace

TEST_CASE("A read is allowed exactly if the caller may read each key that it could return",
          "[kvstore][auth][property]") {
  std::map<Verdict, int> verdicts;
  int total = 0;
  raftkit::test::check_property("ranges and read-only transactions", [&] {
    PolicyHistory run;
    for (int step = 0; step < 50; ++step, total += 2) {
      const Caller caller = run.caller();
      ++verdicts[check_range(run, caller)];
      ++verdicts[check_txn(run, caller)];
      if (run.history.chance(2)) run.change();
    }
  });
  CHECK(verdicts[Verdict::allowed] > total / 10);
  CHECK(verdicts[Verdict::denied] > total / 10);
  CHECK(verdicts[Verdict::ended_token] > total / 100);
}

TEST_CASE("A caller's rights cover a range exactly if they cover each of its keys",
          "[kvstore][auth][property]") {
  raftkit::test::check_property("every pair of bounds", [] {
    PolicyHistory run;
    for (int step = 0; step < 4; ++step) {
      const Caller caller = run.caller();
      check_every_range(run, caller, Access::read);
      check_every_range(run, caller, Access::write);
      run.change();
    }
  });
}

}  // namespace kvstore::test::reads_test
