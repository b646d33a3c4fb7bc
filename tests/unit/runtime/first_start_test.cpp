// A first start that is cut short, and one at which not all of the others are there.
#include "raftkit/launch.hpp"
#include "raftkit/tcp_transport.hpp"

#include "support/reserved_urls.hpp"
#include "testing/disk/faulty_disk.hpp"
#include "testing/disk/memory_disk.hpp"
#include "unit/runtime/cluster.hpp"

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using raftkit::testing::FaultyDisk;
using raftkit::testing::MemoryDisk;
using raftkit::testing::Survivors;

namespace {

struct Log {
  config::LogStorageKind kind;
  std::string directory;  // empty: with the other data
};
const std::vector<Log> kLogs = {{config::LogStorageKind::wal, ""},
                                {config::LogStorageKind::leveldb, ""},
                                {config::LogStorageKind::wal, "/apart"}};

/// As on disk: all that matters is its directory.
class OnDisk final : public Machine {
 public:
  [[nodiscard]] StateMachineKind kind() const override { return StateMachineKind::on_disk; }
  Result<Index> applied_index() override { return Index{0}; }
};

/// Member `self` of the cluster that has `urls`, with all its data on `disk`.
LaunchOptions member_of(const std::vector<std::string>& urls,
                        std::size_t self,
                        storage::Disk& disk) {
  LaunchOptions options;
  options.disk = &disk;
  options.member.name = "m" + std::to_string(self);
  options.member.data_dir = "/data";
  options.member.listen_peer_urls = config::parse_url_list(urls[self]).value();
  options.member.initial_advertise_peer_urls = options.member.listen_peer_urls;
  options.member.initial_cluster.clear();
  for (std::size_t i = 0; i < urls.size(); ++i)
    options.member.initial_cluster += (i == 0 ? "m" : ",m") + std::to_string(i) + "=" + urls[i];
  options.member.heartbeat_interval = config::Milliseconds(10);
  options.member.election_timeout = config::Milliseconds(100);
  options.tune = [](NodeOptions& node) { node.await_initial_members = false; };
  options.state_machine =
      [&disk](const StateMachineHome& home) -> Result<std::unique_ptr<StateMachine>> {
    // As kvstore: a store is made in several steps, and only at the first start.
    const std::string store = home.directory + "/store";
    if (!home.is_first_start && !disk.exists(store))
      return Error(Errc::corrupt_data, "the store is gone");
    for (const std::string& directory : {home.directory, store})
      if (auto made = disk.create_directories(directory); !made) return made.error();
    return std::make_unique<OnDisk>();
  };
  return options;
}

/// Whether the member at `url` knows by name how many others have been here.
bool knows_names(const std::string& url, std::size_t count) {
  const auto known = fetch_members({&url, 1}, std::chrono::seconds(1));
  if (!known) return false;
  const auto& members = known->membership.members;
  return static_cast<std::size_t>(std::count_if(members.begin(), members.end(), [](const auto& m) {
           return !m.name.empty();
         })) >= count;
}

}  // namespace

TEST_CASE("A first start that is cut short at any step can be repeated", "[runtime][launch]") {
  const Log log = GENERATE(from_range(kLogs));
  const auto survivors = GENERATE(Survivors::none, Survivors::newest, Survivors::all);
  const ReservedUrls reserved(2);  // A lone founder would listen at each first start.
  const auto& urls = reserved.urls();
  std::uint64_t steps = 0;
  for (bool is_cut_short = true; is_cut_short; ++steps) {
    MemoryDisk memory;
    FaultyDisk disk(memory);
    boost::asio::io_context context;
    LaunchOptions options = member_of(urls, 0, disk);
    options.member.log_storage = log.kind;
    options.member.wal_dir = log.directory;
    disk.set({.nth = steps + 1, .lasts = true});
    static_cast<void>(launch(context.get_executor(), options));
    is_cut_short = disk.matched() > steps;
    memory.lose_power(steps, survivors);
    disk.heal();

    for (const char* start : {"the next start", "the one after it"}) {
      const auto instance = launch(context.get_executor(), options);
      CAPTURE(steps, start, instance ? std::string() : instance.error().message());
      REQUIRE(instance);
    }
  }
  CHECK(steps > 10);
}

