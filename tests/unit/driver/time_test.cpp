// What the driver owes to a group's clock: rules T1 to T3 of docs/protocol.md.
#include "reported_replica.hpp"

namespace raftkit::test::driver_time {

struct SeenClock final : driver::Timekeeper {
  void begin(EntryId last) override { begun_at = last; }
  void stamp(Bytes& /*command*/, Term /*term*/) override { ++stamps; }
  void on_write(const PersistBatch& /*batch*/) override {}
  void take(const driver::ClockReading& /*reading*/) override {}
  [[nodiscard]] bool can_stamp(Index /*applied*/) const override { return true; }
  [[nodiscard]] driver::ClockReading read() const override { return {begun_at, 1'000}; }
  [[nodiscard]] bool has_seen_stamp() const override { return false; }

  EntryId begun_at;
  int stamps = 0;
};

TEST_CASE("During the repair of a log, the time holds for the entries behind the lost ones",
          "[driver][T1]") {
  SeenClock clock;
  LoneReplica member;
  member.options.clock = &clock;
  const Proposal intact = ReportedReplica::command();

  member.store({intact, {EntryType::lost, {}}, intact}).start();

  CHECK(clock.begun_at == at(2, 4));
}

TEST_CASE("A restarted leader stamps nothing before the connected members have reported their time",
          "[driver][T3]") {
  SeenClock clock;
  ReportedReplica leader;
  leader.options.clock = &clock;
  leader.begin();
  leader.win_election();
  leader.tell(2, leader.answer_of(2));
  leader.acknowledge_all();

  leader.node->propose(Bytes::copy_of("a"), [](error_code, const driver::Proposed&) {});
  leader.tick();
  CHECK(clock.stamps == 0);

  SECTION("the last one reports") {
    leader.tell(3, leader.answer_of(3));
  }
  SECTION("it disconnects") {
    leader.disconnect(3);
  }
  leader.tick();
  CHECK(clock.stamps == 1);
}

}  // namespace raftkit::test::driver_time
