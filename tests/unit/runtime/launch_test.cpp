// From options to a running member, over TCP and on a disk.
#include "raftkit/launch.hpp"

#include <filesystem>
#include <stdexcept>

#include <boost/asio/ip/tcp.hpp>

#include "support/temporary_directory.hpp"
#include "unit/runtime/alone.hpp"

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above

TEST_CASE("A member can be launched again at once, in the same process", "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  for (int i = 1; i <= 4; ++i) {
    auto instance = launch(context.get_executor(), alone.options());
    REQUIRE(instance);
    std::promise<error_code> proposed;
    (*instance)->node().async_propose(
        Bytes::copy_of("a"),
        [&](error_code code, const ProposeResult&) { proposed.set_value(code); });
    std::thread thread([&] { context.run(); });
    CHECK_FALSE(get(proposed.get_future()));
    const bool is_stopped_first = i % 2 == 0;
    if (is_stopped_first) {
      std::promise<void> stopped;
      (*instance)->node().async_stop([&](error_code) { stopped.set_value(); });
      get(stopped.get_future());
    } else {
      context.stop();
    }
    thread.join();
    CHECK(dynamic_cast<Machine&>((*instance)->state_machine()).applied() ==
          std::vector<std::string>(static_cast<std::size_t>(i), "a"));
    instance->reset();
    context.restart();
  }
}

TEST_CASE("A limit on commands that no message could carry is refused at launch", "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  LaunchOptions options = alone.options();
  options.max_command_bytes = std::size_t{600} << 20;

  const auto instance = launch(context.get_executor(), std::move(options));

  REQUIRE_FALSE(instance);
  CHECK(instance.error() == Errc::invalid_option);
  CHECK(instance.error().message().find("max_command_bytes") != std::string::npos);
}

TEST_CASE("Tuning does not change who a member is", "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  for (const auto& change : std::vector<std::function<void(NodeOptions&)>>{
           [](NodeOptions& node) { node.cluster = ClusterId{1}; },
           [](NodeOptions& node) { node.self.id = NodeId{1}; },
           [](NodeOptions& node) { node.self.store = StoreId{1}; },
           [](NodeOptions& node) { node.bootstrap = std::make_shared<const Membership>(); },
           [](NodeOptions& node) { node.join = true; }}) {
    LaunchOptions options = alone.options();
    options.tune = change;
    const auto refused = launch(context.get_executor(), options);
    REQUIRE_FALSE(refused);
    CHECK_THAT(refused.error().message(),
               Catch::Contains("must not change this member's identity"));
  }
}

TEST_CASE("A member whose log was emptied is refused, and told what that means", "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  REQUIRE(launch(context.get_executor(), alone.options()));
  const std::string log = alone.options().member.data_dir + "/member/wal";
  std::filesystem::remove_all(log);
  std::filesystem::create_directory(log);

  const auto instance = launch(context.get_executor(), alone.options());

  REQUIRE_FALSE(instance);
  CHECK(instance.error() == Errc::corrupt_data);
  CHECK_THAT(instance.error().message(),
             Catch::Contains(log) && Catch::Contains("add it again as a new member"));
}

TEST_CASE("A member stays with the log that it began with", "[runtime]") {
  using config::LogStorageKind;
  const auto [began, asked] = GENERATE(std::pair(LogStorageKind::wal, LogStorageKind::leveldb),
                                       std::pair(LogStorageKind::leveldb, LogStorageKind::wal));
  const Alone alone;
  boost::asio::io_context context;
  LaunchOptions options = alone.options();
  options.member.log_storage = began;
  REQUIRE(launch(context.get_executor(), options));
  const std::string member = options.member.data_dir + "/member/";
  const auto exists = [&](const char* name) { return std::filesystem::exists(member + name); };
  CHECK(exists("wal") == (began == LogStorageKind::wal));
  CHECK(exists("log") == (began == LogStorageKind::leveldb));

  const auto lines = std::make_shared<Lines>();
  options.member.log_storage = asked;
  options.log_sink = lines;
  REQUIRE(launch(context.get_executor(), options));
  CHECK(exists("wal") != exists("log"));
  CHECK(
      lines->contain("log_storage_kept: this member already has a log of another type, so "
                     "--log-storage is ignored"));

  std::filesystem::create_directory(member + (asked == LogStorageKind::wal ? "wal" : "log"));
  const auto instance = launch(context.get_executor(), options);
  REQUIRE_FALSE(instance);
  CHECK(instance.error() == Errc::corrupt_data);
  CHECK_THAT(instance.error().message(),
             Catch::Contains(member + "wal") && Catch::Contains(member + "log"));
}

TEST_CASE("A member can have a log that the program brings", "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  LaunchOptions options = alone.options();
  std::string place;
  options.log = [&](storage::Disk& disk, const std::string& directory) {
    place = directory;
    return storage::open_leveldb_log_storage(disk, {.directory = directory});
  };
  REQUIRE(launch(context.get_executor(), options));
  CHECK(std::filesystem::exists(place));
  CHECK_FALSE(std::filesystem::exists(options.member.data_dir + "/member/wal"));
  REQUIRE(launch(context.get_executor(), options));

  options.log = nullptr;
  const auto without = launch(context.get_executor(), options);
  REQUIRE_FALSE(without);
  CHECK_THAT(without.error().message(),
             Catch::Contains(place) && Catch::Contains("LaunchOptions::log"));
}

