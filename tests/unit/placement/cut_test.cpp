// The backup of one instant, which decision 58 describes.
#include <mutex>

#include "raftkit/detail/awaited.hpp"

#include "base/records.hpp"
#include "placement/cluster_backup.hpp"
#include "testing/disk/memory_disk.hpp"
#include "unit/placement/counting.hpp"

namespace raftkit::test::cuts {

using Catch::Contains;
using placement::ClusterCut;
using placement::ClusterCutPtr;
using Step = placement::CutRequest::Step;

constexpr GroupId kFirst{0};
constexpr GroupId kSecond{1};

/// Hosts 0 and 1 lead one group each, and the states are the counts of the commands.
class Cutting : public VirtualCluster {
 public:
  Cutting() : VirtualCluster(3, 2) {
    has_sessions = false;
    found();
    must(host(0).change({.paused = true}));
    host(0).take_leadership(kFirst);
    host(1).take_leadership(kSecond);
    pass(seconds(2));
  }

  VirtualHost& host(std::size_t number) { return (*this)[number]; }

  Result<ClusterCutPtr> cut(std::set<GroupId> groups = {kFirst, kSecond}) {
    const auto pending = std::make_shared<std::optional<Result<ClusterCutPtr>>>();
    placement::Placement& layer = host(2).placement();
    layer.cut(std::move(groups),
              {[pending](Result<ClusterCutPtr> given) { pending->emplace(std::move(given)); },
               layer.executor()});
    await_event([&] { return pending->has_value(); });
    return std::move(*pending).value();
  }
  /// Returns the state, or "lost".
  std::string state_of(GroupId group, const ClusterCut& from) {
    std::optional<std::string> state;
    const ClusterCut::Part& part = from.parts.at(group);
    host(2).placement().fetch(part.host, {group, part.stream}, [&](NodeId, const auto& piece) {
      state = piece ? piece->content.view() : "lost";
    });
    await_event([&] { return state.has_value(); });
    return state.value();
  }
  /// Takes one step on host 0, in the name of host 2.
  Result<ClusterCut> tell(Step step, std::uint64_t id = 1) {
    std::optional<Result<ClusterCut>> reply;
    runtime::Engine& engine = host(2).manager().engine();
    engine.in_strand(
        {nullptr, [&] {
           engine.host_requests().ask(
               host(0).id(),
               runtime::Topic::cut,
               base::encode_record(placement::CutRequest{id, step, {kFirst}}),
               1'000,
               [&](const auto& bytes) { reply.emplace(base::decode_record<ClusterCut>(bytes)); });
         }});
    await_event([&] { return reply.has_value(); });
    return reply.value();
  }
  Pending<ProposeResult> write(std::size_t through) {
    return host(through).begin_proposal(kFirst, Bytes::copy_of("a"));
  }

  Result<placement::ListedBy> back_up(BackupOptions options = {}) {
    options.disk = &disk;
    Result<placement::ListedBy> listed = Errc::stopped;
    run_outside([&] { listed = back_up_cluster(host(2).placement(), "/saved", options); });
    return listed;
  }
  /// Returns the groups' states in the backup.
  std::string saved() {
    const auto manifest = must(placement::Manifest::read(disk, "/saved/MANIFEST"));
    std::string states;
    for (const auto& [group, hash] : manifest.hashes) {
      std::array<std::byte, 8> buffer = {};
      const auto source = must(open_backup("/saved" + manifest.file_of(group), {&disk}));
      states += Bytes::copy_of(std::span(buffer).first(must(source->read(buffer)))).view();
      states += " ";
    }
    return states;
  }

