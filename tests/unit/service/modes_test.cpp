// Holds the table of modes in docs/reference/stability.md against the code.
#include <cstdio>
#include <fcntl.h>
#include <map>
#include <unistd.h>

#include "raftkit/program.hpp"

#include "support/source_rows.hpp"
#include "support/temporary_directory.hpp"
#include "unit/service/deployment.hpp"

namespace raftkit::test::modes {

using deployed::Mode;

template <class Options>
std::string help_of(Options options) {
  const TemporaryDirectory root;
  const std::string path = root / "help";
  const std::array<const char*, 2> words = {"program", "--help"};
  const int file = ::creat(path.c_str(), 0600);
  const int output = ::dup(STDOUT_FILENO);
  static_cast<void>(std::fflush(stdout));
  ::dup2(file, STDOUT_FILENO);
  static_cast<void>(start_program(options, 2, words.data()));
  static_cast<void>(std::fflush(stdout));
  ::dup2(output, STDOUT_FILENO);
  ::close(output);
  ::close(file);
  return must(storage::read_file(storage::posix_disk(), path, 1 << 20));
}

/// Returns whether the start takes the option. It may still fail for the option's value.
template <class Options>
bool accepts(Options options, const std::string& name) {
  config::MemberOptions& member = options.member;
  const std::map<std::string, std::function<void()>> setters = {
      {"seed", [&] { options.seed = [](auto...) { return Result<Seed>(Errc::not_found); }; }},
      {"--initial-backup", [&] { member.initial_backup = "missing"; }},
      {"--force-new-cluster", [&] { member.force_new_cluster = true; }},
      {"--backup-file", [&] { member.backup_file = member.data_dir + "/saved"; }},
      {"--log-storage", [&] { member.log_storage = config::LogStorageKind::leveldb; }},
      {"initial_witnesses", [&] { member.initial_witnesses = {"nobody"}; }}};
  const bool is_offered = help_of(options).contains("\n  " + name);
  setters.at(name)();
  const bool is_accepted = !message_of(Service::start(options)).contains("cannot be used with");
  CHECK((!name.starts_with("--") || is_offered == is_accepted));
  return is_accepted;
}

bool accepts(Mode mode, const std::string& name) {
  const Services services(3);
  if (mode == Mode::member) return accepts(services.member(0), name);
  HostLaunchOptions options = services.host(0);
  if (mode == Mode::placed) options.placement = {.groups = 1};
  return accepts(options, name);
}

/// Returns whether the call or the option works.
bool works(Service& own, Mode mode, const std::string& name) {
  const TemporaryDirectory root;
  const std::map<std::string, std::function<error_code()>> calls = {
      {"start_replica", [&] { return error_of(own.start_replica(GroupId{8}, {{own.self()}})); }},
      {"drain", [&] { return error_of(own.drain(NodeId{7}, {own.self()})); }},
      {"locate", [&] { return error_of(own.locate()); }},
      {"add_groups", [&] { return error_of(own.add_groups({GroupId{9}})); }},
      {"backup_cluster", [&] { return error_of(own.backup_cluster(root / "saved")); }}};
  if (!calls.contains(name)) return accepts(mode, name);
  const error_code failed = calls.at(name)();
  CHECK((!failed || failed == Errc::not_supported));
  return !failed;
}

TEST_CASE("Each feature works in the modes that the manual names") {
  const Mode mode = GENERATE(Mode::member, Mode::host, Mode::placed);
  deployed::Deployment deployment(mode);
  const auto rows = find_rows("docs/reference/stability.md",
                              R"(\| `([-\w]+)` \| (yes|no) \| (yes|no) \| (yes|no) \|)");
  REQUIRE(rows.size() == 11);

  for (const Row& row : rows) {
    const std::string& name = row.at(0);
    CAPTURE(mode, name);
    CHECK(works(deployment.caller(), mode, name) ==
          (row.at(1 + std::to_underlying(mode)) == "yes"));
  }
}

}  // namespace raftkit::test::modes
