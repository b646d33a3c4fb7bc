// The salvage of a damaged write-ahead log: rule L1 of docs/protocol.md.
#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "storage/wal/group.hpp"
#include "storage/wal/salvage.hpp"
#include "support/crafted_segment.hpp"
#include "testing/conformance/shared_log_model.hpp"
#include "wal_log_fixture.hpp"

namespace raftkit::test::wal_salvage_test {

namespace wal = storage::wal;
using wal::FrameKind;

constexpr const char* kDirectory = "/member/log";
constexpr const char* kUnproven = "no later record proves its votes and the IDs of its entries";
constexpr const char* kNoEnd = "its last records are damaged or missing";
constexpr GroupId kOther{7};

/// A log that a test writes frame by frame. It begins with a vote for node 1 in term 1, and with
/// the entries 1 and 2.
class Script : public WalLog {
 public:
  Script() {
    options().drop_damaged_segments = true;
    segment_.checkpoint();
    add(Batch().vote(1, 1).append_range(1, 1, 2));
  }

  Script& frame(FrameKind kind, const std::string& payload = {}) {
    std::exchange(is_next_lost_, false) ? segment_.rest("damage") : segment_.frame(kind, payload);
    segment_.put(memory(), kDirectory, 8192);
    return *this;
  }
  /// The next frame is damaged.
  Script& lost() {
    is_next_lost_ = true;
    return *this;
  }
  Script& add(const PersistBatch& batch) {
    static_cast<void>(storage::apply(groups_[batch.group].log, batch));
    return record(wal::encode_batch, batch);
  }
  Script& append(std::uint64_t term, std::uint64_t index) {
    return add(Batch().truncate(index).append(term, index));
  }
  Script& vote() { return add(Batch().vote(3, 2)); }
  Script& compact(std::uint64_t index) {
    static_cast<void>(storage::compact(groups_[{}].log, snapshot(1, index), Index{1}));
    return record(wal::encode_compaction, LogCompaction{{}, snapshot(1, index), Index{1}});
  }
  Script& begin(std::uint64_t member) {
    groups_[kOther].member = NodeId{member};
    return record(wal::encode_begun, ReplicaId{kOther, NodeId{member}});
  }
  Script& erase(std::uint64_t member) {
    groups_.erase(kOther);
    return record(wal::encode_erased, *erased_.insert({kOther, NodeId{member}}).first);
  }
  /// Later summaries leave out the other group.
  Script& forget() {
    groups_.erase(kOther);
    return *this;
  }
  Script& summary(FrameKind kind = FrameKind::mark) {
    return frame(kind, wal::checkpoint_of(groups_, erased_, kind).bytes().substr(wal::kFrameBytes));
  }
  Script& roll() { return roll(segment_.id().sequence + 1); }
  Script& roll(std::uint64_t sequence) {
    frame(FrameKind::seal);
    segment_ = CraftedSegment(sequence);
    return summary(FrameKind::checkpoint);
  }
  /// Entry 3 is lost, and nothing else.
  Script& with_loss() { return lost().append(1, 3).summary(); }

  Script& prepare(std::uint64_t sequence) {
    CraftedSegment(sequence).put(memory(), kDirectory, 8192);
    return *this;
  }
  Script& remove(std::uint64_t sequence) {
    REQUIRE(memory().remove_file(path(sequence)));
    return *this;
  }
  Script& overwrite(std::uint64_t sequence, const std::string& front) {
    std::string content = memory().content(path(sequence));
    memory().set_content(path(sequence), content.replace(0, front.size(), front));
    return *this;
  }
  Script& relabel(std::uint64_t sequence, const wal::SegmentId& id) {
    return overwrite(sequence, wal::encode_header({id, memory().content(path(sequence)).size()}));
  }
  void cut(std::uint64_t size) {
    memory().set_content(path(1), memory().content(path(1)).substr(0, size));
  }
  void make_unreadable(std::uint64_t sequence, std::uint64_t offset) {
    testing::DiskImage image = settled();
    image.files.at(path(sequence)).unreadable.insert(offset / wal::kSectorBytes);
    memory().restore(image);
  }
  Script& pad() { return frame(FrameKind::mark, std::string(9000, 'p')); }
  [[nodiscard]] std::uint64_t end() const { return segment_.size(); }

