// The backup of all groups, and its manifest.
#include <mutex>

#include "raftkit/detail/awaited.hpp"

#include "unit/placement/cutting.hpp"

namespace raftkit::test::cuts {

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
      layer.calls().propose(kSecond, Bytes::copy_of("a"), {}, {done, layer.executor()});
      static_cast<void>(done.wait({}));
    });
  };

  must(back_up({.progress = write_meanwhile, .may_be_torn = may_be_torn}));

  CHECK(saved() == (may_be_torn ? "1 2 " : "1 1 "));
}

TEST_CASE_METHOD(Cutting, "A backup that a leader refuses fails, and names the way out") {
  runtime::Engine& leader = host(0).manager().engine();
  leader.host_requests().serve(
      runtime::Topic::cut, [](NodeId, const Bytes&, auto reply) { reply(Errc::not_supported); });

  CHECK_THAT(message_of(back_up()), Contains("--torn"));

  must(back_up({.may_be_torn = true}));
  CHECK(saved() == "1 1 ");
}

TEST_CASE_METHOD(Cutting, "A backup replaces the earlier one only when it is complete") {
  must(back_up());
  host(0).ask(kFirst);
  host(0).ask(kSecond);

  for (std::uint64_t changes = 0; saved() == "1 1 "; ++changes) {
    disk.fail_after(changes);
    const bool has_succeeded = back_up().has_value();
    disk.lose_power(1, testing::Survivors::all);
    REQUIRE((saved() == "2 2 " || (!has_succeeded && saved() == "1 1 ")));
  }

  must(disk.open_writable("/saved/group-notes.backup", storage::Disk::Open::truncate));
  must(back_up());
  const auto names = must(disk.list("/saved"));
  CHECK(std::ranges::count_if(names, [](const auto& each) { return each.ends_with(".backup"); }) ==
        3);
}

TEST_CASE_METHOD(Cutting, "A full disk and another backup end the backup") {
  SECTION("a full disk") {
    disk.set_capacity(10);
    const auto listed = back_up();
    CHECK(error_of(listed) == Errc::out_of_space);
    CHECK_THAT(message_of(listed), Contains("group 0") && !Contains("--torn"));
  }
  SECTION("another backup") {
    must(disk.create_directories("/saved"));
    const auto lock = must(disk.lock("/saved/lock"));
    CHECK(error_of(back_up()) == Errc::already_locked);
  }
  CHECK_FALSE(disk.exists("/saved/MANIFEST"));
}

TEST_CASE_METHOD(Cutting, "The manifest names the cluster, the removed groups and sound files") {
  must(host(2).change({.added = {{GroupId{5}, {}}}}));
  must(host(2).change({.removed = {GroupId{5}}}));
  std::uint64_t bytes = 0;

  must(back_up({.progress = [&](const BackupProgress& all) { bytes = all.done_bytes; }}));

  const auto manifest = must(placement::Manifest::read(disk, "/saved/MANIFEST"));
  CHECK(bytes == 2);
  CHECK(manifest.removed == std::set{GroupId{5}});
  CHECK(manifest.taken.value().cluster == host_options.cluster);
  CHECK(manifest.range.value().count == 2);
  const std::string file = "/saved" + manifest.file_of(kFirst);
  CHECK(must(verify_backup(file, {&disk})).meta.membership->level == 1);
  CHECK(manifest.verify(disk, "/saved", kFirst));
  disk.set_content(file, "other");
  CHECK(error_of(manifest.verify(disk, "/saved", kFirst)) == Errc::corrupt_data);
  CHECK(error_of(manifest.verify(disk, "/none", kFirst)) == Errc::not_found);
  CHECK(error_of(placement::Manifest::read(disk, "/none")) == Errc::not_found);
  CHECK_THAT(message_of(placement::Manifest::read(disk, file)), Contains(file));
}

TEST_CASE("A manifest of each version survives an editor, but no change of its words") {
  using placement::Manifest;
  Manifest manifest{{{kFirst, std::string(64, 'a')}}};
  const int version = GENERATE(1, 2, 3);
  if (version >= 2) manifest.removed = {kSecond};
  if (version == 3) manifest.range = {GroupId{0}, 2};
  if (version == 3) manifest.taken = {17, ClusterId{0xab}};
  const std::string text = manifest.text();

  CHECK(text.starts_with("raftkit cluster backup " + std::to_string(version)));
  CHECK(must(Manifest::parse("\xEF\xBB\xBF " + text + "\r\n")).text() == text);
  for (std::size_t at = 0; at + 1 < text.size(); ++at)
    CHECK_FALSE(Manifest::parse(std::string(text).replace(at, 1, "Z")));
  CHECK(error_of(Manifest::parse("raftkit cluster backup 4\n")) == Errc::not_supported);
  CHECK_FALSE(Manifest::parse(Manifest().text()));
  CHECK(error_of(Manifest::parse("short")) == Errc::corrupt_data);
  CHECK_FALSE(Manifest::parse(Manifest{{{kFirst, "../" + std::string(61, 'a')}}}.text()));
}

TEST_CASE_METHOD(Cutting, "A backup needs the list's quorum, unless it may be stale") {
  for (const std::size_t each : {0U, 1U})
    must(host(each).erase_replica(kHostListGroup));

  CHECK_THAT(message_of(back_up()), Contains("add --stale"));

  CHECK(must(back_up({.may_be_stale = true})) == placement::ListedBy::this_host);
  CHECK(host(2).log->has("backup_list_unconfirmed"));
}

TEST_CASE_METHOD(Cutting, "A backup begins again if it loses the replica of a state") {
  std::once_flag once;
  auto second = host(1).replica(kSecond);
  int pieces = 0;
  const auto lose_second = [&](const BackupProgress&) {
    ++pieces;
    std::call_once(once, [&] {
      const detail::Awaited<void> stopped;
      second->ask([stopped](driver::Driver& own) {
        own.fail({Errc::io_error, "broken"});
        stopped(Result<void>());
      });
      static_cast<void>(stopped.wait({}));
      second.reset();
    });
  };

  must(back_up({.progress = lose_second}));

  CHECK(saved() == "1 1 ");
  CHECK(pieces > 2);
}

}  // namespace raftkit::test::cuts
