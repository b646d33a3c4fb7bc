// The threads that read for clients, and what waits for those.
#include "rpc/readers.hpp"

#include <fstream>
#include <future>
#include <unistd.h>
#include <vector>

#include <catch2/catch.hpp>

#include "busy_lane.hpp"
#include "rpc/unary_call.hpp"

namespace kvstore::test {

using raftkit::Errc;
using raftkit::error_code;
using Kind = Readers::Kind;

namespace {

constexpr std::size_t kLimit = 1000;

std::shared_ptr<Readers> make_readers() {
  return std::make_shared<Readers>(
      Readers::Limits{.threads = 1, .max_waiting = 3, .whole_bytes = kLimit});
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
  void read(std::size_t bytes) { message_.remove_prefix(bytes); }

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
  for (const Kind kind : {Kind::key, Kind::lookup, Kind::page, Kind::history, Kind::write})
    CHECK_FALSE(Read(*readers, kind, "a").outcome());

  go.set_value();
  readers->join();

  CHECK(order == "abcaba");
}

TEST_CASE("Reads that wait are bounded, and told when there is no more reading", "[kvstore][rpc]") {
  const auto readers = make_readers();
  const BusyLane busy(*readers, Kind::range, 1);
  std::vector<Read> waiting;
  for (const char* client : {"a", "b", "c"})
    waiting.emplace_back(*readers, Kind::range, client);
  CHECK(Read(*readers, Kind::range, "other").outcome() == Errc::overloaded);
  CHECK_FALSE(Read(*readers, Kind::key, "a").outcome());
  waiting.emplace_back(*readers, Kind::range);
  error_code of_accepted_call;
  readers->async_read(
      Kind::range,
      "a",
      [&](error_code code) { of_accepted_call = code; },
      {},
      Readers::Admission::always);

  readers->stop();

  for (Read& read : waiting)
    CHECK(read.outcome() == Errc::stopped);
  CHECK(of_accepted_call == Errc::stopped);
  CHECK(Read(*readers, Kind::key, "other").outcome() == Errc::stopped);
}

TEST_CASE("Only reads that still wait count towards the limit", "[kvstore][rpc]") {
  const auto readers = make_readers();
  for (int i = 0; i < 10; ++i)
    CHECK_FALSE(Read(*readers, Kind::key, "client").outcome());
}

TEST_CASE("Reads that clients have given up leave their queue at the next tick", "[kvstore][rpc]") {
  const auto readers = make_readers();
  std::optional<BusyLane> busy(std::in_place, *readers, Kind::range, 1);
  Read given_up(*readers, Kind::range, "a", [] { return true; });
  Read wanted(*readers, Kind::range, "a", [] { return false; });

  tick_at(*readers, 0);

  CHECK(given_up.outcome() == Errc::timed_out);
  busy.reset();
  CHECK_FALSE(wanted.outcome());
}

TEST_CASE("Large responses leave memory for the pieces of small ones", "[kvstore][rpc]") {
  Readers readers({.piece_bytes = std::size_t{8} << 20});
  constexpr std::size_t piece = std::size_t{64} << 10;
  std::vector<platform::Reservation> held;
  for (int response = 0; response < 1000; ++response) {
    for (std::size_t bytes = 0; held.emplace_back(readers.room_for_piece(piece, bytes));)
      bytes += piece;
  }

  CHECK(readers.used_bytes() > std::size_t{6} << 20);
  CHECK(readers.room_for_piece(4 * Readers::kSmallBytes) != nullptr);
}

TEST_CASE("A whole answer is dropped only if its client reads nothing while others wait",
          "[kvstore][rpc]") {
  const bool does_other_wait = GENERATE(false, true);
  const bool is_read = GENERATE(false, true);
  const auto readers = make_readers();
  etcdserverpb::RangeResponse answer;
  answer.add_kvs()->set_value(std::string(100'000, 'x'));
  boost::asio::io_context io;
  const auto call = std::make_shared<Unread>(io.get_executor(), "slow");
  kvstore::answer(call, answer, *readers);
  io.run();
  CHECK(readers->used_bytes() == answer.ByteSizeLong());

  if (does_other_wait) readers->whole_memory().async_take(1, [](const platform::Reservation&) {});
  for (int second = 0; second < 100; ++second) {
    call->read(is_read ? 1 : 0);
    tick_at(*readers, second);
  }

  CHECK(call->has_answer() == (is_read || !does_other_wait));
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

TEST_CASE("The memory of large answers goes back to the system at the next tick",
          "[kvstore][rpc]") {
  const bool ticks = GENERATE(false, true);
  const auto readers = make_readers();
  auto held = readers->room_for_piece(kLargeAnswerBytes);
  const auto values = fragment_heap();
  const std::size_t before = resident_bytes();

  held.reset();
  if (ticks) readers->tick({});
  readers->join();

  CHECK((resident_bytes() + kLargeAnswerBytes / 2 < before) == ticks);
}
#endif

}  // namespace kvstore::test