  testing::MemoryDisk disk;
};

TEST_CASE_METHOD(Cutting,
                 "A cut keeps its states while the groups go on, for as long as it lasts") {
  ClusterCutPtr taken = must(cut());
  const ClusterCut parts = *taken;
  host(0).ask(kFirst);

  pass(seconds(200));

  CHECK(state_of(kFirst, parts) == "1");
  SECTION("and an idle group gives its state on demand") {
    CHECK(state_of(kSecond, parts) == "1");
  }
  SECTION("but no longer") {
    taken.reset();
    pass(seconds(1));
    CHECK(state_of(kSecond, parts) == "lost");
  }
}

TEST_CASE_METHOD(Cutting,
                 "A cut has the commands in the leader's log, although they wait for a disk") {
  for (std::size_t each = 0; each < 3; ++each)
    host(each).troubles.write_time = milliseconds(300);
  write(0);
  pass(milliseconds(20));
  const ClusterCut held = must(tell(Step::hold));
  write(0);

  CHECK(must(tell(Step::confirm)).parts.contains(kFirst));

  CHECK(state_of(kFirst, held) == "2");
  CHECK(host(0).ask(kFirst) == "4");
}

TEST_CASE_METHOD(Cutting, "A hold keeps all commands of its groups waiting, until its end") {
  const ClusterCut held = must(tell(Step::hold));
  CHECK(held.parts.size() == 1);
  const auto waiting = write(GENERATE(0U, 1U));
  CHECK(host(0).ask(kSecond) == "2");
  pass(milliseconds(430));
  CHECK_FALSE(waiting->has_value());

  must(tell(GENERATE(Step::confirm, Step::drop)));

  pass(milliseconds(30));
  CHECK(waiting->has_value());
}

TEST_CASE_METHOD(Cutting, "A hold ends by itself, and can then not be confirmed") {
  must(tell(Step::hold));
  must(tell(Step::renew));
  const SimTime began = now();

  must(get(write(1)));

  CHECK(now() - began <= kElectionTimeout + milliseconds(30));
  CHECK_FALSE(tell(Step::confirm));
}

TEST_CASE_METHOD(Cutting, "The end of one hold does not end another") {
  must(tell(Step::hold, 1));
  const ClusterCut second = must(tell(Step::hold, 2));
  const auto waiting = write(0);

  must(tell(Step::drop, 1));

  pass(milliseconds(300));
  CHECK_FALSE(waiting->has_value());
  must(tell(Step::confirm, 2));
  must(get(waiting));
  CHECK(state_of(kFirst, second) == "1");
}

TEST_CASE_METHOD(Cutting,
                 "A host keeps eight cuts, and none whose ordering host has fallen silent") {
  for (std::uint64_t id = 1; id <= 8; ++id) {
    must(tell(Step::hold, id));
    must(tell(Step::confirm, id));
  }
  CHECK(error_of(tell(Step::hold, 9)) == Errc::overloaded);

  pass(seconds(13));

  CHECK(tell(Step::hold, 9));
}

TEST_CASE_METHOD(Cutting, "A leader of an earlier term is not confirmed") {
  must(tell(Step::hold));
  const auto forwarded = write(2);
  pass(milliseconds(20));

  host(1).take_leadership(kFirst);

  pass(milliseconds(250));
  CHECK(forwarded->has_value());
  CHECK(must(tell(Step::confirm)).parts.empty());
}

TEST_CASE_METHOD(Cutting, "A group without a leader fails the cut, and does not hold the others") {
  const SimTime began = now();

  CHECK_THAT(message_of(cut({kFirst, GroupId{9}})), Contains("group 9 has no leader"));

  must(get(write(0)));
  CHECK(now() - began < milliseconds(50));
}

TEST_CASE_METHOD(Cutting, "A host that hangs and leads nothing does not delay the cut") {
  host(3).start();
  pass(seconds(5));
  cut_off(host(3));
  const SimTime began = now();

  must(cut());

  CHECK(now() - began < milliseconds(50));
}

TEST_CASE_METHOD(Cutting, "A replica that has moved away keeps its state for the backup") {
  const ClusterCutPtr taken = must(cut());
  host(3).start();

  must(host(2).change({.retired = {{host(0).id(), true}}, .paused = false}));
  await([&] { return host(0).replica(kFirst) == nullptr; });
  pass(seconds(30));

  CHECK(state_of(kFirst, *taken) == "1");
}

TEST_CASE_METHOD(Cutting, "A state that a snapshot has replaced is not taken for the cut's") {
  const ClusterCutPtr taken = must(cut());
  cut_off(host(0));
  pass(seconds(5));
  host(1).ask(kFirst);
  for (const std::size_t each : {1U, 2U})
    host(each).replica(kFirst)->borrow()->shrink_log();
  pass(seconds(5));

  heal();
  await([&] { return host(0).log->has("snapshot_receive"); });
  pass(seconds(3));

  CHECK(state_of(kFirst, *taken) == "lost");
}

TEST_CASE_METHOD(Cutting, "A backup outlasts the loss of a leader") {
  const bool may_be_torn = GENERATE(false, true);
  host(1).ask(kSecond);
  host(0).kill();

  must(back_up({.may_be_torn = may_be_torn}));

  CHECK(saved() == "1 2 ");
  CHECK(must(disk.list("/saved")).size() <= 4);
}

TEST_CASE_METHOD(Cutting, "Only a torn backup has a command that follows the first group's file") {
  const bool may_be_torn = GENERATE(false, true);
  std::once_flag once;
  const auto write_meanwhile = [&](const BackupProgress&) {
    std::call_once(once, [&] {
      const detail::Awaited<ProposeResult> done;
      placement::Placement& layer = host(2).placement();
      layer.propose(kSecond, Bytes::copy_of("a"), {}, {done, layer.executor()});
      static_cast<void>(done.wait({}));
    });
  };

  must(back_up({.progress = write_meanwhile, .may_be_torn = may_be_torn}));

  CHECK(saved() == (may_be_torn ? "1 2 " : "1 1 "));
}

TEST_CASE_METHOD(Cutting, "A backup beside an older leader fails, and names the way out") {
  runtime::Engine& older = host(0).manager().engine();
  older.host_requests().serve(runtime::Topic::cut,
                              [](NodeId, const Bytes&, auto reply) { reply(Errc::not_supported); });

  CHECK_THAT(message_of(back_up()), Contains("--torn") && Contains("before 0.8.0"));

  must(back_up({.may_be_torn = true}));
  CHECK(saved() == "1 1 ");
}

}  // namespace raftkit::test::cuts
