// What raftkit-ctl and other hosts send, and the manifest of a backup. No text of theirs may reach
// a terminal unescaped.
#include <algorithm>

#include "base/records.hpp"
#include "control/protocol.hpp"
#include "control/show.hpp"
#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "placement/cluster_backup.hpp"
#include "placement/messages.hpp"
#include "testing/check.hpp"

namespace raftkit::fuzz {

namespace {

using testing::require;

template <class... Records>
void check_records(const Bytes& bytes) {
  const auto check_one = []<class Record>(const Result<Record>& record) {
    if (!record) return;
    const Bytes written = base::encode_record(*record);
    require(base::encode_record(base::decode_record<Record>(written).value()) == written,
            "a record changes on its way");
  };
  (check_one(base::decode_record<Records>(bytes)), ...);
}

void check(Input input) {
  std::string text(input.text());
  const Bytes bytes = Bytes::copy_of(text);
  check_records<control::Reply,
                placement::Poll,
                placement::HostReport,
                placement::ListChange,
                placement::HostList>(bytes);
  if (const auto manifest = placement::Manifest::parse(text))
    require(!manifest->hashes.empty(), "an empty manifest is accepted");
  if (const auto frame = control::take_frame(text, control::kMaxRequestBytes); frame && *frame) {
    require(control::frame_of(frame->value()) + text == bytes.view(), "a frame is cut wrongly");
    const auto request = base::decode_record<control::Request>(frame->value());
    if (const auto verb = request ? control::verb_of(*request) : request.error())
      require(verb->name == request->words.at(0), "another verb is found");
  }
  control::ClusterView view{NodeId{1}, bytes.size() % 2 == 0};
  view.take({{NodeId{1}, base::decode_record<control::HostReport>(bytes)},
             {NodeId{2}, Errc::peer_unreachable}});
  const std::string shown =
      status_text(view) + groups_table(view).text() + events_table(view).text() + status_json(view);
  require(
      std::ranges::none_of(shown, [](unsigned char each) { return each < ' ' && each != '\n'; }),
      "a control character is printed");
}

}  // namespace

std::vector<std::string> examples() {
  control::HostReport report;
  report.hosts[NodeId{1}] = {NodeId{1}, "m1", {"http://m1:2380"}};
  report.events = {{1, LogLevel::warn, "event", "text"}};
  report.replicas[{}] = {.id = NodeId{1},
                         .problem = "full",
                         .leader = NodeId{1},
                         .members = {{NodeId{1}, NodeId{1}, true}, {NodeId{2}, NodeId{2}}}};
  const placement::ListChange change{.described = {{report.hosts.at(NodeId{1})}},
                                     .added = {{GroupId{7}, {}}}};
  return {Recipe().text(base::encode_record(report).view()),
          Recipe().text(base::encode_record(change).view()),
          Recipe().text(control::frame_of(
              base::encode_record(control::Request{{"drain", "a", "b"}, GroupId{7}}))),
          Recipe().text(placement::Manifest{{{GroupId{7}, std::string(64, 'a')}}}.text())};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  raftkit::fuzz::check(raftkit::fuzz::Input(data, size));
  return 0;
}