TEST_CASE("A first start at which one operation fails can be repeated", "[runtime][launch]") {
  using raftkit::testing::DiskOperation;
  const Log log = GENERATE(from_range(kLogs));
  const auto operation =
      GENERATE(DiskOperation::change, DiskOperation::make_directory, DiskOperation::read);
  const ReservedUrls reserved(2);  // A lone founder would listen at each first start.
  const auto& urls = reserved.urls();
  for (std::uint64_t nth = 1;; ++nth) {
    MemoryDisk memory;
    FaultyDisk disk(memory);
    boost::asio::io_context context;
    LaunchOptions options = member_of(urls, 0, disk);
    options.member.log_storage = log.kind;
    options.member.wal_dir = log.directory;
    disk.set({.operation = operation, .nth = nth});
    const bool is_started = launch(context.get_executor(), options).has_value();
    if (disk.matched() < nth) {
      CHECK(is_started);
      break;
    }
    // What was believed to be durable need not be.
    if (nth % 2 == 0) memory.lose_power(nth, Survivors::none);
    const auto instance = launch(context.get_executor(), options);
    CAPTURE(nth, is_started, instance ? std::string() : instance.error().message());
    REQUIRE(instance);
  }
}

namespace {

/// Starts member 0, and ends it when `other` knows it.
void start_until_known(boost::asio::io_context& context,
                       const std::vector<std::string>& urls,
                       std::size_t other) {
  MemoryDisk disk;
  auto instance = launch(context.get_executor(), member_of(urls, 0, disk));
  REQUIRE(instance);
  const auto end = std::chrono::steady_clock::now() + kPatience;
  bool is_known = false;
  while (!is_known && std::chrono::steady_clock::now() < end)
    is_known = knows_names(urls[other], 2);
  CHECK(is_known);
  std::promise<void> stopped;
  (*instance)->node().async_stop([&](error_code) { stopped.set_value(); });
  get(stopped.get_future());
}

}  // namespace

TEST_CASE("A member that lost its data is found out, though not all of the others are there",
          "[runtime][launch]") {
  // The URLs decide who is asked first: with the same ones it is once the absent member.
  const ReservedUrls reserved(3);
  const auto& urls = reserved.urls();
  for (const std::size_t other : {1U, 2U}) {
    CAPTURE(other);
    MemoryDisk others;
    MemoryDisk empty;
    boost::asio::io_context context;
    const auto witness = launch(context.get_executor(), member_of(urls, other, others));
    REQUIRE(witness);
    const auto keep_running = boost::asio::make_work_guard(context);
    std::thread thread([&] { context.run(); });
    start_until_known(context, urls, other);

    const auto wiped = launch(context.get_executor(), member_of(urls, 0, empty));

    context.stop();
    thread.join();
    REQUIRE_FALSE(wiped);
    CHECK(wiped.error() == Errc::store_mismatch);
    CHECK_THAT(wiped.error().message(), Catch::Contains("has already been bootstrapped"));
  }
}

TEST_CASE("A member that is started with another one's name is told that this one runs",
          "[runtime][launch]") {
  const ReservedUrls reserved(2);
  const auto& urls = reserved.urls();
  MemoryDisk disks[2];
  MemoryDisk empty;
  boost::asio::io_context context;
  const auto first = launch(context.get_executor(), member_of(urls, 0, disks[0]));
  const auto second = launch(context.get_executor(), member_of(urls, 1, disks[1]));
  REQUIRE(first);
  REQUIRE(second);
  const auto keep_running = boost::asio::make_work_guard(context);
  std::thread thread([&] { context.run(); });
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (!knows_names(urls[1], 2) && std::chrono::steady_clock::now() < end)
    std::this_thread::yield();

  // It listens at an address of its own, as a copied unit does in which only that was changed.
  LaunchOptions copied = member_of(urls, 0, empty);
  copied.member.listen_peer_urls = config::parse_url_list("http://127.0.0.1:0").value();
  const auto twin = launch(context.get_executor(), copied);

  context.stop();
  thread.join();
  REQUIRE_FALSE(twin);
  CHECK(twin.error() == Errc::store_mismatch);
  CHECK_THAT(twin.error().message(),
             Catch::Contains("--name m0") && Catch::Contains("is already running at " + urls[0]) &&
                 !Catch::Contains("remove the member"));
}
