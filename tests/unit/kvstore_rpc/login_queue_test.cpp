// The queues that slow down password guessing, and the bounded log of refusals.
#include "rpc/auth/login_queue.hpp"

#include <deque>
#include <string>
#include <vector>

#include <boost/asio/executor_work_guard.hpp>
#include <catch2/catch.hpp>

#include "rpc/auth/password_worker.hpp"
#include "rpc/refusal_log.hpp"
#include "support/log_lines.hpp"

namespace kvstore::test::login_queue_test {

namespace {

using namespace std::chrono_literals;
using Clock = LoginQueue::Clock;

/// A queue whose attempts and pauses last until the test ends them.
struct Attempts {
  void add(const std::string& address = "192.0.2.1", const std::string& user = "ann") {
    queue->add(address,
               user,
               {.run = [this](const LoginQueue::Done& done) { running.push_back(done); },
                .refuse = [this] { ++refused; },
                .is_given_up = [this] { return are_given_up; }});
  }
  void finish(bool has_succeeded) {
    const LoginQueue::Done done = running.at(0);
    running.pop_front();
    done(has_succeeded);
  }
  void end_pause() {
    if (const auto then = std::exchange(after_pause, nullptr)) then();
  }
  void fail(int times, const std::string& user = "ann") {
    for (int i = 0; i < times; ++i) {
      end_pause();
      add("192.0.2.1", user);
      finish(false);
    }
  }

