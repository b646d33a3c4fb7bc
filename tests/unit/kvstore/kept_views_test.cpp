// What the view of a slow response may keep, and for how long.
#include "mvcc/views/kept_views.hpp"

#include <catch2/catch.hpp>

#include "machine.hpp"

namespace kvstore::test::kept_views_test {

namespace {

struct Kept {
  Kept() {
    must(machine.put("k", "old"));
    view = (*machine).kept_views().keep(machine.view(), 2);
    must(machine.put("k", "new"));
  }

  /// Returns the revision of the view after `seconds`, or 0 if it was taken away.
  std::int64_t after(int seconds) {
    for (int second = 0; second <= seconds; ++second) {
      if (is_read) (void)view->use();
      (*machine).kept_views().tick(now_ += std::chrono::seconds(1), [this] { return lacks_space; });
    }
    const auto held = view->use();
    return held == nullptr ? 0 : held->revision();
  }

  Machine machine;
  std::shared_ptr<mvcc::KeptView> view;
  bool is_read = false;
  bool lacks_space = false;

 private:
  std::chrono::steady_clock::time_point now_;
};

}  // namespace

TEST_CASE("An old view is replaced, and never taken away, while a newer one shows its revision",
          "[kvstore][views]") {
  Kept kept;
  kept.lacks_space = true;

  CHECK(kept.after(5) == 2);
  CHECK(kept.after(100) == 3);

  must(kept.machine.put("k", "newer"));
  must(kept.machine.compact(2));
  CHECK(kept.after(0) == 4);
}

TEST_CASE("An overtaken view stays for a client that reads, as long as the store has space",
          "[kvstore][views]") {
  Kept kept;
  kept.is_read = GENERATE(false, true);
  kept.lacks_space = GENERATE(false, true);
  must(kept.machine.compact(3));

  CHECK(kept.after(20) == 2);
  CHECK(kept.after(40) == (kept.is_read && !kept.lacks_space ? 2 : 0));
}

TEST_CASE("A view that cannot be replaced stays until a compaction", "[kvstore][views]") {
  Kept kept;
  kept.view = (*kept.machine).kept_views().keep(kept.machine.view(), std::nullopt);
  must(kept.machine.put("k", "newer"));

  CHECK(kept.after(100) == 3);
  must(kept.machine.compact(2));
  CHECK(kept.after(40) == 0);
}

TEST_CASE("Views are replaced as soon as their stages take too much memory", "[kvstore][views]") {
  constexpr std::size_t limit = 100'000;
  Machine machine;
  (*machine).kept_views().limit_stages(limit);
  std::vector<std::shared_ptr<mvcc::KeptView>> views;
  for (int number = 0; number < 100; ++number) {
    must(machine.put("k", std::string(10'000, 'v')));
    views.push_back((*machine).kept_views().keep(machine.view(), 2));
    machine.drain();
  }

  CHECK(machine.view()->database().outdated_stage_bytes() < 2 * limit);
  CHECK(views.front()->use()->revision() > 80);
}

}  // namespace kvstore::test::kept_views_test
