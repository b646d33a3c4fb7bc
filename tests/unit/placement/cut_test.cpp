// The consistent cut of decision 58, and the streams of its states.
#include "unit/placement/cutting.hpp"

namespace raftkit::test::cuts {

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
    host(1).ask(kSecond);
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

TEST_CASE_METHOD(Cutting,
                 "A replica that has moved away gives its state up if its host is needed") {
  const ClusterCutPtr taken = must(cut());
  host(3).start();
  must(host(2).change({.retired = {{host(0).id(), true}}, .paused = false}));
  await([&] { return host(0).replica(kFirst) == nullptr; });

  host(3).kill();
  must(host(2).change({.retired = {{host(0).id(), false}, {host(3).id(), true}}}));

  await([&] { return host(0).replica(kFirst) != nullptr; });
  CHECK(state_of(kFirst, *taken) == "lost");
}

TEST_CASE_METHOD(Cutting, "A cut ends when its reader makes no progress") {
  const ClusterCutPtr taken = must(cut());
  host(2).placement().keep(taken, 60);
  pass(seconds(50));
  host(2).placement().keep(taken, 60);
  pass(seconds(50));
  CHECK(state_of(kFirst, *taken) == "1");

  pass(seconds(15));

  CHECK(state_of(kSecond, *taken) == "lost");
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

TEST_CASE_METHOD(Cutting, "A stream ends with an empty piece, and is then gone") {
  const ClusterCutPtr taken = must(cut());

  CHECK(state_of(kFirst, *taken) == "1");
  CHECK(state_of(kFirst, *taken).empty());
  CHECK(state_of(kFirst, *taken) == "lost");
}

TEST_CASE_METHOD(Cutting, "A host has eight open streams, which end when their readers leave") {
  const ClusterCutPtr reserved = must(cut());
  const ClusterCut anew{{{kFirst, {host(0).id()}}}};
  for (int each = 0; each < 8; ++each)
    CHECK(state_of(kFirst, anew) == "1");

  pass(seconds(55));
  CHECK(state_of(kFirst, anew) == "lost");
  pass(seconds(10));

  CHECK(state_of(kFirst, anew) == "1");
  CHECK(state_of(GroupId{9}, {{{GroupId{9}, {host(0).id()}}}}) == "lost");
}

TEST_CASE_METHOD(Cutting, "A replica that stops gives its state up, so that it can start again") {
  const ClusterCutPtr taken = must(cut());
  host(0).ask(kFirst);

  host(0).replica(kFirst)->ask([](driver::Driver& own) { own.fail({Errc::io_error, "broken"}); });

  await([&] { return host(0).replica(kFirst) == nullptr; });
  await([&] { return host(0).replica(kFirst) != nullptr; });
  CHECK(state_of(kFirst, *taken) == "lost");
}

TEST_CASE_METHOD(Cutting, "A host stops although it holds a cut and keeps a state") {
  const ClusterCutPtr taken = must(cut());
  host(0).ask(kFirst);
  must(tell(Step::hold));
  const auto waiting = write(0);
  const SimTime began = now();

  host(0).stop();

  CHECK(now() - began < milliseconds(700));
  CHECK(waiting->has_value());
}

}  // namespace raftkit::test::cuts
