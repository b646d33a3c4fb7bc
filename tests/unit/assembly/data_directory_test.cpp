// What a data directory may hold already when a member starts.
#include <algorithm>
#include <filesystem>
#include <fstream>

#include <catch2/catch.hpp>

#include "assembly/identity.hpp"
#include "support/log_lines.hpp"
#include "support/temporary_directory.hpp"

using namespace raftkit;  // NOLINT(google-build-using-namespace): domain words of the test
using assembly::check_directory;
using assembly::check_owner;
using assembly::Identity;
using test::Lines;
using test::TemporaryDirectory;

namespace {

/// Makes the file and the directories that it is in.
void make_file(const std::filesystem::path& path) {
  std::filesystem::create_directories(path.parent_path());
  std::ofstream(path) << "x";
}

std::string refusal_of(const std::string& directory) {
  Lines log;
  const auto checked = check_directory(storage::posix_disk(), directory, log);
  return checked ? "accepted" : checked.error().message();
}

constexpr const char* kNotEmpty =
    "data_dir_not_empty: --data-dir contains other files but no member data; if it is the wrong "
    "directory, stop this member";

bool is_warned_of(const std::string& directory) {
  Lines log;
  REQUIRE(check_directory(storage::posix_disk(), directory, log));
  return log.contain(kNotEmpty);
}

}  // namespace

TEST_CASE("The data of etcd are recognised, and nothing is added to them", "[assembly]") {
  const std::string file =
      GENERATE("member/snap/db", "member/wal/0000000000000000-0000000000000000.wal", "snap/db");
  const TemporaryDirectory directory;
  make_file(directory / file);

  CHECK_THAT(refusal_of(directory.path()),
             Catch::StartsWith("--data-dir " + directory.path() + " holds the data of etcd"));
  using Entries = std::filesystem::recursive_directory_iterator;
  CHECK(std::count_if(Entries(directory.path()), Entries(), [](const auto& entry) {
          return entry.is_regular_file();
        }) == 1);
}

TEST_CASE("The refusal of the data of etcd says what to do", "[assembly]") {
  const TemporaryDirectory directory;
  make_file(directory / "member/snap/db");

  CHECK(refusal_of(directory.path()).ends_with("left as they are: choose another --data-dir"));
}

TEST_CASE("A member that began among the data of etcd goes on", "[assembly]") {
  const TemporaryDirectory directory;
  make_file(directory / "member/snap/db");
  make_file(directory / "member/identity");

  CHECK(refusal_of(directory.path()) == "accepted");
}

TEST_CASE("The inside of a data directory is no data directory", "[assembly]") {
  const TemporaryDirectory directory;
  make_file(directory / "member/identity");
  std::filesystem::create_directory(directory / "member/snapshots");

  CHECK_THAT(refusal_of(directory / "member"), Catch::Contains("use its parent directory"));
}

TEST_CASE("Other things in the directory of a new member are mentioned", "[assembly]") {
  const TemporaryDirectory directory;
  CHECK_FALSE(is_warned_of(directory / "missing"));
  std::filesystem::create_directories(directory / "lost+found");
  std::filesystem::create_directories(directory / "member/wal");
  make_file(directory / "member/lock");
  CHECK_FALSE(is_warned_of(directory.path()));

  make_file(directory / GENERATE("member/base", "etcd0/member/identity"));
  CHECK(is_warned_of(directory.path()));

  make_file(directory / "member/identity");
  CHECK_FALSE(is_warned_of(directory.path()));
}

TEST_CASE("The data directory of another member of the cluster is refused", "[assembly]") {
  const auto cluster = config::make_initial_cluster("a=http://h:1,b=http://h:2", {"token"}).value();
  Identity identity{cluster.id, cluster.find("a")->id, StoreId{1}, {}};

  config::MemberOptions options;
  options.data_dir = "/data";

  options.name = GENERATE("a", "renamed");
  CHECK(check_owner(identity, cluster, options));
  options.name = "b";
  CHECK(check_owner(identity, cluster, options).error().message() ==
        "--data-dir /data belongs to member a, not to --name b: give each member its own "
        "directory");

  identity.cluster = ClusterId{1};
  CHECK(check_owner(identity, cluster, options));
}
