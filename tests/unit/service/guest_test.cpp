// The library leaves the process's working directory and signals to the program.
#include <csignal>
#include <filesystem>
#include <fstream>
#include <set>

#include "support/temporary_directory.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::guest {

namespace fs = std::filesystem;

TEST_CASE("A member keeps its files together when the program changes its working directory") {
  const TemporaryDirectory first;
  const TemporaryDirectory second;
  const fs::path before = fs::current_path();
  Services services(1);
  LaunchOptions options = services.member(0);
  options.member.data_dir = "relative";
  fs::current_path(first.path());
  services.start(0, options);

  fs::current_path(second.path());
  CHECK(ask(services[0], "a") == "1");
  must(services[0].snapshot());
  services.stop(0);

  CHECK(fs::is_empty(second.path()));
  fs::current_path(first.path());
  CHECK(ask(services.start(0, options), "a") == "2");
  services.stop(0);
  fs::current_path(before);
}

#ifdef __linux__
TEST_CASE("No thread of the library takes SIGTERM, but each takes the signal of a crash") {
  Services services(1);
  const std::set<fs::path> earlier(fs::directory_iterator("/proc/self/task"), {});
  LaunchOptions options = services.member(0);
  options.member.listen_status_urls = config::parse_url_list(services.places.url(3)).value();
  ask(services.start(0, options), "a");

  std::size_t count = 0;
  for (const auto& task : fs::directory_iterator("/proc/self/task")) {
    std::ifstream status(task.path() / "status");
    std::uint64_t mask = 0;
    for (std::string word; status >> word && word != "SigBlk:";) {
    }
    if (earlier.contains(task.path()) || !(status >> std::hex >> mask)) continue;
    CHECK((mask >> (SIGTERM - 1U) & 1U) == 1);
    count += 1 - (mask >> (SIGSEGV - 1U) & 1U);
  }
  CHECK(count >= 4);
}
#endif

}  // namespace raftkit::test::guest