  testing::DiskImage settled() {
    lose_power(1, Survivors::all);
    return memory().image();
  }
  std::map<std::string, std::string> files() {
    std::map<std::string, std::string> found;
    for (const std::string& each : memory().files()) {
      if (!each.ends_with("LOCK")) found[each] = memory().content(each);
    }
    return found;
  }
  static std::string path(std::uint64_t sequence) {
    return std::string(kDirectory) + "/" + wal::segment_name(sequence);
  }

  /// Returns the reason for a refusal, or "TERM/VOTE @BASE" and the terms of the entries for each
  /// group. A lost entry has a question mark.
  std::string outcome() {
    const auto before = files();
    if (const auto opened = try_open(); !opened) {
      CHECK((files() == before));
      const std::string text = opened.error().message();
      return text.substr(text.find("repaired: ") + 10);
    }
    std::string text;
    const auto content = testing::content_of(**this).value();
    for (const auto& [id, group] : content) {
      for (const NodeId member : group.erased)
        text += ", erased " + to_string(member);
      if (!group.member) continue;
      if (id == kOther) text += ", member " + to_string(*group.member) + " ";
      text += to_string(group.hard_state.term) + "/" +
              to_string(group.hard_state.voted_for.value_or(NodeId{})) + " @" +
              to_string(group.base.index);
      for (const Entry& each : group.entries)
        text += " " + to_string(each.id.term) + (each.type == EntryType::lost ? "?" : "");
    }
    return text;
  }

 private:
  template <class Record>
  Script& record(void (*encode)(const Record&, std::string&), const Record& content) {
    std::string payload;
    encode(content, payload);
    return frame(FrameKind::batches, payload);
  }

