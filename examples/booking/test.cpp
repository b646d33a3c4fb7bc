// A unit test of the booking service, and its simulation under faults.
#include <iostream>
#include <set>

#include "raftkit/testing/bench.hpp"
#include "raftkit/testing/typed_simulation.hpp"

#include "booking.hpp"

namespace {

namespace testing = raftkit::testing;
using std::chrono_literals::operator""s;

bool a_hold_ends_unless_the_seat_is_bought() {
  testing::Bench<Booking> bench;
  const bool is_held = *bench.call(Hold{"1A", "ann"}) && *bench.call(Hold{"1B", "bob"});
  const bool is_bought = *bench.call(Buy{"1A", "ann"}) == 1;
  bench.restore_from_snapshot().value();
  bench.advance(2s);
  return is_held && is_bought && *bench.call(Look{"1A"}) && !*bench.call(Look{"1B"});
}

testing::SimulationReport simulate_sales(std::uint64_t seed) {
  testing::Simulation<Booking> sales([](const testing::SimCall& call) -> Booking::Requests {
    const std::string seat = std::to_string(call.number / 8);
    if (call.number % 3 == 0) return Buy{seat, "ann"};
    return Hold{seat, call.number % 2 == 0 ? "ann" : "bob"};
  });
  std::set<std::pair<raftkit::GroupId, std::string>> sold;
  sales.check<Buy>([&](const Buy& buy, const Buy::Answer& ticket, const testing::SimAnswer& seen) {
    const bool is_twice = ticket && !sold.emplace(seen.group, buy.seat).second;
    return is_twice ? testing::SimComplaint("a seat was sold twice") : std::nullopt;
  });
  sales.seed = seed;
  sales.place(3);
  return testing::simulate(sales);
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should fail the test
int main() {
  const bool has_passed = a_hold_ends_unless_the_seat_is_bought();
  std::cout << "unit test: " << (has_passed ? "passed" : "failed") << std::endl;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const auto report = simulate_sales(seed);
    std::cout << "seed " << seed << ": " << report.failure.value_or("passed") << std::endl;
    if (report.failure) return 1;
  }
  return has_passed ? 0 : 1;
}
