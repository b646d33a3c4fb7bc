#include "driver/reports/member_report.hpp"

#include <algorithm>

#include "base/protobuf_wire.hpp"

namespace raftkit::driver {

namespace {

constexpr std::uint32_t kHistorySince = 23;
constexpr std::uint32_t kHistorySettled = 24;
constexpr std::uint32_t kHistoryLineage = 25;
constexpr std::uint32_t kFailure = 26;
constexpr std::size_t kMostFailureBytes = 500;

/// Calls `visit` with the number and the member of each numeric field.
template <class Report, class Visit>
void for_each_number(Report& report, const Visit& visit) {
  visit(1, report.stamp);
  visit(2, report.echo);
  visit(3, report.wants_echo);
  visit(4, report.term.value);
  visit(5, report.leads);
  visit(6, report.max_payload_bytes);
  visit(7, report.lease_nanoseconds);
  visit(8, report.heartbeat_milliseconds);
  visit(9, report.founding_digest);
  visit(10, report.members.digest);
  visit(11, report.members.from.value);
  visit(12, report.members.to.value);
  visit(13, report.health.applied.value);
  visit(14, report.health.condition);
  visit(15, report.health.error);
  visit(16, report.health.awaits_snapshot);
  visit(17, report.is_blocked);
  visit(18, report.round_trip_microseconds);
  visit(19, report.snapshot.is_on_its_way);
  visit(20, report.snapshot.error);
  visit(21, report.lacks_entries);
  visit(22, report.is_replaceable);
  visit(27, report.has_leader);
  visit(28, report.has_verdict);
  visit(29, report.receiver_applied.value);
  visit(30, report.last.term.value);
  visit(31, report.last.index.value);
  visit(32, report.clock.last.term.value);
  visit(33, report.clock.last.index.value);
  visit(34, report.clock.time);
  visit(35, report.contests);
  visit(36, report.results.since.value);
  visit(37, report.results.last.value);
  visit(38, report.results.checksums[0]);
  visit(39, report.results.checksums[1]);
  visit(40, report.results.checksums[2]);
}

}  // namespace

Bytes encode(const MemberReport& report) {
  base::ProtoWriter out;
  for_each_number(report, [&out](std::uint32_t field, auto value) {
    out.varint(field, static_cast<std::uint64_t>(value));
  });
  if (report.history) {
    out.always_varint(kHistorySince, report.history->since.value);
    out.varint(kHistorySettled, report.history->settled.value);
    out.text(kHistoryLineage, report.history->lineage.view());
  }
  out.text(kFailure, std::string_view(report.failure).substr(0, kMostFailureBytes));
  return Bytes::copy_of(out.bytes());
}

Result<MemberReport> decode_report(const Bytes& bytes) {
  MemberReport report;
  base::ProtoReader in(bytes.view());
  while (const auto field = in.next()) {
    for_each_number(report, [&]<class Value>(std::uint32_t number, Value& value) {
      if (number == *field) value = static_cast<Value>(in.number());
    });
    if (field == kHistorySince) report.history = core::History{{}, Index{in.number()}, {}};
    if (field == kHistorySettled && report.history) report.history->settled = Index{in.number()};
    if (field == kHistoryLineage && report.history)
      report.history->lineage = Bytes::copy_of(in.text());
    if (field == kFailure) report.failure = in.text().substr(0, kMostFailureBytes);
  }
  if (in.failed() || report.stamp == 0) return Error(Errc::malformed, "malformed report");
  // A condition of a later release is some reason not to count on the member.
  if (report.health.condition > Condition::failed) report.health.condition = Condition::busy;
  std::ranges::replace_if(report.failure, [](char each) { return each < ' ' || each > '~'; }, '?');
  return report;
}

}  // namespace raftkit::driver
