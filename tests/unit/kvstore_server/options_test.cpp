// What kvstore makes of command lines that were written for etcd, of any release.
#include "server/options.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

namespace kvstore::test {

namespace config = raftkit::config;
using Catch::Contains;
using Catch::StartsWith;

namespace {

/// Stays in place: the table refers to the options beside it.
struct Server {
  ServerOptions options;
  std::unique_ptr<config::OptionTable> table = make_option_table(options);

  /// Why it does not start; empty: it does.
  std::string refusal_of(const std::vector<std::string>& arguments) {
    auto outcome = config::parse(*table, arguments, {});
    if (auto* stop = std::get_if<config::Stop>(&outcome)) return stop->reason;
    run = std::get<config::Run>(std::move(outcome));
    return {};
  }
  [[nodiscard]] std::vector<std::string> warnings() const {
    std::vector<std::string> texts;
    for (const config::Notice& notice : run.notices)
      if (notice.event == "option_unused" || notice.event == "option_deprecated")
        texts.push_back(notice.text);
    return texts;
  }

  config::Run run;
};

}  // namespace

TEST_CASE("kvstore's own options are guarded like raftkit's", "[kvstore][options]") {
  const Server server;

  const auto outcome = config::parse(*server.table, {}, {{"ETCD_METRICS", "basic # for now"}});

  CHECK_THAT(std::get<config::Stop>(outcome).reason, Contains("includes a comment"));
  CHECK(std::ranges::all_of(server.table->rows(), &config::OptionRow::is_guarded));
}

TEST_CASE("Help has etcd's groups in etcd's order, and then the options without effect",
          "[kvstore][options]") {
  const Server server;
  REQUIRE(server.table->validity());
  const std::string help = config::help_text(*server.table);
  std::size_t last = 0;
  for (const std::string group : {"Member",
                                  "Clustering",
                                  "Security",
                                  "Profiling and Monitoring",
                                  "Logging",
                                  "Experimental",
                                  "Unsafe",
                                  "Deprecated",
                                  "Ignored",
                                  "Not supported"}) {
    const std::size_t found = help.find("\n" + group + ":\n");
    CAPTURE(group);
    REQUIRE(found != std::string::npos);
    CHECK(found >= last);
    last = found;
  }
}

TEST_CASE("Help tells the ignored options from those that are refused", "[kvstore][options]") {
  const Server server;
  const std::string help = config::help_text(*server.table);

  CHECK(help.find(" --enable-pprof") > help.find("\nIgnored:\n"));
  CHECK(help.find(" --enable-pprof") < help.find("\nNot supported:\n"));
  CHECK_THAT(
      help,
      Catch::EndsWith(
          "\n\n  --discovery --discovery-endpoints --discovery-srv --discovery-token --proxy\n"));
}

TEST_CASE("An option that changes nothing is taken, with a word about what happens instead",
          "[kvstore][options]") {
  Server server;
  REQUIRE(server.refusal_of({"--backend-batch-limit=5", "--enable-v2=false", "--vv=5"}).empty());
  CHECK(server.warnings() ==
        std::vector<std::string>{"--backend-batch-limit=5 has no effect: kvstore writes changes to "
                                 "the store after 1 MiB or 100 ms",
                                 "--vv has no effect: etcd has also ignored it since 2.0"});

  CHECK_THAT(server.refusal_of({"--backend-batch-limit=many"}),
             StartsWith("invalid value \"many\" for flag -backend-batch-limit"));
  CHECK_THAT(server.refusal_of({"--discovery-fallback=never"}), Contains("exit,proxy"));
}

TEST_CASE("What kvstore cannot do is refused, with what to do instead", "[kvstore][options]") {
  Server server;
  CHECK(server.refusal_of({"--discovery=http://d:1/token"}) ==
        "--discovery=http://d:1/token: kvstore does not support discovery; list the members in "
        "--initial-cluster");
  CHECK_THAT(server.refusal_of({"--proxy=on"}),
             StartsWith("--proxy=on: kvstore has no proxy mode"));
  CHECK(server.refusal_of({"--discovery=", "--proxy=off"}).empty());
  CHECK_THAT(server.refusal_of({"--auth-token=basic"}), Contains("\"basic\" is unknown"));
  CHECK_THAT(server.refusal_of({"--auth-token=jwt,pub-key=a"}), Contains("sign-method"));
  CHECK_THAT(server.refusal_of({"--experimental-enable-lease-checkpoint-persist"}),
             Contains("requires --experimental-enable-lease-checkpoint"));
}

TEST_CASE("Of options that change nothing none is suggested", "[kvstore][options]") {
  Server server;
  CHECK_THAT(server.refusal_of({"--vvv"}), !Contains("did you mean --vv"));
  CHECK_THAT(server.refusal_of({"--snapshot-cont=5"}), Contains("did you mean --snapshot-count?"));
}

TEST_CASE("Options of other releases mean those of this one", "[kvstore][options]") {
  Server server;
  REQUIRE(server.refusal_of({"--log-format=json", "--log-output=/log", "--debug"}).empty());
  CHECK(server.options.member.logger == "zap");
  CHECK(server.options.member.log_outputs == std::vector<std::string>{"/log"});
  CHECK(server.options.member.log_level == "debug");
  CHECK(server.warnings().size() == 2);

  REQUIRE(server
              .refusal_of({"--log-format=console",
                           "--log-output=/a",
                           "--log-outputs=/b",
                           "--experimental-corrupt-check-time=5m"})
              .empty());
  CHECK(server.options.member.logger == "console");
  CHECK(server.options.member.log_outputs == std::vector<std::string>{"/b"});
  CHECK(server.options.corrupt_check_time == std::chrono::minutes(5));
  CHECK_THAT(server.refusal_of({"--experimental-corrupt-check-time=-5m"}),
             StartsWith("--experimental-corrupt-check-time=-5m: must be at least 0s"));
  CHECK(server.refusal_of({"--log-format=xml"}) == "--log-format=xml: must be json or console");
}

TEST_CASE("Of the feature gates one opens something", "[kvstore][options]") {
  Server server;
  REQUIRE(
      server.refusal_of({"--feature-gates=InitialCorruptCheck=true,LeaseCheckpoint=true"}).empty());
  CHECK(server.options.initial_corrupt_check);
  CHECK(server.warnings() ==
        std::vector<std::string>{"--feature-gates: LeaseCheckpoint=true has no effect"});
  CHECK_THAT(server.refusal_of({"--feature-gates=Other=true"}), Contains("unknown feature gate"));
  CHECK_THAT(server.refusal_of({"--feature-gates=LeaseCheckpoint"}),
             Contains("write LeaseCheckpoint=true or LeaseCheckpoint=false"));
}

TEST_CASE("Feature gates that are given in several flags add up", "[kvstore][options]") {
  Server server;
  REQUIRE(server
              .refusal_of({"--feature-gates=InitialCorruptCheck=true",
                           "--feature-gates=CompactHashCheck=true"})
              .empty());
  CHECK(server.options.initial_corrupt_check);
  CHECK(server.warnings().size() == 1);
}

TEST_CASE("The reported version is three numbers", "[kvstore][options]") {
  Server server;
  CHECK(server.refusal_of({"--reported-version=3.6.11"}).empty());
  CHECK(server.options.reported_version == "3.6.11");
  CHECK(server.refusal_of({"--reported-version=3.6"}) ==
        "--reported-version=3.6: must be three numbers, such as 3.5.30");
}

TEST_CASE("A client URL that is given twice is listened on once", "[kvstore][options]") {
  Server server;
  REQUIRE(server
              .refusal_of({"--listen-client-urls=http://127.0.0.1:1,http://127.0.0.1:1",
                           "--advertise-client-urls=http://a:1"})
              .empty());
  CHECK(config::to_string(server.options.listen_client_urls) == "http://127.0.0.1:1");
}

TEST_CASE("Numbers that mean no limit are none", "[kvstore][options]") {
  Server server;
  REQUIRE(server.refusal_of({"--max-concurrent-streams=0", "--watch-progress-notify-interval=0"})
              .empty());
  CHECK(server.options.connections.max_calls == 4294967295);
  CHECK(server.options.watch_progress_interval == std::chrono::minutes(10));
}

TEST_CASE("No progress interval can overflow or lie in the past", "[kvstore][options]") {
  const auto interval_of = [](const std::string& text) {
    Server server;
    REQUIRE(server.refusal_of({"--watch-progress-notify-interval=" + text}).empty());
    return server.options.watch_progress_interval;
  };
  CHECK(interval_of("2562047h") == std::chrono::hours(24 * 365 * 100));
  CHECK(interval_of("-1s") == std::chrono::minutes(10));
}

TEST_CASE("One port for peers and for clients is refused, under whatever name",
          "[kvstore][options]") {
  CHECK_THAT(Server().refusal_of({"--listen-peer-urls=http://127.0.0.1:1",
                                  "--listen-client-urls=http://localhost:1",
                                  "--advertise-client-urls=http://localhost:1"}),
             Contains("this address is already used by --listen-peer-urls=http://127.0.0.1:1"));
}

}  // namespace kvstore::test
