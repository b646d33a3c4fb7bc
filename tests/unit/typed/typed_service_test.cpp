#include <filesystem>
#include <future>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/use_future.hpp>
#include <catch2/catch.hpp>

#include "raftkit/rocksdb.hpp"
#include "raftkit/typed_asio.hpp"

#include "support/temporary_directory.hpp"
#include "support/typed_shop.hpp"
#include "unit/typed/typed_hosts.hpp"

namespace raftkit::test::shop::served {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;
namespace asio = boost::asio;

TEMPLATE_TEST_CASE("A member keeps its state, timers and numbers through a restart and a restore",
                   "",
                   InMemory<1>,
                   OnDatabase<1>) {
  const TypedHosts places(1);
  const TemporaryDirectory backups;
  LaunchOptions options = places.member(0);
  {
    const auto first = must(Service::start<TestType>(options));
    await_level(first, Level{});
    must(first.call(Take<1>{"stays", {"ann"}})).value();
    must(first.call(Take<1>{"ends", {"bob"}, 700ms})).value();
    must(first.snapshot());
    must(first.backup(backups / "backup"));
  }
  if (GENERATE(false, true)) {
    std::filesystem::remove_all(options.member.data_dir);
    options.member.initial_backup = backups / "backup";
  }

  const auto second = must(Service::start<TestType>(options));
  CHECK(must(second.watch(Holders{}, {{"stays", "ann"}, {"ends", "bob"}})) ==
        Holders::Answer{{"stays", "ann"}});
  CHECK(must(second.call(Take<1>{"ends", {"cy"}})) == Hold<1>{"cy", 3, "plain"});
  CHECK(must(second.call(FreeAll{})) == 2);
}

TEST_CASE("A call blocks, or takes a callback or a completion token") {
  const TypedHosts places(1);
  std::optional service(must(Service::start<InMemory<0>>(places.member(0))));
  const Client<InMemory<0>> client = service->in_group({});

  for (const char* seat : {"a", ""}) {
    std::promise<std::pair<bool, std::thread::id>> called;
    client.call(Take<0>{seat}, {}, [&](const Result<Take<0>::Answer>& answer) {
      called.set_value({answer.has_value(), std::this_thread::get_id()});
    });
    const auto [is_answered, thread] = called.get_future().get();
    CHECK(is_answered == (*seat != 0));
    CHECK(thread != std::this_thread::get_id());
  }
  CHECK(must(client.call(Look<0>{"a"}, {}, asio::use_future).get())->number == 1);

#ifdef BOOST_ASIO_HAS_CO_AWAIT  // Boost 1.74 knows no coroutines of clang's
  asio::io_context io;
  bool has_ended = false;
  const auto steps = [&]()
      -> asio::awaitable<void> {  // NOLINT(cppcoreguidelines-avoid-capturing-lambda-coroutines)
    const auto freed = co_await client.call(Free{"a"}, {}, asio::use_awaitable);
    const auto unchanged =
        co_await client.watch(Look<0>{"a"}, std::nullopt, {.timeout = 200ms}, asio::use_awaitable);
    has_ended = freed && *freed && !unchanged && io.get_executor().running_in_this_thread();
  };
  asio::co_spawn(io, steps, asio::detached);
  io.run();
  CHECK(has_ended);
#endif

  const Replica& on_bytes = *service;
  CHECK_THAT(message_of(on_bytes.propose(Bytes::copy_of("x"))), Contains("use call()"));
  CHECK_THAT(message_of(on_bytes.query(Bytes::copy_of("x"))), Contains("use call()"));
  service.reset();
  CHECK(error_of(client.call(Free{"a"})) == Errc::stopped);
}

struct RowsOnBytes final : RocksDbStateMachine {
  using RocksDbStateMachine::RocksDbStateMachine;
  Bytes apply_command(const Command& /*command*/,
                      const Database& /*open*/,
                      Batch& /*batch*/) override {
    return {};
  }
};

TEMPLATE_TEST_CASE("Typed machines and those on bytes refuse each other's directories and backups",
                   "",
                   InMemory<0>,
                   OnDatabase<0>) {
  const TypedHosts places(1);
  const TemporaryDirectory backups;
  LaunchOptions options = places.member(0);
  if (std::is_empty_v<TestType>)
    options.state_machine = [](const auto& home) { return std::make_unique<RowsOnBytes>(home); };
  const auto run = [&](bool is_typed) -> Result<void> {
    if (is_typed) {
      const auto service = Service::start<TestType>(options);
      return service.and_then([](const auto& own) { return own.call(Take<0>{"a"}); })
          .and_then([&](const auto&) { return service->backup(backups / "backup"); })
          .transform([](const auto&) {});
    }
    const auto service = Service::start(options);
    return service.and_then([](const auto& own) { return own.propose(Bytes::copy_of("a")); })
        .and_then([&](const auto&) { return service->backup(backups / "backup"); })
        .transform([](const auto&) {});
  };
  const bool is_typed = GENERATE(false, true);
  must(run(is_typed));
  if (GENERATE(false, true)) {
    std::filesystem::remove_all(options.member.data_dir);
    options.member.initial_backup = backups / "backup";
  }

  CHECK_THAT(message_of(run(!is_typed)),
             Contains(is_typed ? "data are those of a typed"
                               : "data are those of a state machine on bytes"));
  must(run(is_typed));
}

struct Forgetful {
  struct Reset {
    static constexpr int kNumber = 99;
    using Answer = void;
  };
  using Requests = std::variant<Reset>;
  static void apply(const Reset& /*reset*/, Database& /*db*/) {}
};

TEST_CASE("A start refuses a forgotten version, and several groups for the keys of one") {
  const TypedHosts places(1);
  must(must(Service::start<OnDatabase<0>>(places.member(0))).call(Take<0>{"a", {"ann"}})).value();

  CHECK_THAT(message_of(Service::start<Forgetful>(places.member(0))),
             Contains("Forgetful::Reset with the number 99") && Contains("kSince = 1"));
  CHECK_THAT(message_of(Service::start<OnDatabase<0>>(places.placed(0, 4))),
             Contains("all keys in one group"));
  HostLaunchOptions unplaced = places.placed(0, 1);
  unplaced.placement.reset();
  CHECK_THAT(message_of(Service::start<OnDatabase<0>>(unplaced)),
             Contains("needs HostLaunchOptions::placement"));

  CHECK(must(must(Service::start<OnDatabase<1>>(places.member(0))).call(Look<1>{"a"})) ==
        Hold<1>{"ann", 1});
}

void check_is_at_level_0(const Client<OnDatabase<1>>& upgraded) {
  for (const GroupId group : must(upgraded.groups())) {
    CHECK(error_of(upgraded.in_group(group).call(FreeAll{})) == Errc::level_too_low);
    CHECK(error_of(upgraded.in_group(group).call(Level{})) == Errc::level_too_low);
  }
}

TEST_CASE("Five placed hosts serve any key through a rolling upgrade, a dead host and a restore") {
  const TypedHosts places(5);
  const TemporaryDirectory backups;
  std::array<std::optional<TypedService<OnDatabase<0>>>, 5> older;
  std::array<std::optional<TypedService<OnDatabase<1>>>, 5> newer;
  for (std::size_t host = 0; host < 5; ++host)
    older.at(host).emplace(must(Service::start<OnDatabase<0>>(places.placed(host, 3))));
  for (char seat = 'a'; seat < 'k'; ++seat)
    must(older.at(static_cast<std::size_t>(seat % 5))->call(Take<0>{{seat}, {"ann"}})).value();

  for (std::size_t host = 0; host < 5; ++host) {
    older.at(host).reset();
    const auto& upgraded =
        newer.at(host).emplace(must(Service::start<OnDatabase<1>>(places.placed(host, 3))));
    if (host == 4) break;
    CHECK(!must(upgraded.call(Take<1>{std::to_string(host), {"bob"}}))->note);
    CHECK(must(older[4]->call(Look<0>{std::to_string(host)}))->holder == "bob");
    check_is_at_level_0(upgraded);
  }
  await_level(*newer[0], Level{});
  newer[4].reset();
  CHECK(must(newer[1]->call(Take<1>{"z", {"cy", 0, "aisle"}, 300ms}))->note == "aisle");
  CHECK(
      !must(newer[2]->watch(Look<1>{"z"}, must(newer[3]->call(Look<1>{"z"})).value_or(Hold<1>{}))));
  must(newer[0]->backup_cluster(backups.path()));
  for (auto& host : newer)
    host.reset();

  const TypedHosts elsewhere(1);
  HostLaunchOptions restored = elsewhere.placed(0, 3);
  restored.member.initial_backup = backups.path();
  const auto alone = must(Service::start<OnDatabase<1>>(restored));
  std::size_t seats = 0;
  for (const GroupId group : must(alone.groups()))
    seats += must(alone.in_group(group).call(FreeAll{}));
  CHECK(seats == 14);
}

TEST_CASE("A leader's job calls its own group in its term, and any key's group") {
  const TypedHosts places(1);
  std::promise<std::vector<error_code>> errors;
  const auto in_group = [](std::uint64_t group) {
    std::string seat = "a";
    while (detail::KeyGroups{{}, 3}.group_of(seat) != GroupId{group})
      ++seat[0];
    return seat;
  };
  const auto job = [&](const Replica& replica, Term term, const std::stop_token& /*stop*/) {
    if (replica.group() != GroupId{0}) return;
    const Client<InMemory<0>> client(replica);
    std::vector<error_code> seen;
    for (const std::string& seat : {in_group(0), in_group(1)}) {
      seen.push_back(error_of(client.call(Take<0>{seat})));
      seen.push_back(error_of(client.in_term(term).call(Free{seat})));
    }
    seen.push_back(error_of(client.in_term(Term{term.value + 1}).call(Free{in_group(0)})));
    errors.set_value(seen);
  };
  const auto host = must(Service::start<InMemory<0>>(places.placed(0, 3), {.while_leading = job}));

  CHECK(errors.get_future().get() ==
        std::vector<error_code>{{}, {}, {}, Errc::invalid_argument, Errc::not_leader});
}

}  // namespace
}  // namespace raftkit::test::shop::served
