// The threads that read for clients, and what waits for those.
#include "rpc/readers.hpp"

#include <fstream>
#include <future>
#include <unistd.h>
#include <vector>

#include <catch2/catch.hpp>

#include "rpc/unary_call.hpp"

namespace kvstore::test {

using raftkit::Errc;
using raftkit::error_code;
using Kind = Readers::Kind;

namespace {

constexpr std::size_t kLimit = 1000;
constexpr std::size_t kPerClient = 100;

std::shared_ptr<Readers> make_readers() {
  return std::make_shared<Readers>(Readers::Limits{
      .threads = 1, .held_bytes = kLimit, .held_bytes_per_client = kPerClient, .max_waiting = 3});
}

/// Says when it ran, and with what.
class Read {
 public:
  Read(Readers& readers,
       Kind kind,
       const std::string& client,
       Readers::IsGivenUp is_given_up = {}) {
    readers.async_read(
        kind,
        client,
        [promise = promise_](error_code code) { promise->set_value(code); },
        std::move(is_given_up));
  }
  /// Of the server itself.
  Read(Readers& readers, Kind kind) {
    readers.async_read_for_server(
        kind, [promise = promise_](error_code code) { promise->set_value(code); });
  }
  [[nodiscard]] error_code outcome() { return future_.get(); }
  /// Or does so soon.
  [[nodiscard]] bool has_run() const {
    return future_.wait_for(std::chrono::milliseconds(20)) == std::future_status::ready;
  }

 private:
  std::shared_ptr<std::promise<error_code>> promise_ = std::make_shared<std::promise<error_code>>();
  std::future<error_code> future_ = promise_->get_future();
};

/// A client that takes nothing.
class Unread final : public Call {
 public:
  using Call::Call;

  [[nodiscard]] std::string_view metadata(std::string_view /*name*/) const override { return {}; }
  void send(const google::protobuf::MessageLite& /*message*/) override {}
  void send(std::string_view message, std::shared_ptr<const void> owner) override {
    message_ = message;
    owner_ = std::move(owner);
  }
  void finish(Status /*status*/) override {}
  void abort() override { owner_.reset(); }
  [[nodiscard]] bool has_answer() const { return owner_ != nullptr; }
  [[nodiscard]] std::size_t waiting_bytes() const override { return message_.size(); }

