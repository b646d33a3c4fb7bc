// Property tests of when a change of users or roles ends a watch stream.
#include "auth/watch_permit.hpp"

#include <algorithm>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "policy_history.hpp"
#include "support/property.hpp"

namespace kvstore::test::watch_permit_test {

namespace {

struct Renewals {
  int kept = 0;
  int lost_key = 0;
  int lost_identity = 0;
};

/// One stream. With `padding`, its watchers have such long keys that the permit cannot keep them.
class Stream {
 public:
  Stream(PolicyHistory& run, std::size_t padding)
      : run_(run), padding_(padding), caller_(run.caller()), permit_(run.policy) {}

  void watch() {
    Span span = run_.history.span_for(caller_, Access::read);
    if (padding_ > 0 && run_.history.chance(2)) span = {span.key + std::string(padding_, 'n')};
    const Verdict expected = model().judge(caller_, Access::read, span);
    RC_ASSERT(permit_.admit(caller_, span.key, span.range_end) == expected);
    if (expected != Verdict::allowed) return;
    watched_.push_back(span);
    if (padding_ > 0 || !model().is_enabled()) is_exact_ = false;
  }

  /// The permit may see several changes at once. Returns whether the stream is still open.
  bool change_policy(Renewals& renewals) {
    const auto readable_before = readable();
    const std::string before = run_.describe(caller_);
    for (auto count = 1 + run_.history.below(3); count > 0; --count)
      run_.change();
    const bool is_open = permit_.renew(run_.policy, caller_);
    if (watched_.empty()) return is_open;
    if (is_open != may_read_watched()) RC_LOG() << before << run_.describe(caller_);
    if (!may_read_watched()) {
      RC_ASSERT(!is_open);
      ++(model().identity(caller_) == Verdict::allowed ? renewals.lost_key
                                                       : renewals.lost_identity);
    } else if (is_exact_ || readable() == readable_before) {
      RC_ASSERT(is_open);
      ++renewals.kept;
    }
    return is_open;
  }

 private:
  [[nodiscard]] const PolicyModel& model() const { return run_.history.policy(); }
  [[nodiscard]] bool may_read_watched() const {
    return std::all_of(watched_.begin(), watched_.end(), [this](const Span& span) {
      return model().may(caller_, Access::read, span);
    });
  }
  [[nodiscard]] std::vector<bool> readable() const {
    std::vector<bool> verdicts;
    for (const std::string& key : universe())
      verdicts.push_back(model().may(caller_, Access::read, {key}));
    return verdicts;
  }

  PolicyHistory& run_;
  std::size_t padding_;
  Caller caller_;
  auth::WatchPermit permit_;
  std::vector<Span> watched_;
  // With huge keys, or with watchers from before authentication was enabled, the permit may also
  // end when the caller loses a key that it does not watch.
  bool is_exact_ = true;
};

void run_streams(std::size_t padding, Renewals& renewals) {
  PolicyHistory run;
  for (int streams = 0; streams < 8; ++streams) {
    Stream stream(run, padding);
    for (int step = 0; step < 8; ++step) {
      stream.watch();
      if (!stream.change_policy(renewals)) break;
    }
  }
}

void check_both_outcomes(const Renewals& renewals) {
  const int total = renewals.kept + renewals.lost_key + renewals.lost_identity;
  CHECK(renewals.kept > total / 2);
  CHECK(renewals.lost_key > total / 200);
  CHECK(renewals.lost_identity > total / 200);
}

}  // namespace

TEST_CASE("A watch stream ends exactly if its caller may no longer read a watched key",
          "[kvstore][auth][property]") {
  Renewals renewals;
  raftkit::test::check_property("short keys", [&] { run_streams(0, renewals); });
  check_both_outcomes(renewals);
}

TEST_CASE("A stream with huge keys ends if one is unreadable, and not for another user's change",
          "[kvstore][auth][property]") {
  Renewals renewals;
  raftkit::test::check_property("keys of 256 KiB",
                                [&] { run_streams(std::size_t{256} << 10, renewals); });
  check_both_outcomes(renewals);
}

}  // namespace kvstore::test::watch_permit_test
