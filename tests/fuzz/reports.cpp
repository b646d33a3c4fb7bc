// A peer's report: what decodes survives another round, and its text is fit for a log line.
#include <algorithm>
#include <string>
#include <vector>

#include "driver/reports/member_report.hpp"
#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "testing/check.hpp"

namespace raftkit::fuzz {

namespace {

using testing::require;

void check(Input input) {
  const auto report = driver::decode_report(Bytes::copy_of(input.rest()));
  if (!report) return require(report.error() == Errc::malformed, "an undocumented error");
  require(report->health.condition <= driver::Condition::failed, "an unknown condition");
  require(
      std::ranges::all_of(report->failure, [](char each) { return each >= ' ' && each <= '~'; }),
      "the text has a control character");
  require(!make_error_code(report->health.refusal()).message().empty(), "an error has no text");
  const Bytes encoded = encode(*report);
  const auto again = driver::decode_report(encoded);
  require(again && encode(*again) == encoded, "the report decodes to another one");
}

}  // namespace

std::vector<std::string> examples() {
  driver::MemberReport report;
  report.stamp = 9;
  const Bytes least = encode(report);
  report.echo = 7;
  report.term = Term{3};
  report.leads = true;
  report.members = {0x1234, Index{2}, Index{8}};
  report.history = {core::extend_lineage({}, {{Term{2}, Index{2}}, 77}), Index{1}, Index{5}};
  report.health = {Index{4}, driver::Condition::failed, Errc::io_error};
  report.failure = "the disk is lost";
  report.snapshot = {true, Errc::out_of_space};
  require(driver::decode_report(encode(report)).has_value(), "an example is refused");
  return {std::string(least.view()), std::string(encode(report).view())};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  raftkit::fuzz::check(raftkit::fuzz::Input(data, size));
  return 0;
}