 private:
  std::string_view message_;
  std::shared_ptr<const void> owner_;
};

void tick_at(Readers& readers, int seconds) {
  readers.tick(std::chrono::steady_clock::time_point(std::chrono::seconds(seconds)));
}

}  // namespace

TEST_CASE("Clients take turns, and a busy kind of read holds up no other", "[kvstore][rpc]") {
  const auto readers = std::make_shared<Readers>(Readers::Limits{.threads = 1});
  std::promise<void> go;
  readers->async_read_for_server(Kind::range, [&](error_code) { go.get_future().wait(); });
  std::string order;
  for (const char* client : {"a", "a", "a", "b", "b", "c"})
    readers->async_read(Kind::range, client, [&, client](error_code) { order += client; });
  for (const Kind kind :
       {Kind::key, Kind::lookup, Kind::page, Kind::history, Kind::write, Kind::result})
    CHECK_FALSE(Read(*readers, kind, "a").outcome());

  go.set_value();
  readers->join();

  CHECK(order == "abcaba");
}

TEST_CASE("Reads for writes alternate with all others", "[kvstore][rpc]") {
  const auto readers = std::make_shared<Readers>(Readers::Limits{.threads = 1});
  std::promise<void> go;
  readers->async_read_for_server(Kind::range, [&](error_code) { go.get_future().wait(); });
  std::string order;
  for (const std::string client : {"a", "b", "c", "d", "X", "Y", "Z"}) {
    const auto purpose = client < "a" ? Readers::Purpose::write : Readers::Purpose::read;
    readers->async_read(
        Kind::range, client, [&, client](error_code) { order += client; }, {}, purpose);
  }

  go.set_value();
  readers->join();

  CHECK(order == "XaYbZcd");
}

TEST_CASE("The oldest response that is being built grows while the others wait", "[kvstore][rpc]") {
  Readers readers({.building_bytes = kLimit});
  std::optional<Readers::Building> oldest(readers);
  Readers::Building younger(readers);
  std::atomic<bool> is_gone = false;
  const auto is_given_up = [&] { return is_gone.load(); };
  CHECK_FALSE(younger.resize(kLimit, is_given_up));
  auto grown =
      std::async(std::launch::async, [&] { return younger.resize(kLimit + 1, is_given_up); });
  CHECK_FALSE(oldest->resize(10 * kLimit, is_given_up));
  CHECK(grown.wait_for(std::chrono::milliseconds(20)) == std::future_status::timeout);

  SECTION("until it is complete") {
    oldest.reset();
    CHECK_FALSE(grown.get());
  }
  SECTION("or their clients leave") {
    is_gone = true;
    readers.tick({});
    CHECK(grown.get() == Errc::timed_out);
  }
  SECTION("or the member stops") {
    readers.stop();
    CHECK(grown.get() == Errc::stopped);
  }
}

TEST_CASE("Unread pages hold up other pages until they are overdue", "[kvstore][rpc]") {
  const auto readers = std::make_shared<Readers>(Readers::Limits{.held_page_bytes = kLimit});
  tick_at(*readers, 0);
  const auto range =
      readers->hold("lister", Readers::kPageBytes + 1, [] { FAIL("it blocks nothing"); });
  CHECK(readers->has_room("other"));
  const auto page = readers->hold("slow", kLimit);
  CHECK_FALSE(readers->has_room("other"));
  Read waiting(*readers, Kind::page, "other");
  CHECK_FALSE(waiting.has_run());

  tick_at(*readers, 5);

  CHECK_FALSE(waiting.outcome());
}

TEST_CASE("Nothing large is read for a client that does not take what it has asked for",
          "[kvstore][rpc]") {
  const auto readers = make_readers();
  auto held = readers->hold("slow", kPerClient);

  const Kind kind = GENERATE(Kind::page, Kind::range);
  Read of_slow(*readers, kind, "slow");
  Read of_other(*readers, kind, "other");
  CHECK_FALSE(of_other.outcome());
  CHECK_FALSE(of_slow.has_run());  // one thread takes them in order

  held.reset();
  CHECK_FALSE(of_slow.outcome());
}

TEST_CASE("However often reads wait for a client, all that was counted is given back",
          "[kvstore][rpc]") {
  const auto readers = make_readers();
  const Kind kind = GENERATE(Kind::page, Kind::range);
  const auto little = readers->hold("slow", 1);

  for (std::size_t round = 0; round < 2 * kLimit / kPerClient; ++round) {
    auto held = readers->hold("slow", kPerClient);
    Read of_slow(*readers, kind, "slow");
    REQUIRE_FALSE(Read(*readers, kind, "other").outcome());  // so the first one was put aside
    held.reset();
    REQUIRE_FALSE(of_slow.outcome());
  }
}

TEST_CASE("Ranges wait for room when answers to all clients take too much; keys do not",
          "[kvstore][rpc]") {
  const auto readers = make_readers();
  std::vector<std::unique_ptr<Readers::Held>> held;
  for (std::size_t i = 0; i < kLimit / kPerClient; ++i)
    held.push_back(readers->hold("slow" + std::to_string(i), kPerClient));

  Read range(*readers, Kind::range, "other");
  Read key(*readers, Kind::key, "other");
  CHECK_FALSE(key.outcome());
  CHECK_FALSE(range.has_run());

  held.pop_back();
  CHECK_FALSE(range.outcome());
}

TEST_CASE("Reads that wait are bounded, and told when there is no more reading", "[kvstore][rpc]") {
  const auto readers = make_readers();
  const auto held = readers->hold("slow", kLimit);
  std::vector<Read> waiting;
  for (const Kind kind : {Kind::page, Kind::range, Kind::range, Kind::range})
    waiting.emplace_back(*readers, kind, "slow");
  CHECK(Read(*readers, Kind::range, "other").outcome() == Errc::overloaded);
  CHECK_FALSE(Read(*readers, Kind::key, "slow").outcome());

  readers->stop();
  for (Read& read : waiting)
    CHECK(read.outcome() == Errc::stopped);
  CHECK(Read(*readers, Kind::key, "other").outcome() == Errc::stopped);
}

TEST_CASE("Only reads that still wait count towards the limit", "[kvstore][rpc]") {
  const auto readers = make_readers();
  for (int i = 0; i < 10; ++i)
    CHECK_FALSE(Read(*readers, Kind::key, "client").outcome());
}

TEST_CASE("An encoded answer counts for its client until it is gone", "[kvstore][rpc]") {
  const auto readers = make_readers();
  etcdserverpb::RangeResponse answer;
  answer.add_kvs()->set_value(std::string(100'000, 'x'));
  boost::asio::io_context io;
  auto call = std::make_shared<Unread>(io.get_executor(), "slow");
  kvstore::answer(call, answer, *readers);
  io.run();
  CHECK(call->waiting_bytes() == answer.ByteSizeLong());

  Read of_slow(*readers, Kind::page, "slow");
  Read of_other(*readers, Kind::page, "other");
  CHECK_FALSE(of_other.outcome());
  CHECK_FALSE(of_slow.has_run());

  call.reset();
  CHECK_FALSE(of_slow.outcome());
}

TEST_CASE("The server's own reads are neither refused nor held up by the limits for clients",
          "[kvstore][rpc]") {
  const auto readers = make_readers();
  const auto held = readers->hold("", kLimit);
  std::vector<Read> waiting;
  for (const char* client : {"a", "b", "c"})
    waiting.emplace_back(*readers, Kind::range, client);
  REQUIRE(Read(*readers, Kind::range, "other").outcome() == Errc::overloaded);

  const Kind kind = GENERATE(Kind::key, Kind::range, Kind::history);
  CHECK_FALSE(Read(*readers, kind).outcome());

  readers->stop();
  CHECK(Read(*readers, kind).outcome() == Errc::stopped);
}

TEST_CASE("Reads that clients have given up leave every queue at the next tick", "[kvstore][rpc]") {
  const auto readers = make_readers();
  auto held = readers->hold("slow", kLimit);
  const auto given_up = [] { return true; };
  Read parked(*readers, Kind::range, "slow", given_up);
  Read waiting_for_memory(*readers, Kind::range, "other", given_up);
  Read wanted(*readers, Kind::range, "other", [] { return false; });

  tick_at(*readers, 0);

  CHECK(parked.outcome() == Errc::timed_out);
  CHECK(waiting_for_memory.outcome() == Errc::timed_out);
  CHECK_FALSE(Read(*readers, Kind::key, "other").outcome());
  held.reset();
  CHECK_FALSE(wanted.outcome());
}

TEST_CASE("Answers past their deadline are dropped, as many as a waiting range needs",
          "[kvstore][rpc]") {
  const auto readers = make_readers();
  std::vector<std::string> dropped;
  std::vector<std::unique_ptr<Readers::Held>> held;
  tick_at(*readers, 0);
  for (const char* client : {"a", "b", "c"})
    held.push_back(
        readers->hold(client, kLimit / 2, [&, client] { dropped.emplace_back(client); }));
  Read large(*readers, Kind::range, "other");

  tick_at(*readers, 4);
  CHECK(dropped.empty());
  tick_at(*readers, 5);
  CHECK(dropped == std::vector<std::string>{"a", "b"});
  CHECK_FALSE(large.outcome());

  held.clear();  // what was dropped is not taken off the budget a second time
  CHECK_FALSE(Read(*readers, Kind::range, "other").outcome());
}

TEST_CASE("A call is ended for its answer only if that is late for its size, and a range waits",
          "[kvstore][rpc]") {
  const auto readers = std::make_shared<Readers>(
      Readers::Limits{.threads = 1, .held_bytes = kLimit, .bytes_per_second = 10'000});
  etcdserverpb::RangeResponse answer;
  answer.add_kvs()->set_value(std::string(100'000, 'x'));
  boost::asio::io_context io;
  const auto call = std::make_shared<Unread>(io.get_executor(), "slow");
  const auto has_answer_at = [&](int seconds) {
    tick_at(*readers, seconds);
    io.restart();
    io.run();
    return call->has_answer();
  };
  kvstore::answer(call, answer, *readers);
  REQUIRE(has_answer_at(0));

  const bool does_range_wait = GENERATE(false, true);
  std::optional<Read> range;
  if (does_range_wait) range.emplace(*readers, Kind::range, "other");
  CHECK(has_answer_at(14));
  CHECK(has_answer_at(does_range_wait ? 15 : 1000) != does_range_wait);
  CHECK_FALSE((range && range->outcome()));
}

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)  // they have their own malloc
namespace {

constexpr std::size_t kLargeAnswerBytes = std::size_t{64} << 20;

std::size_t resident_bytes() {
  std::size_t all_pages = 0;
  std::size_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> all_pages >> resident_pages;
  return resident_pages * static_cast<std::size_t>(::getpagesize());
}

/// Leaves nearly kLargeAnswerBytes of free memory between the blocks of the result. By itself
/// malloc gives back only what lies behind the last block in use.
std::vector<std::string> fragment_heap() {
  const std::size_t count = 4096;
  std::vector<std::string> values(count, std::string(kLargeAnswerBytes / count, 'x'));
  for (std::size_t i = 0; i < count; ++i) {
    if (i % 256 != 0) std::string().swap(values[i]);
  }
  return values;
}

}  // namespace

TEST_CASE("The memory of large answers goes back to the system", "[kvstore][rpc]") {
  const auto readers = make_readers();
  auto held = readers->hold("slow", kLargeAnswerBytes);
  const auto values = fragment_heap();
  const std::size_t before = resident_bytes();

  held.reset();
  readers->join();

  CHECK(resident_bytes() + kLargeAnswerBytes / 2 < before);
}

TEST_CASE("The memory of further large answers stays until the next tick", "[kvstore][rpc]") {
  const bool ticks = GENERATE(false, true);
  const auto readers = make_readers();
  readers->hold("fast", kLargeAnswerBytes).reset();
  REQUIRE_FALSE(Read(*readers, Kind::range).outcome());  // runs after the first trim
  auto held = readers->hold("fast", kLargeAnswerBytes);
  const auto values = fragment_heap();
  const std::size_t before = resident_bytes();

  held.reset();
  if (ticks) readers->tick({});
  readers->join();

  CHECK((resident_bytes() + kLargeAnswerBytes / 2 < before) == ticks);
}
#endif

}  // namespace kvstore::test