  Clock::time_point now = Clock::time_point() + 1h;
  std::vector<Clock::duration> pauses;
  std::function<void()> after_pause;
  std::deque<LoginQueue::Done> running;
  std::size_t refused = 0;
  bool are_given_up = false;
  std::shared_ptr<LoginQueue> queue = std::make_shared<LoginQueue>(
      LoginQueue::Time{.now = [this] { return now; },
                       .after =
                           [this](Clock::duration pause, std::function<void()> then) {
                             pauses.push_back(pause);
                             after_pause = std::move(then);
                           }});
};

}  // namespace

TEST_CASE("The pause after a failed login doubles up to a limit", "[kvstore][auth]") {
  Attempts attempts;

  attempts.fail(8);

  CHECK(attempts.pauses == std::vector<Clock::duration>{250ms, 500ms, 1s, 2s, 2s, 2s});
}

TEST_CASE("A paused lane delays neither another address nor another user", "[kvstore][auth]") {
  Attempts attempts;
  attempts.fail(3);

  attempts.add();
  CHECK(attempts.running.empty());
  attempts.add("192.0.2.2", "ann");
  attempts.add("192.0.2.1", "bob");
  CHECK(attempts.running.size() == 2);
  attempts.end_pause();
  CHECK(attempts.running.size() == 3);
}

TEST_CASE("Guesses that arrive together run one at a time, and most are refused",
          "[kvstore][auth]") {
  Attempts attempts;
  for (int i = 0; i < 100; ++i)
    attempts.add();
  CHECK(attempts.running.size() == 1);

  for (int i = 0; i < LoginQueue::kFreeFailures; ++i)
    attempts.finish(false);
  attempts.add();

  CHECK(attempts.running.empty());
  CHECK(attempts.refused == 101 - LoginQueue::kFreeFailures - LoginQueue::kMaxWaitingWhenSlowed);
}

TEST_CASE("A burst of correct logins is neither paused nor refused", "[kvstore][auth]") {
  Attempts attempts;
  for (int i = 0; i < 1000; ++i)
    attempts.add();

  for (int i = 0; i < 1000; ++i)
    attempts.finish(true);

  CHECK(attempts.refused == 0);
  CHECK(attempts.pauses.empty());
}

TEST_CASE("Failures are forgotten with time, but not by a success", "[kvstore][auth]") {
  Attempts attempts;
  attempts.fail(3);
  attempts.end_pause();
  attempts.add();
  attempts.finish(true);

  attempts.fail(1);
  CHECK(attempts.pauses.size() == 2);
  attempts.now += LoginQueue::kMemory;
  attempts.fail(2);
  CHECK(attempts.pauses.size() == 2);
}

TEST_CASE("An address cannot escape the pause by trying many user names", "[kvstore][auth]") {
  Attempts attempts;

  for (std::size_t i = 0; i < LoginQueue::kMaxLanesPerAddress + 3; ++i)
    attempts.fail(1, "user" + std::to_string(i));

  CHECK(attempts.pauses.size() == 1);
}

TEST_CASE("Cancelled logins make room in the queue", "[kvstore][auth]") {
  Attempts attempts;
  attempts.fail(3);
  for (std::size_t i = 0; i < LoginQueue::kMaxWaitingWhenSlowed; ++i)
    attempts.add();

  attempts.are_given_up = true;
  attempts.add();
  attempts.are_given_up = false;
  attempts.end_pause();

  CHECK(attempts.refused == LoginQueue::kMaxWaitingWhenSlowed);
  CHECK(attempts.running.size() == 1);
}

TEST_CASE("The addresses of one IPv6 network count as one", "[kvstore][auth]") {
  CHECK(network_of("2001:db8:0:1::1") == network_of("2001:db8:0:1:ffff::2"));
  CHECK(network_of("2001:db8:0:1::1") != network_of("2001:db8:0:2::1"));
  CHECK(network_of("192.0.2.1") == "192.0.2.1");
}

TEST_CASE("Addresses take turns at hashing, and cancelled jobs are skipped", "[kvstore][auth]") {
  boost::asio::io_context io;
  const auto keep_running = boost::asio::make_work_guard(io);
  const auto worker = std::make_shared<PasswordWorker>(io.get_executor());
  std::string order;
  const auto add = [&](const std::string& address, bool is_given_up) {
    worker->add(address,
                {.work = [] {},
                 .done = [&order, address](bool has_run) { order += has_run ? address : "-"; },
                 .is_given_up = [is_given_up] { return is_given_up; }});
  };

  add("a", false);
  add("a", false);
  add("a", true);
  add("a", false);
  add("b", false);
  while (order.size() < 5)
    io.run_one();

  CHECK(order == "aba-a");
}

TEST_CASE("Refusals are all counted, and logged at a bounded rate", "[kvstore][auth]") {
  RefusalLog refusals;
  raftkit::test::Lines log;
  const auto now = Clock::time_point() + 1h;
  const std::string long_name(100'000, 'n');
  const RefusalLog::Refusal refusal = {RefusalLog::Kind::login_failed, long_name, "", "", ""};

  for (int i = 0; i < 1000; ++i)
    refusals.add(log, refusal, now);
  refusals.report_suppressed(log);
  refusals.add(log, refusal, now + 1s);

  CHECK(refusals.refusals(RefusalLog::Kind::login_failed) == 1001);
  const auto lines = log.all();
  REQUIRE(lines.size() == RefusalLog::kLinesPerSecond + 2);
  CHECK(lines.front().fields.front().second.size() == 128);
  CHECK(lines.at(RefusalLog::kLinesPerSecond).fields.front().second == "990");
}

TEST_CASE("A full lane does not reveal which passwords wait in it", "[kvstore][auth]") {
  const auto queue = std::make_shared<LoginQueue>(
      LoginQueue::Time{[] { return LoginQueue::Clock::time_point(); }, [](auto, const auto&) {}});
  std::string refused;
  for (const char guess : std::string("xyzabacdbeab")) {
    queue->add("address",
               "user",
               {.run = [](const LoginQueue::Done& done) { done(false); },
                .refuse = [&refused, guess] { refused += guess; },
                .is_given_up = [] { return false; },
                .guess = {guess}});
  }
  CHECK(refused == "eab");
}

}  // namespace kvstore::test::login_queue_test
