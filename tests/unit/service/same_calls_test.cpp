// Every kind of Service, and the tool, gives the same outcome for the same call.
#include "unit/service/deployment.hpp"
#include "unit/service/tool.hpp"

namespace raftkit::test::deployed {

using Catch::Contains;
using namespace std::chrono_literals;

struct Row {
  std::string name;
  std::function<Result<Bytes>(const Replica&)> call;
  error_code error;
  std::string text;  ///< a part of the answer, or of the error's message
};

Result<Bytes> result_of(const Result<ProposeResult>& done) {
  return done.transform([](const ProposeResult& own) { return own.result; });
}

auto proposing(const Bytes& command, const CallLimits& limits = {}) {
  return [=](const Replica& replica) { return result_of(replica.propose(command, limits)); };
}

auto asking(const Bytes& question) {
  return [=](const Replica& replica) { return replica.query(question); };
}

auto watching(std::string_view question, std::string_view known) {
  return [=](const Replica& replica) {
    return replica.watch(Bytes::copy_of(question), Bytes::copy_of(known), {.timeout = 1s});
  };
}

auto forwarding(const Bytes& command) {
  return [=](const Replica& replica) {
    return result_of(replica.forward(SessionCommand{SessionId{7}, 1, 1, command}));
  };
}

Result<Bytes> forward_twice(const Replica& replica) {
  return replica.forward(OpenSession()).and_then([&](const ProposeResult& opened) {
    const SessionCommand command{SessionId{opened.index.value}, 1, 1, Bytes::copy_of("a")};
    must(replica.forward(command));
    return result_of(replica.forward(command));
  });
}

std::vector<Row> calls(bool has_sessions) {
  const auto bytes = [](std::string_view text) { return Bytes::copy_of(text); };
  const Bytes large = Probed::filler(2 * kMebibyte);
  std::stop_source stopped;
  stopped.request_stop();
  std::vector<Row> rows = {
      {"a command", proposing(bytes("a")), {}, "1"},
      {"an empty command", proposing({}), Errc::invalid_argument, ""},
      {"a large command", proposing(large), Errc::command_too_large, "has 2097152 bytes"},
      {"a newer command", proposing(bytes("new")), Errc::level_too_low, ""},
      {"a cancelled command",
       proposing(bytes("a"), {.stop = stopped.get_token()}),
       boost::asio::error::operation_aborted,
       ""},
      {"a query", asking({}), {}, "1"},
      {"an error of the program", asking(bytes("own")), Errc::query_refused, "not yours"},
      {"an error of raftkit", asking(bytes("errc")), Errc::not_found, "no such key"},
      {"an exception", asking(bytes("throw")), Errc::state_machine_failed, "broken"},
      {"a large question", asking(Probed::filler(65 * kMebibyte)), Errc::command_too_large, ""},
      {"a change", watching("", "0"), {}, "1"},
      {"no change", watching("", "1"), Errc::timed_out, ""},
      {"a refused watch", watching("own", ""), Errc::query_refused, "not yours"},
  };
  if (!has_sessions) {
    rows.push_back({"a session", forward_twice, Errc::invalid_argument, ""});
    return rows;
  }
  rows.push_back({"a repeated request", forward_twice, {}, "2"});
  rows.push_back({"an unknown session", forwarding(bytes("a")), Errc::session_expired, ""});
  rows.push_back({"a large request", forwarding(large), Errc::command_too_large, "2097152"});
  return rows;
}

TEST_CASE("A call has the same outcome on a member and on each kind of host") {
  const Mode mode = GENERATE(Mode::member, Mode::host, Mode::placed, Mode::placed_elsewhere);
  const bool has_sessions = GENERATE(true, false);
  Deployment deployment(mode, has_sessions);

  for (const Row& row : calls(has_sessions)) {
    CAPTURE(mode, has_sessions, row.name);
    const Result<Bytes> given = row.call(deployment.caller());
    CHECK(error_of(given) == row.error);
    CHECK_THAT(given ? std::string(given->view()) : given.error().message(), Contains(row.text));
  }

  CHECK(deployment.caller().stored_groups().empty() == (mode == Mode::placed_elsewhere));
  CHECK_THAT(deployment.metrics.text(),
             Contains(R"(test_raft_call_seconds_count{kind="query",outcome="failed"})") &&
                 Contains(R"(test_raft_call_seconds_count{kind="propose",outcome="unknown"} 0)") &&
                 !Contains(R"(test_raft_call_seconds_count{kind="propose",outcome="done"} 0)"));
}

TEST_CASE("A host that places by hand sends the caller of another group to another host") {
  Deployment deployment(Mode::host);

  for (const Row& row : calls(true)) {
    CAPTURE(row.name);
    const Result<Bytes> given = row.call(deployment.caller().replica(GroupId{1}));
    CHECK(error_of(given) == Errc::stopped);
    CHECK_THAT(message_of(given), Contains("no replica of group 1"));
  }
}

TEST_CASE("An order has the same outcome through the tool and through the Service") {
  struct Order {
    control::Request request;
    std::function<Result<void>(Service&)> call;
    Errc error;
  };
  const Mode mode = GENERATE(Mode::placed, Mode::placed_elsewhere);
  Deployment deployment(mode);
  const Member self = deployment.caller().self();
  const Member other{NodeId{0xabc}, "", {"http://127.0.0.1:1"}};
  const std::vector<Order> orders = {
      {{{"retire", "abc=http://127.0.0.1:1"}},
       [&](Service& own) { return own.retire(other.id); },
       Errc::peer_not_found},
      {{{"remove-group"}, kHostListGroup},
       [](Service& own) { return own.remove_groups({kHostListGroup}); },
       Errc::invalid_argument},
      {{{"drain", self.name, "abc=http://127.0.0.1:1"}},
       [&](Service& own) { return own.drain(self.id, {other}); },
       Errc::not_supported},
  };

  for (Order order : orders) {
    CAPTURE(mode, order.request.words);
    const Result<void> done = order.call(deployment.caller());
    order.request.is_confirmed = true;
    CHECK(error_of(done) == order.error);
    CHECK_THAT(send_order(deployment.services, deployment.caller_number(), order.request),
               Contains(message_of(done)));
  }
}

TEST_CASE("A query whose caller has left does not begin") {
  const Mode mode = GENERATE(Mode::member, Mode::host, Mode::placed, Mode::placed_elsewhere);
  const bool is_cancelled = GENERATE(false, true);
  CAPTURE(mode, is_cancelled);
  std::atomic<int> ended = 0;
  Deployment deployment(mode);
  const Service& caller = deployment.caller();
  caller.query(Bytes::copy_of("wait"), {}, [&](const auto&) { ++ended; });
  deployment.probes.barrier.await_arrival();

  std::stop_source stop;
  const CallLimits limits =
      is_cancelled ? CallLimits{.stop = stop.get_token()} : CallLimits{.timeout = 50ms};
  for (int each = 0; each < 10; ++each)
    caller.query(Bytes::copy_of("1"), limits, [&](const auto&) { ++ended; });
  std::this_thread::sleep_for(50ms);
  stop.request_stop();
  wait_until([&] { return ended == 10; });
  std::this_thread::sleep_for(500ms);  // The other host learns of it within a few ticks.
  deployment.probes.barrier.open();

  must(caller.query(Bytes::copy_of("1")));
  CHECK(deployment.probes.queries == 1);
  wait_until([&] { return ended == 11; });
}

TEST_CASE("A limit that no replica accepts fails the start of a host") {
  const Services services(1);
  HostLaunchOptions options = services.host(0);
  options.max_command_bytes = 513 * kMebibyte;

  CHECK_THAT(message_of(Service::start(options)), Contains("max_command_bytes"));
}

}  // namespace raftkit::test::deployed
