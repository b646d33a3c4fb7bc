// Sends the same generated operations to etcd and to kvstore, and compares what they answer.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unistd.h>

#include <rapidcheck.h>

#include "differential/auth_comparison.hpp"
#include "differential/known_differences.hpp"
#include "differential/operation.hpp"
#include "differential/server.hpp"

namespace kvstore::differential {

namespace {

using std::chrono::seconds;
using std::chrono::steady_clock;

constexpr const char* kUsage =
    "usage: differential --server PROGRAM [OPTION...]\n"
    "Starts etcd and PROGRAM, sends both the same operations, and compares what they answer.\n"
    "  --etcd PROGRAM    the one to compare with (default: etcd from $PATH)\n"
    "  --seconds N       how long (default 20)\n"
    "  --operations N    how many, however long it takes\n"
    "  --without KIND    leave out leases or watches; may be repeated\n"
    "  --auth PAGE       enable authentication, and generate users, roles and callers too;\n"
    "                    PAGE (docs/kvstore/etcd-differences.md) must state each tolerated "
    "difference\n"
    "  --directory PATH  for data and logs; removed first (default differential.data)\n"
    "  --port N          the first of four on 127.0.0.1 (default 24300)\n"
    "RC_PARAMS=\"seed=N\" in the environment replays a run that printed that seed.\n"
    "Exit status: 0 equal, 1 not, 2 wrong usage, 77 etcd is not installed\n";

/// The first program of that name that the shell would find, or just the name.
std::string program_in_path(const std::string& name) {
  const char* path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): before any thread
  std::istringstream folders(path == nullptr ? "" : path);
  for (std::string program; std::getline(folders, program, ':');) {
    program.append("/").append(name);
    if (access(program.c_str(), X_OK) == 0) return program;
  }
  return name;
}

struct Options {
  std::string server;
  std::string etcd = program_in_path("etcd");
  std::string directory = "differential.data";
  std::uint16_t port = 24300;
  seconds duration{20};
  std::uint64_t operations = 0;  ///< 0: as many as there is time for
  Kinds kinds;
  std::string auth_page;  ///< empty: authentication stays disabled

  [[nodiscard]] raftkit::jepsen::ClusterOptions of_etcd() const {
    return {.server = etcd, .directory = directory + "/etcd", .first_port = port, .members = 1};
  }
  [[nodiscard]] raftkit::jepsen::ClusterOptions of_kvstore() const {
    return {.server = server,
            .directory = directory + "/kvstore",
            .first_port = static_cast<std::uint16_t>(port + 2),
            .members = 1};
  }
  [[nodiscard]] bool is_enough(std::uint64_t compared, steady_clock::time_point begin) const {
    return operations > 0 ? compared >= operations : steady_clock::now() >= begin + duration;
  }
};

std::uint64_t number(const std::string& text) {
  std::size_t end = 0;
  const auto value = std::stoull(text, &end);
  if (end != text.size()) throw std::invalid_argument(text);
  return value;
}

void leave_out(Kinds& kinds, const std::string& kind) {
  if (kind == "leases") {
    kinds.leases = false;
  } else if (kind == "watches") {
    kinds.watches = false;
  } else {
    throw std::invalid_argument(kind);
  }
}

Options parse(int argc, char** argv) {
  Options options;
  const std::map<std::string_view, std::function<void(const std::string&)>> known = {
      {"--server", [&](const auto& value) { options.server = value; }},
      {"--etcd", [&](const auto& value) { options.etcd = value; }},
      {"--seconds", [&](const auto& value) { options.duration = seconds(number(value)); }},
      {"--operations", [&](const auto& value) { options.operations = number(value); }},
      {"--without", [&](const auto& value) { leave_out(options.kinds, value); }},
      {"--auth", [&](const auto& value) { options.auth_page = value; }},
      {"--directory", [&](const auto& value) { options.directory = value; }},
      {"--port",
       [&](const auto& value) { options.port = static_cast<std::uint16_t>(number(value)); }}};
  for (int i = 1; i < argc; i += 2) {
    const auto option = known.find(argv[i]);
    if (option == known.end() || i + 1 == argc) throw std::invalid_argument(argv[i]);
    option->second(argv[i + 1]);
  }
  if (options.server.empty()) throw std::invalid_argument("--server");
  return options;
}

/// Both servers, and what has been compared.
class Comparison {
 public:
  explicit Comparison(const Options& options)
      : options_(options), etcd_(options.of_etcd()), kvstore_(options.of_kvstore()) {}

  /// Not while an example is made smaller.
  [[nodiscard]] bool is_done() const {
    return !has_failed_ && options_.is_enough(compared_, begin_);
  }
  void report() const {
    std::printf("%llu operations compared\n", static_cast<unsigned long long>(compared_));
    for (const auto& [known, count] : left_out_)
      std::printf("left out %d times: %s\n", count, std::string(known->what).c_str());
  }

