// Property tests that compare KeySet and Interval with sets of single keys.
#include "auth/key_set.hpp"

#include <set>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "key_universe.hpp"
#include "support/property.hpp"

namespace kvstore::test::key_set_test {

namespace {

/// The first key from `key` on that is not among `keys`. It is empty if there is none.
std::string first_missing(const std::set<std::string>& keys, const std::string& key) {
  for (const std::string& other : universe()) {
    if (other >= key && !keys.contains(other)) return other;
  }
  return "";
}

void expect_keys(const auth::KeySet& set, const std::set<std::string>& keys) {
  for (const std::string& key : universe()) {
    const auto end = set.end_of(key);
    RC_ASSERT(end.has_value() == keys.contains(key));
    if (end) RC_ASSERT(std::string(*end) == first_missing(keys, key));
  }
}

void expect_gaps(const std::vector<auth::Interval>& intervals) {
  for (std::size_t at = 1; at < intervals.size(); ++at) {
    RC_ASSERT(intervals[at - 1].begin < intervals[at - 1].end);
    RC_ASSERT(intervals[at - 1].end < intervals[at].begin);
  }
}

}  // namespace

TEST_CASE("A key set holds exactly the added keys, in sorted intervals that do not adjoin",
          "[kvstore][auth][property]") {
  raftkit::test::check_property("single keys, and closed, open and empty ranges", [] {
    auth::KeySet set;
    std::set<std::string> keys;
    const auto bound = rc::gen::elementOf(bounds());
    for (int step = 0; step < 10; ++step) {
      const Span span = {*bound, *rc::gen::oneOf(bound, rc::gen::just(std::string()))};
      set.add(auth::Interval::of(span.key, span.range_end));
      for (const std::string& key : keys_in(span))
        keys.insert(key);
      expect_keys(set, keys);
      expect_gaps(set.intervals());
    }
  });
}

TEST_CASE("The interval of everything contains every key", "[kvstore][auth]") {
  auth::KeySet set;
  set.add(auth::Interval::everything());
  for (const std::string& key : universe())
    CHECK(set.end_of(key).value_or("missing").empty());
}

}  // namespace kvstore::test::key_set_test