  CraftedSegment segment_;
  wal::Groups groups_;
  storage::Tombstones erased_;
  bool is_next_lost_ = false;
};

TEST_CASE("A reader that does not ask for lost entries cannot pass one", "[wal]") {
  Script log;
  REQUIRE(log.with_loss().append(1, 4).outcome() == "1/1 @0 1 1 1? 1");

  CHECK((*log).read({{}, Index{1}, Index{4}, 1024}).value().size() == 2);
  CHECK((*log).read({{}, Index{3}, Index{4}, 1024}).error() == Errc::corrupt_data);
}

TEST_CASE("A damaged log opens if later records prove its vote and its entries' IDs", "[wal]") {
  CHECK(Script().with_loss().outcome() == "1/1 @0 1 1 1?");
  CHECK(Script().with_loss().vote().append(3, 4).compact(1).outcome() == "3/2 @1 1 1? 3");
  CHECK(Script().lost().vote().summary().outcome() == "3/2 @0 1 1");
  CHECK(Script().lost().append(2, 2).append(3, 3).roll().outcome() == "1/1 @0 1 2? 3");
  CHECK(Script().lost().append(1, 3).compact(3).summary().outcome() == "1/1 @3");
  CHECK(Script().lost().append(1, 3).append(1, 4).vote().outcome() == "3/2 @0 1 1 1? 1");
  CHECK(Script().lost().append(1, 3).vote().append(1, 4).outcome() == "3/2 @0 1 1 1? 1");
  CHECK(Script().lost().vote().vote().append(1, 3).append(3, 4).outcome() == "3/2 @0 1 1 1 3");
  CHECK(Script().lost().append(2, 3).add(Batch().install(3, 9)).vote().outcome() == "3/2 @9");
  CHECK(Script().lost().add(Batch().truncate(2)).add(Batch().append(1, 2)).vote().outcome() ==
        "3/2 @0 1 1");
  CHECK(Script().append(2, 3).lost().vote().append(1, 3).vote().outcome() == "3/2 @0 1 1 1");
  CHECK(Script().add(Batch().install(1, 5)).lost().append(1, 6).append(1, 7).vote().outcome() ==
        "3/2 @5 1? 1");
}

TEST_CASE("A damaged log stays as it is if a vote or the ID of an entry may be lost", "[wal]") {
  CHECK(Script().lost().vote().append(1, 3).outcome() == kUnproven);
  CHECK(Script().lost().append(1, 3).vote().outcome() == kUnproven);
  CHECK(Script().lost().append(2, 3).append(2, 4).vote().outcome() == kUnproven);
  CHECK(Script().lost().pad().append(1, 0).vote().outcome() == kUnproven);
  CHECK(Script().with_loss().lost().vote().pad().outcome() == kUnproven);
  CHECK(Script().roll().vote().prepare(3).remove(2).outcome() == kUnproven);
}

TEST_CASE("In a shared log, only a summary or a checkpoint is a proof", "[wal]") {
  const auto outcome = [](Script& log) { return log.lost().pad().vote().append(1, 3).outcome(); };
  CHECK(outcome(Script().begin(1).erase(1)) == kUnproven);
  CHECK(outcome(Script().add(Batch(kOther).vote(1, 1))) == kUnproven);
  CHECK(outcome(Script().prepare(2).relabel(2, {{1, 2}, 2, wal::kReplicaVersion})) == kUnproven);
  CHECK(outcome(Script().roll().relabel(1, {{1, 2}, 1, wal::kReplicaVersion})) == kUnproven);
  CHECK(Script().lost().pad().add(Batch(kOther).vote(1, 1).install(1, 1)).outcome() == kUnproven);
}

TEST_CASE("A salvage gives no replica the entries of an erased one", "[wal]") {
  const PersistBatch first = Batch(kOther).vote(1, 1).append(1, 1);
  CHECK(Script().begin(1).add(first).lost().erase(1).summary().outcome() == "1/1 @0 1 1, erased 1");
  CHECK(Script().add(first).forget().with_loss().outcome() == "1/1 @0 1 1 1?");
  CHECK(Script().begin(1).add(first).with_loss().erase(1).outcome() == "1/1 @0 1 1 1?, erased 1");
  CHECK(Script().begin(1).add(first).erase(1).begin(2).lost().add(first).summary().outcome() ==
        "1/1 @0 1 1, erased 1, member 2 1/1 @0 1?");
  CHECK(Script().begin(1).erase(1).begin(2).add(first).with_loss().outcome() ==
        "1/1 @0 1 1 1?, erased 1, member 2 1/1 @0 1");
  CHECK(Script().with_loss().begin(2).erase(1).outcome() ==
        "1/1 @0 1 1 1?, erased 1, member 2 0/0 @0");
}

TEST_CASE("A moved entry is lost only if both of its copies are damaged", "[wal]") {
  const PersistBatch move = Batch().truncate(1).append_range(1, 1, 3);
  CHECK(Script().with_loss().add(move).outcome() == "1/1 @0 1 1 1");
  CHECK(Script().with_loss().lost().add(move).summary().outcome() == "1/1 @0 1 1 1?");
}

TEST_CASE("A salvage does without a segment, a seal or a header", "[wal]") {
  CHECK(Script().roll().append(1, 3).remove(1).outcome() == "1/1 @0 1? 1? 1");
  CHECK(Script().roll().append(1, 3).roll().remove(2).outcome() == "1/1 @0 1 1 1?");
  CHECK(Script().roll().vote().roll().remove(2).outcome() == "3/2 @0 1 1");
  CHECK(Script().lost().roll().vote().prepare(3).outcome() == "3/2 @0 1 1");
  CHECK(Script().with_loss().frame(FrameKind::seal).prepare(2).outcome() == "1/1 @0 1 1 1?");
  CHECK(Script().prepare(2).overwrite(1, "damage").outcome() == "1/1 @0 1 1");
  CHECK(Script().relabel(1, {{1, 2}, 5}).outcome() == "1/1 @0 1 1");
  CHECK(Script().roll(wal::kLastSequence - 2).outcome() == "1/1 @0 1 1");
}

TEST_CASE("A salvage sets aside a segment that is shorter than a header", "[wal]") {
  Script log;
  log.with_loss().prepare(2);
  log.memory().set_content(Script::path(2), wal::encode_header({{{1, 2}, 2}, 100}).substr(0, 100));
  CHECK(log.outcome() == "1/1 @0 1 1 1?");
}

TEST_CASE("A salvage needs the end of the log", "[wal]") {
  CHECK(Script().roll().vote().remove(2).outcome() == kNoEnd);
  CHECK(Script().lost().roll().vote().prepare(3).remove(2).outcome() == kNoEnd);
  CHECK(Script().roll().vote().overwrite(2, std::string(4096, '\0')).outcome() == kNoEnd);

  const std::uint64_t kept = GENERATE(0U, 2U, 40U, 1000U);  // from the start of the last frame
  Script log;
  const std::uint64_t size = log.end() + kept;
  log.vote().cut(size);
  CHECK(log.outcome() == (kept == 1000 ? "3/2 @0 1 1" : kNoEnd));
}

TEST_CASE("A salvage reads around an unreadable sector, unless the log may end there", "[wal]") {
  const auto [offset, outcome] = GENERATE(table<std::uint64_t, std::string>(
      {{0, "3/2 @0 1 1 1"}, {5000, "3/2 @0 1 1 1"}, {9000, "3/2 @0 1 1 1?"}, {19'000, kNoEnd}}));
  Script log;
  log.pad().append(1, 3).pad().summary().vote().prepare(2).make_unreadable(1, offset);
  CHECK(log.outcome() == outcome);
}

TEST_CASE("A salvage refuses what damage does not explain", "[wal]") {
  const auto refuses = [](Script& log, const char* reason) {
    CHECK_THAT(log.outcome(), Catch::Contains(reason));
  };
  refuses(Script().with_loss().prepare(2).relabel(2, {{3, 4}, 2}), "another log");
  refuses(Script().with_loss().prepare(wal::kLastSequence + 1), "out of range");
  refuses(Script().with_loss().prepare(0), "out of range");
  refuses(Script().roll(wal::kLastSequence - 1), "no segment number is left");
  refuses(Script().with_loss().begin(1).erase(1).begin(1), "lists as erased");
  refuses(Script().with_loss().prepare(2).relabel(2, {{1, 2}, 2, 99}), "99");
  refuses(Script().overwrite(1, "damage"), "no segment has an intact header");
  refuses(Script().with_loss().frame(FrameKind{9}), "unknown type");
  refuses(Script().with_loss().frame(FrameKind::checkpoint, "nonsense"), "record");
  refuses(Script().with_loss().append(1, 9), "does not follow");
  refuses(Script().with_loss().compact(9), "cannot compact");
  refuses(Script().summary(FrameKind::checkpoint), "do not fit together");
  refuses(Script().lost().pad().append(1, 1U << 25U).vote(), "entries are lost");
}

TEST_CASE("A salvaged log can be salvaged again, and keeps the last damaged file", "[wal]") {
  Script log;
  const auto before = log.with_loss().files();
  REQUIRE(wal::salvage(log.memory(), kDirectory));
  log.lose_power(1, Survivors::none);
  CHECK(log.files().at(Script::path(1) + ".damaged") == before.at(Script::path(1)));

  const std::string content = log.files().at(Script::path(3));
  log.overwrite(3, content.substr(0, content.find("1/2")) + "x");

  CHECK(log.outcome() == "1/1 @0 1? 1? 1?");
  CHECK_FALSE(log.memory().exists(Script::path(1) + ".damaged"));
}

TEST_CASE("A salvage keeps the damaged file if a copy already has its new name", "[wal]") {
  Script log;
  const std::string damaged = log.with_loss().files().at(Script::path(1));
  const std::string copy = Script::path(1) + ".damaged";
  REQUIRE(log.memory().open_writable(copy, storage::Disk::Open::truncate));

  CHECK(log.outcome() == "1/1 @0 1 1 1?");
  CHECK((log.files()[copy] == damaged));
}

TEST_CASE("A salvage survives a full disk, an error and a power cut at every step", "[wal]") {
  const auto fault = GENERATE(values<testing::DiskFault>(
      {{.code = Errc::out_of_space}, {.lasts = true}, {.operation = DiskOperation::read}}));
  const auto survivors = GENERATE(Survivors::none, Survivors::any, Survivors::all);
  Script log;
  log.with_loss().append(1, 4).roll().vote().lost().append(3, 5).begin(1).summary();
  const testing::DiskImage image = log.prepare(3).overwrite(2, "damage").settled();

  bool has_struck = true;
  for (auto next = fault; has_struck; ++next.nth) {
    CAPTURE(next.nth);
    log.close();
    log.memory().restore(image);
    log.faulty().set(next);
    const auto salvaged = wal::salvage(log.faulty(), kDirectory);
    CHECK(salvaged.has_value() == (log.faulty().matched() < next.nth));
    CHECK((salvaged || salvaged.error() != Errc::corrupt_data));
    CHECK((fault.lasts || !log.memory().exists(Script::path(5) + ".unfinished")));
    if (salvaged) static_cast<void>(log.try_open());
    has_struck = log.faulty().matched() >= next.nth;

    log.lose_power(next.nth, survivors);

    CHECK(log.outcome() == "3/2 @0 1 1 1? 1 3?, member 1 0/0 @0");
  }
}

TEST_CASE("A full disk does not pass for a log that cannot be salvaged", "[wal]") {
  Script log;
  log.roll().remove(1).faulty().set(
      {.operation = DiskOperation::write, .code = Errc::out_of_space});
  CHECK(log.try_open().error() == Errc::out_of_space);
}

/// Returns `content` as a salvage may leave it, if `found` shows which entries are lost.
testing::LogContent with_losses_of(const testing::LogContent& found, testing::LogContent content) {
  for (auto& [id, group] : content) {
    const testing::GroupContent& left = found.at(id);
    if (left.base == group.snapshot) group.base = left.base;
    std::erase_if(group.entries,
                  [&](const Entry& each) { return each.id.index <= left.base.index; });
    for (Entry& each : group.entries) {
      const Entry lost{each.id, EntryType::lost, {}};
      if (std::ranges::count(left.entries, lost) > 0) each = lost;
    }
  }
  return content;
}

TEST_CASE("Damage before the last summary of a shared log costs only entries", "[wal]") {
  const std::uint64_t seed = GENERATE(range(0U, 40U));
  WalLog log;
  log.options().drop_damaged_segments = true;
  REQUIRE(log.try_open());
  testing::SharedCalls calls(seed, 4, 1000);
  for (int call = 0; call < 150; ++call)
    REQUIRE(calls.next().run(*log));
  log.close();
  std::mt19937_64 random(seed);
  for (const std::string& path : log.memory().files()) {
    std::string content = log.memory().content(path);
    const std::size_t summary = content.find(wal::kSummaryMagic);
    if (summary == std::string::npos) continue;
    content[random() % (summary - wal::kFrameBytes)] ^= 1;
    log.memory().set_content(path, content);
  }

  CAPTURE(seed);
  REQUIRE(log.try_open());
  const auto found = testing::content_of(*log).value();
  CHECK((found == with_losses_of(found, calls.content())));
}

}  // namespace raftkit::test::wal_salvage_test