  /// From an empty store on.
  void run(const Script& script) {
    etcd_.begin(options_.kinds);
    kvstore_.begin(options_.kinds);
    compacted_ = 1;
    for (const Operation& generated : script.operations)
      take(at_revision(generated, etcd_.revision()));
    finish_watches();
    take({everything()});
  }

 private:
  static etcdserverpb::RangeRequest everything() {
    etcdserverpb::RangeRequest request;
    request.set_key(std::string(1, '\0'));
    request.set_range_end(std::string(1, '\0'));
    return request;
  }

  void take(const Operation& operation) {
    if (const auto* known = known_difference(operation, compacted_)) {
      ++left_out_[known];
      return;
    }
    // A watcher that still has to catch up would miss what is compacted.
    if (const auto* compaction = std::get_if<etcdserverpb::CompactionRequest>(&operation.request)) {
      finish_watches();
      if (compaction->revision() <= etcd_.revision())
        compacted_ = std::max(compacted_, compaction->revision());
    }
    ++compared_;
    compare(operation.text(), etcd_.perform(operation), kvstore_.perform(operation));
  }

  void finish_watches() {
    const auto expected = etcd_.finish_watches();
    const auto found = kvstore_.finish_watches();
    // One that only one server refused is a difference that was found before.
    for (std::size_t i = 0; i < std::min(expected.size(), found.size()); ++i)
      compare("what the next watcher was told", expected[i], found[i]);
  }

  void compare(const std::string& what, const std::string& expected, const std::string& found) {
    RC_LOG() << what << "\n";
    if (expected == found) return;
    has_failed_ = true;
    RC_LOG() << "etcd:    " << expected << "\nkvstore: " << found << "\n";
    RC_FAIL("the answers differ");
  }

  Options options_;
  Server etcd_;
  Server kvstore_;
  steady_clock::time_point begin_ = steady_clock::now();
  std::uint64_t compared_ = 0;
  std::int64_t compacted_ = 1;  // up to which both have forgotten the history
  bool has_failed_ = false;
  std::map<const KnownDifference*, int> left_out_;
};

int compare_with_auth(const Options& options) {
  AuthComparison comparison(options.of_etcd(), options.of_kvstore());
  const auto begin = steady_clock::now();
  const bool is_equal = rc::check("kvstore grants and denies as etcd does", [&] {
    if (!comparison.has_failed() && options.is_enough(comparison.compared(), begin)) return;
    comparison.run(*auth_scripts());
  });
  const bool proves_enough = comparison.report();
  return is_equal && proves_enough ? 0 : 1;
}

bool are_differences_documented(const std::string& page) {
  const auto missing = undocumented_differences(page);
  for (const std::string& sentence : missing)
    std::printf("%s does not say: %s\n", page.c_str(), sentence.c_str());
  return missing.empty();
}

int run(const Options& options) {
  const bool has_auth = !options.auth_page.empty();
  if (has_auth && !are_differences_documented(options.auth_page)) return 1;
  if (access(options.etcd.c_str(), X_OK) != 0) {
    std::printf("SKIPPED: there is no program '%s' (Debian package etcd-server)\n",
                options.etcd.c_str());
    return 77;
  }
  std::filesystem::remove_all(options.directory);
  for (const auto& server : {options.of_etcd(), options.of_kvstore()})
    std::filesystem::create_directories(server.directory);
  // More cases than there is time for; those that are left when it is over do nothing.
  std::string parameters = "max_success=20000 ";
  // NOLINTNEXTLINE(concurrency-mt-unsafe): before any thread
  if (const char* given = std::getenv("RC_PARAMS")) parameters += given;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the same
  setenv("RC_PARAMS", parameters.c_str(), 1);
  if (has_auth) return compare_with_auth(options);
  Comparison comparison(options);
  const bool is_equal = rc::check("kvstore answers as etcd does", [&] {
    if (comparison.is_done()) return;
    comparison.run(*scripts(options.kinds));
  });
  comparison.report();
  return is_equal ? 0 : 1;
}

}  // namespace
}  // namespace kvstore::differential

int main(int argc, char** argv) {
  try {
    const auto options = kvstore::differential::parse(argc, argv);
    const int status = kvstore::differential::run(options);
    if (status == 0) std::filesystem::remove_all(options.directory);
    return status;
  } catch (const std::invalid_argument& wrong) {
    std::cerr << "differential: cannot read " << wrong.what() << "\n"
              << kvstore::differential::kUsage;
    return 2;
  } catch (const std::exception& failed) {
    std::cerr << "differential: " << failed.what() << "\n";
    return 1;
  }
}
