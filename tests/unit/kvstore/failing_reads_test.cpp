// One read of the disk fails, whichever it is: what was asked for has its whole effect and the
// right answer, or the node stops. Members whose disks differ must not hold different data.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "faulty_machine.hpp"
#include "mvcc/leases.hpp"

namespace kvstore::test::failing_reads_test {

namespace {

using raftkit::testing::DiskImage;
using raftkit::testing::DiskOperation;

constexpr int kKeyCount = 12;
constexpr std::size_t kStoredBytes = 2000;
// What lies at the end of a table is read when it is opened, and not again: there these stand.
constexpr std::size_t kLongKeyBytes = 40'000;

std::string nth_key(int number) {
  return "k" + std::to_string(100 + number);
}

/// Leases 1 and 2 with keys, versions old and new, something deleted, something compacted; in one
/// table.
DiskImage filled_image() {
  FaultyMachine machine;
  must(machine.open());
  machine.apply(command_of(level_change(FeatureLevelChange::RAISE, number_of(kNewestLevel))));
  machine.apply(command_of(grant_of(1)));
  machine.apply(command_of(grant_of(2)));
  for (int number = 0; number < 2 * kKeyCount; ++number) {
    const std::string value =
        raftkit::test::noise(kStoredBytes, static_cast<std::uint64_t>(number));
    machine.apply(command_of(put_of(nth_key(number % kKeyCount), value, number % 3)));
  }
  machine.apply(command_of(delete_of(nth_key(1))));
  machine.apply(command_of(compaction_at(8)));
  if (!wait_for_compaction(*machine, 8)) throw std::runtime_error("no compaction");
  for (const char first : {'y', 'z'})
    machine.apply(command_of(put_of(first + raftkit::test::noise(kLongKeyBytes))));
  machine.merge_tables();
  return machine.image();
}

/// No block is kept in memory.
void open(FaultyMachine& machine, const DiskImage& image) {
  machine.set_cache_bytes(0);
  machine.restore(image);
  must(machine.open());
}

/// What the store holds when the work in the background is done.
std::string settled(FaultyMachine& machine) {
  must(machine.open());
  const std::int64_t compacted = (*machine).view()->compacted();
  if (!wait_for_compaction(*machine, compacted)) throw std::runtime_error("no compaction");
  must(machine.open());  // what was open shows the history that has gone
  return machine.content();
}

struct Effect {
  std::string answer;
  std::string content;
};

Effect effect_of(const Command& command, const DiskImage& image) {
  FaultyMachine machine;
  open(machine, image);
  const std::string answer(machine.apply(command).view());
  return {answer, settled(machine)};
}

PutRequest with_previous(PutRequest request) {
  request.set_prev_kv(true);
  return request;
}
DeleteRangeRequest with_previous(DeleteRangeRequest request) {
  request.set_prev_kv(true);
  return request;
}
PutRequest keeping_the_rest(PutRequest request) {
  request.set_ignore_value(true);
  request.set_ignore_lease(true);
  return request;
}

std::vector<Command> changes() {
  const std::string key = nth_key(4);
  const auto is_newer = [](const std::string& begin, const std::string& end) {
    Compare compare = mod_is(begin, Compare::GREATER, 1);
    compare.set_range_end(end);
    return compare;
  };
  return {
      command_of(with_previous(put_of(key, "new", 2))),
      command_of(keeping_the_rest(put_of(key))),
      command_of(put_of("new", "", 1)),
      command_of(with_previous(delete_of(key))),
      command_of(delete_of("k", "l")),
      command_of(Txn()
                     .when(is_newer("k", "l"))
                     .when(value_is(key, Compare::NOT_EQUAL, "new"))
                     .then(range_of("k", "l"))
                     .then(range_of("k", "l", 20))
                     .then(delete_of(key, nth_key(8)))
                     .then(Txn().when(is_newer("l", "m")).then(put_of("l")))
                     .request()),
      command_of(grant_of(3)),
      command_of(grant_of(1)),  // it is there
      command_of(revoke_of(1)),
      command_of(checkpoint_of(2, 60)),
      command_of(level_change(FeatureLevelChange::HOLD, number_of(kPreviousReleaseLevel))),
      command_of(compaction_at(20)),
  };
}

std::vector<RangeRequest> ranges() {
  RangeRequest count = range_of("k", "l");
  count.set_count_only(true);
  RangeRequest past_count = range_of("k", "l", 20);
  past_count.set_count_only(true);
  RangeRequest page = range_of(nth_key(3), kNoEnd);
  page.set_limit(2);
  RangeRequest past_page = page;
  past_page.set_revision(20);
  RangeRequest newest = range_of("k", "l");
  newest.set_min_mod_revision(22);
  newest.set_limit(3);
  newest.set_sort_target(RangeRequest::VALUE);
  return {range_of(nth_key(4)),
          range_of(nth_key(4), "", 20),
          range_of("k", "l"),
          range_of("k", "l", 20),
          count,
          past_count,
          page,
          past_page,
          newest};
}

using Read = std::function<raftkit::Result<std::string>(const mvcc::View&)>;

std::vector<Read> reads() {
  std::vector<Read> all;
  for (const RangeRequest& request : ranges()) {
    all.emplace_back([request](const mvcc::View& view) -> raftkit::Result<std::string> {
      const auto found = evaluate(view, request);
      if (!found) return found.error();
      return found->SerializeAsString();
    });
  }
  all.emplace_back([](const mvcc::View& view) -> raftkit::Result<std::string> {
    std::string leases;
    const auto scanned = mvcc::scan_leases(view, [&](const mvcc::Lease& lease) {
      leases += std::to_string(lease.id) + " ";
      return true;
    });
    if (!scanned) return scanned.error();
    return leases;
  });
  all.emplace_back([](const mvcc::View& view) -> raftkit::Result<std::string> {
    std::string keys;
    const auto scanned = mvcc::scan_attached(view, 1, [&](std::string_view key) {
      keys += std::string(key) + " ";
      return true;
    });
    if (!scanned) return scanned.error();
    return keys;
  });
  all.emplace_back([](const mvcc::View& view) -> raftkit::Result<std::string> {
    const auto found = view.version(nth_key(5), 20);
    if (!found) return found.error();
    return *found ? (*found)->value : "none";
  });
  return all;
}

/// Calls `attempt` with a machine of which the n-th read fails, for each n until there are no more.
/// Returns how many there were.
std::uint64_t while_each_read_fails(const DiskImage& image,
                                    const std::function<void(FaultyMachine&)>& attempt) {
  for (std::uint64_t nth = 1;; ++nth) {
    FaultyMachine machine;
    open(machine, image);
    machine.disk().set({.operation = DiskOperation::read, .nth = nth});
    CAPTURE(nth);
    attempt(machine);
    if (machine.disk().matched() < nth) return nth - 1;
  }
}

/// Makes the change while each read fails. `before`: what was there. Returns how many reads there
/// were.
std::uint64_t make_while_reads_fail(const Command& command,
                                    const DiskImage& image,
                                    const std::string& before) {
  const Effect expected = effect_of(command, image);
  return while_each_read_fails(image, [&](FaultyMachine& machine) {
    std::optional<std::string> answer;
    try {
      answer = std::string(machine.apply(command).view());
    } catch (const std::runtime_error&) {  // the node stops
    }
    machine.disk().heal();
    const std::string content = settled(machine);

    if (answer) CHECK(*answer == expected.answer);
    CHECK((content == expected.content || (!answer && content == before)));
  });
}

}  // namespace

TEST_CASE("A change amid which one read fails is made whole, or the node stops",
          "[kvstore][faults]") {
  const DiskImage image = filled_image();
  FaultyMachine untouched;
  open(untouched, image);
  const std::string before = settled(untouched);
  std::uint64_t failed = 0;
  for (const Command& command : changes()) {
    CAPTURE(command.ShortDebugString());
    failed += make_while_reads_fail(command, image, before);
  }
  CHECK(failed > 30);
}

TEST_CASE("What is read while one read fails is right, or an error", "[kvstore][faults]") {
  const DiskImage image = filled_image();
  std::uint64_t failed = 0;
  for (const Read& read : reads()) {
    FaultyMachine untouched;
    open(untouched, image);
    const std::string expected = read(*(*untouched).view()).value();
    REQUIRE_FALSE(expected.empty());
    failed += while_each_read_fails(image, [&](FaultyMachine& machine) {
      const auto found = read(*(*machine).view());
      if (found) CHECK(*found == expected);
    });
  }
  CHECK(failed > 30);
}

}  // namespace kvstore::test::failing_reads_test
