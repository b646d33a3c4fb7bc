// A damaged replica between the report and its new state.
#include <vector>

#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace raftkit::test::repairs_test {

using Kind = driver::HealthReport::Kind;

/// Member 1 leads, and member 3 has just found damage.
struct Damaged : DriverGroup {
  explicit Damaged(std::uint32_t max_repairs = 1)
      : DriverGroup({.tune = [max_repairs](driver::DriverOptions& options) {
          options.max_repairs = max_repairs;
          options.kind = StateMachineKind::on_disk;
        }}) {
    elect(1);
    propose(1, "a");
    tick_all(2);
    repairs().report_damage({Errc::damaged, "a checksum is wrong"});
    settle();
  }

  driver::Repairs& repairs() { return node(3).repairs(); }
};

TEST_CASE("A damaged replica serves again when another member's state is installed",
          "[driver][repair]") {
  Damaged group;
  const auto refused = group.read(3);
  group.tick_all(2);
  CHECK(refused->code == Errc::damaged);
  CHECK(group.repairs().health() == ReplicaHealth::repairing);
  REQUIRE(group.ports(3).rebuilds.size() == 1);

  group.repairs().rebuilt(group.ports(3).rebuilds.front().first, {});
  const auto served = group.read(3);
  group.tick_all(2);

  CHECK((served->count == 1 && !served->code));
  CHECK(group.ports(3).health == std::vector{Kind::damaged, Kind::installing, Kind::repaired});
}

TEST_CASE("A repair whose state is damaged too is repeated, as far as the limit allows",
          "[driver][repair]") {
  const std::uint32_t max_repairs = GENERATE(1U, 2U);
  Damaged group(max_repairs);
  group.tick_all(2);

  group.repairs().rebuilt(group.ports(3).rebuilds.at(0).first, Errc::corrupt_data);
  group.tick_all(2);

  CHECK(group.ports(3).rebuilds.size() == max_repairs);
  CHECK(group.ports(3).failures.empty() == (max_repairs == 2));
}

}  // namespace raftkit::test::repairs_test