TEST_CASE("A log in a directory of its own is found there again, and taken for no other's",
          "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  const auto launched = [&](const Alone& member, const std::string& wal_dir) {
    LaunchOptions options = member.options();
    options.member.wal_dir = wal_dir;
    const auto instance = launch(context.get_executor(), options);
    return instance ? "" : instance.error().message();
  };
  const std::string wal_dir = alone.options().member.data_dir + ".fast/log";
  REQUIRE(launched(alone, wal_dir).empty());
  CHECK(std::filesystem::exists(wal_dir + "/wal"));
  CHECK_FALSE(std::filesystem::exists(alone.options().member.data_dir + "/member/wal"));

  CHECK(launched(alone, wal_dir).empty());
  CHECK_THAT(launched(alone, ""),
             Catch::Contains("member/wal is missing") &&
                 Catch::Contains("set --wal-dir to that directory"));

  const Alone other;
  REQUIRE(launched(other, "").empty());
  CHECK_THAT(launched(other, wal_dir + "2"), Catch::Contains("start it without --wal-dir"));
  std::filesystem::remove_all(other.options().member.data_dir + "/member/wal");
  CHECK_THAT(launched(other, wal_dir), Catch::Contains("holds the log of another member"));
}

TEST_CASE("Without syncs neither the node nor its state machine makes anything durable",
          "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  storage::DiskCounters counters;
  const auto disk = storage::make_counting_disk(storage::posix_disk(), counters);
  LaunchOptions options = alone.options();
  options.disk = disk.get();
  options.member.unsafe_no_fsync = GENERATE(false, true);
  options.state_machine =
      [](const StateMachineHome& home) -> Result<std::unique_ptr<StateMachine>> {
    const std::array content{std::byte{1}};
    REQUIRE(home.disk->create_directories(home.directory));
    REQUIRE(write_file_atomically(*home.disk, home.directory + "/file", content));
    return std::make_unique<Machine>();
  };

  REQUIRE(launch(context.get_executor(), options));
  CHECK((counters.file_syncs + counters.directory_syncs == 0) == options.member.unsafe_no_fsync);
  CHECK(counters.written_bytes > 0);
}

TEST_CASE("A member that is a cluster by itself leads at once", "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  LaunchOptions options = alone.options();
  options.member.heartbeat_interval = config::Milliseconds(10'000);
  options.member.election_timeout = config::Milliseconds(50'000);
  const auto instance = launch(context.get_executor(), options);
  REQUIRE(instance);
  std::promise<error_code> proposed;
  (*instance)->node().async_propose(Bytes::copy_of("a"),
                                    [&](error_code code, const ProposeResult&) {
                                      proposed.set_value(code);
                                      context.stop();
                                    });
  context.run_for(std::chrono::seconds(9));  // less than one interval
  CHECK_FALSE(get(proposed.get_future()));
}

TEST_CASE("A kind of log that there is none of is refused", "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  LaunchOptions options = alone.options();
  options.member.log_storage = static_cast<config::LogStorageKind>(2);
  options.log_sink = nullptr;

  const auto instance = launch(context.get_executor(), options);

  REQUIRE_FALSE(instance);
  CHECK(instance.error() == Errc::invalid_option);
  CHECK_FALSE(std::filesystem::exists(options.member.data_dir));
}

TEST_CASE("A data directory of a program of another kind is refused", "[runtime]") {
  class OnDisk final : public Machine {
    [[nodiscard]] StateMachineKind kind() const override { return StateMachineKind::on_disk; }
  };
  const Alone alone;
  boost::asio::io_context context;
  REQUIRE(launch(context.get_executor(), alone.options()));
  std::filesystem::create_directory(alone.options().member.data_dir + "/member/state");
  LaunchOptions other = alone.options();
  other.state_machine = [](const StateMachineHome&) -> Result<std::unique_ptr<StateMachine>> {
    return std::make_unique<OnDisk>();
  };

  const auto instance = launch(context.get_executor(), std::move(other));

  REQUIRE_FALSE(instance);
  CHECK(instance.error() == Errc::invalid_option);
  CHECK_THAT(instance.error().message(), Catch::Contains("in memory; this one is on disk"));
}

TEST_CASE("Options that were filled in by hand are checked as those of a command line",
          "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  LaunchOptions options = alone.options();
  options.member.snapshot_count = 0;  // the default
  REQUIRE(launch(context.get_executor(), options));

  options.member.data_dir += "-of-another";
  options.member.election_timeout = config::Milliseconds(40);
  const auto instance = launch(context.get_executor(), options);

  REQUIRE_FALSE(instance);
  CHECK(instance.error() == Errc::invalid_option);
  CHECK_THAT(instance.error().message(), Catch::Contains("election-timeout"));
  CHECK_FALSE(std::filesystem::exists(options.member.data_dir));
}

TEST_CASE("A state machine that cannot be made is an error of launch", "[runtime]") {
  const Alone alone;
  boost::asio::io_context context;
  LaunchOptions options = alone.options();
  Errc expected = Errc::state_machine_failed;
  std::string words;
  SECTION("nobody makes it") {
    options.state_machine = nullptr;
    expected = Errc::invalid_argument;
    words = "LaunchOptions::state_machine";
  }
  SECTION("making it throws") {
    options.state_machine = [](const StateMachineHome&) -> Result<std::unique_ptr<StateMachine>> {
      throw std::runtime_error("no such table");
    };
    words = "no such table";
  }
  SECTION("nothing was made") {
    options.state_machine = [](const StateMachineHome&) -> Result<std::unique_ptr<StateMachine>> {
      return std::unique_ptr<StateMachine>();
    };
    words = "null";
  }

  const auto instance = launch(context.get_executor(), options);

  REQUIRE_FALSE(instance);
  CHECK(instance.error() == expected);
  CHECK_THAT(instance.error().message(), Catch::Contains(words));
  CHECK(launch(context.get_executor(), alone.options()));
}
