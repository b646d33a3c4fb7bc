// When history goes by itself, and which.
#include "maintenance/compaction_plan.hpp"

#include <map>

#include <catch2/catch.hpp>

namespace kvstore::test {

namespace {

using std::chrono::hours;
using std::chrono::minutes;
using Moment = CompactionPlan::Moment;

/// A store with a new revision every minute, and the clock of its plan.
class Story {
 public:
  explicit Story(const Retention& retention) : plan_(make_compaction_plan(retention, now())) {}

  void follow() { is_leader_ = false; }
  void lead() { is_leader_ = true; }
  void fail() { fails_ = true; }
  void succeed() { fails_ = false; }

  /// At which minute which revision was compacted.
  std::map<std::int64_t, std::int64_t> run(minutes time) {
    std::map<std::int64_t, std::int64_t> compactions;
    for (const auto end = passed_ + time; passed_ + plan_->interval() <= end;) {
      passed_ += plan_->interval();
      const auto revision = plan_->next(now());
      if (!revision) continue;
      compactions.emplace(passed_minutes(), *revision);
      if (!fails_) plan_->on_compacted(now().time);
    }
    return compactions;
  }

 private:
  [[nodiscard]] std::int64_t passed_minutes() const {
    return std::chrono::duration_cast<minutes>(passed_).count();
  }
  [[nodiscard]] Moment now() const {
    return {CompactionPlan::Time(passed_), passed_minutes(), is_leader_};
  }

  std::chrono::nanoseconds passed_{0};
  bool is_leader_ = true;
  bool fails_ = false;
  std::unique_ptr<CompactionPlan> plan_;
};

using Compactions = std::map<std::int64_t, std::int64_t>;

}  // namespace

TEST_CASE("The first compaction by time comes after the whole time, then one in each",
          "[kvstore][compaction]") {
  Story story({.time = hours(1)});
  CHECK(story.run(minutes(59)).empty());
  CHECK(story.run(minutes(126)) == Compactions{{60, 0}, {120, 60}, {180, 120}});
}

TEST_CASE("Of a longer time than an hour the oldest goes every hour", "[kvstore][compaction]") {
  Story story({.time = hours(24)});
  CHECK(story.run(hours(26)) == Compactions{{1440, 0}, {1500, 60}, {1560, 120}});
}

TEST_CASE("A member that comes to lead knows what is old", "[kvstore][compaction]") {
  Story story({.time = hours(1)});
  story.follow();
  CHECK(story.run(hours(5)).empty());
  story.lead();
  CHECK(story.run(minutes(6)) == Compactions{{306, 246}});
}

TEST_CASE("A compaction that failed is planned again at the next note", "[kvstore][compaction]") {
  Story story({.time = hours(1)});
  story.fail();
  CHECK(story.run(minutes(66)) == Compactions{{60, 0}, {66, 6}});
  story.succeed();
  CHECK(story.run(minutes(60)) == Compactions{{72, 12}});
}

TEST_CASE("A saved plan continues after a restart, whatever the clock says",
          "[kvstore][compaction]") {
  using Time = CompactionPlan::Time;
  std::string saved = make_compaction_plan({.time = hours(48)}, {Time(), 7})->save(Time(hours(24)));
  const Time start(hours(GENERATE(0, 1000)));
  const auto planned = [&](hours retention, hours later, std::int64_t revision = 9) {
    return make_compaction_plan({.time = retention}, {start, revision}, saved)
        ->next({start + later, revision, true});
  };

  CHECK_FALSE(planned(hours(48), hours(23)));
  CHECK(planned(hours(48), hours(24)) == 7);
  CHECK(planned(hours(24), hours(0)) == 7);
  CHECK_FALSE(planned(hours(72), hours(47)));
  CHECK_FALSE(planned(hours(48), hours(24), 6));
  saved.back() ^= 1;
  CHECK_FALSE(planned(hours(48), hours(47)));
}

TEST_CASE("By revision all but the newest go every five minutes", "[kvstore][compaction]") {
  Story story({.revisions = 7});
  CHECK(story.run(minutes(15)) == Compactions{{10, 3}, {15, 8}});
  story.follow();
  CHECK(story.run(minutes(15)).empty());
  story.lead();
  CHECK(story.run(minutes(5)) == Compactions{{35, 28}});
}

TEST_CASE("By revision nothing is compacted twice", "[kvstore][compaction]") {
  const auto plan = make_compaction_plan({.revisions = 5}, {});
  const Moment now = {.time = {}, .revision = 9, .is_leader = true};
  CHECK(plan->next(now) == 4);
  CHECK(plan->next(now) == 4);
  plan->on_compacted(now.time);
  CHECK_FALSE(plan->next(now));
}

TEST_CASE("How much is kept is read as etcd reads it", "[kvstore][compaction]") {
  CHECK(parse_retention("periodic", "72")->time == hours(72));
  CHECK(parse_retention("periodic", "30m")->time == minutes(30));
  CHECK(parse_retention("revision", "1000")->revisions == 1000);
  CHECK(make_compaction_plan(*parse_retention("periodic", "0"), {}) == nullptr);
  CHECK(make_compaction_plan(*parse_retention("revision", "0"), {}) == nullptr);
}

TEST_CASE("What makes no sense as a retention is refused", "[kvstore][compaction]") {
  for (const char* text : {"-1", "-1h", "1ns", "x", "99999999999"})
    CHECK_FALSE(parse_retention("periodic", text));
  for (const char* text : {"-1", "1h"})
    CHECK_FALSE(parse_retention("revision", text));
  CHECK_FALSE(parse_retention("hourly", "1"));
}

}  // namespace kvstore::test
