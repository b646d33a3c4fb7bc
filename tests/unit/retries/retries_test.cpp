// Holds the tables of docs/reference/errors.md against the headers, and against what real nodes do.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/retry.hpp"

#include "support/source_rows.hpp"
#include "unit/runtime/cluster.hpp"

namespace raftkit::test {

namespace {

using std::chrono::milliseconds;

std::map<error_code, std::string> error_names() {
  std::map<error_code, std::string> names;
  for (const Row& row : find_rows("include/raftkit/error.hpp", R"(^  (\w+) = (\d+),)"))
    names.emplace(static_cast<Errc>(std::stoi(row[1])), row[0]);
  return names;
}

/// Returns the cell after the error, in the first row that begins with `prefix` and covers it.
std::string look_up(const std::string& prefix, const std::string& error) {
  const auto rows = find_rows(
      "docs/reference/errors.md",
      "^" + prefix + R"(\| (?:`)" + error + R"(`|any|any other) \| (yes|no|if idempotent) \|)");
  REQUIRE_FALSE(rows.empty());
  return rows[0][0];
}

/// What the caller's node suffers.
enum class Trouble : std::uint8_t {
  deaf,  // It can still send.
  deaf_and_stopping,
  cut_off,
  stopped,
  full_disk,
  damage,
  no_time,
  cancellation,
  closed_session,
  no_sessions,
};

/// One node of three makes calls of all kinds at once. Another node then shows which were done.
class Trial {
 public:
  Trial(Trouble trouble, bool asks_leader) : trouble_(trouble) {
    if (trouble != Trouble::no_sessions) cluster_.add_sessions();
    for (const std::uint64_t id : {1U, 2U, 3U})
      cluster_.before_log(id,
                          [this, id] { return full_ == id ? Errc::out_of_space : Result<void>(); });
    cluster_.start_all();
    wait_until([this] { return !get(cluster_.change(1, MemberOperation::make_learner, 8)).code; });
    const std::uint64_t leader = cluster_.await_leader();
    caller_ = asks_leader ? leader : cluster_.somebody_else(leader);
    other_ = cluster_.somebody_else(caller_);
    if (trouble != Trouble::no_sessions) open_sessions();
  }

  /// Adds the kind and the error of each call that has failed, and was done all the same.
  void run(std::set<Row>& done_despite) {
    begin_trouble();
    call_all();
    if (trouble_ == Trouble::deaf_and_stopping) get(cluster_.async_stop(caller_));
    for (Call& each : calls_)
      each.code = get(std::move(each.answer));

    full_ = 0;
    cluster_.network.mend_all();
    until_done<ProposeResult>([this](auto done) { other().async_propose(plain("end"), done); });
    auto names = error_names();
    for (const Call& each : calls_) {
      CAPTURE(each.kind, each.code, trouble_);
      if (!each.code || !each.is_done()) continue;
      CHECK(look_up(R"(\| )" + each.kind + " ", names[each.code]) == "yes");
      done_despite.insert({each.kind, names[each.code]});
    }
  }

 private:
  struct Call {
    std::string kind;
    std::function<bool()> is_done;
    std::future<error_code> answer;
    error_code code = {};
  };

  static Bytes plain(const char* command) {
    return encode_plain_command(Bytes::copy_of(command), 0).value();
  }
  Node& caller() { return cluster_.node(caller_); }
  Node& other() { return cluster_.node(other_); }

  void open_sessions() {
    clock_ = cluster_.clock(caller_);
    session_ = until_done<Session>([this](auto done) {
      Session::async_open(caller(), clock_, {.retry_for = milliseconds(300)}, done);
    });
    remote_ = SessionId{forward(OpenSession{}).value};
    forward(SessionCommand{remote_, 1, 1, Bytes::copy_of("repeated")});
  }

  Index forward(const SessionRequest& request) {
    return until_done<ProposeResult>(
               [&](auto done) { Session::async_forward(caller(), clock_, request, done); })
        .index;
  }

  void begin_trouble() {
    switch (trouble_) {
      case Trouble::deaf:
      case Trouble::deaf_and_stopping:
        cluster_.network.cut(NodeId{other_}, NodeId{caller_});
        return cluster_.network.cut(NodeId{cluster_.somebody_else(other_)}, NodeId{caller_});
      case Trouble::cut_off:
        cluster_.network.isolate(NodeId{caller_});
        return wait_until([this] { return !caller().status().leader; });
      case Trouble::stopped:
        get(cluster_.async_stop(caller_));
        return;
      case Trouble::full_disk:
        full_ = caller_;
        return;
      case Trouble::damage:
        return caller().repair_damage("a checksum is wrong");
      case Trouble::no_time:
        limits_.timeout = milliseconds(0);
        return;
      case Trouble::cancellation:
        limits_.stop = cancellation_.get_token();
        cancellation_.request_stop();
        return;
      case Trouble::closed_session:
        forward(CloseSession{remote_});
        forward(CloseSession{session_.id()});
        return;
      case Trouble::no_sessions:
        session_ = Session(caller(), clock_);
        return;
    }
  }

  /// Returns the completion token of a call.
  auto track(const char* kind, std::function<bool()> is_done) {
    const auto answer = std::make_shared<std::promise<error_code>>();
    calls_.push_back({kind, std::move(is_done), answer->get_future()});
    return with_limits(limits_,
                       [answer](error_code code, const auto&...) { answer->set_value(code); });
  }

  std::function<bool()> has_applied(const char* command) {
    return [this, command] {
      return std::ranges::any_of(
          cluster_.machine(other_).applied(),
          [command](const std::string& each) { return each.find(command) != std::string::npos; });
    };
  }

  void call_all() {
    const auto members = [this] { return other().status().membership; };
    const NodeStatus before = caller().status();
    caller().async_request(NodeId{other_}, Bytes::copy_of("?"), track("request to a peer", [this] {
                             return was_asked_.load();
                           }));
    // A leader that hears no acknowledgements can hand over only while it has appended nothing.
    if (before.role == Role::leader && trouble_ == Trouble::deaf)
      caller().async_transfer_leadership(NodeId{other_},
                                         track("transfer of the leadership", [this] {
                                           return other().status().role == Role::leader;
                                         }));
    caller().async_propose(plain("plain"), track("proposal", has_applied("plain")));
    caller().async_propose_in_term(
        before.term, plain("fenced"), track("proposal", has_applied("fenced")));
    session_.async_propose(Bytes::copy_of("local"),
                           track("command in a session", has_applied("local")));
    Session::async_forward(caller(),
                           clock_,
                           SessionCommand{remote_, 1, 1, Bytes::copy_of("repeated")},
                           track("repeated forwarded request", has_applied("repeated")));
    Session::async_forward(caller(),
                           clock_,
                           SessionCommand{remote_, 2, 1, Bytes::copy_of("remote")},
                           track("forwarded request", has_applied("remote")));
    caller().async_remove(NodeId{8}, track("membership change", [members] {
                            return !members()->contains(NodeId{8});
                          }));
    caller().async_promote(NodeId{8}, track("membership change", [members] {
                             return members()->is_voter(NodeId{8});
                           }));
    caller().async_change_membership(
        {.steps = {{MemberOperation::make_learner, {.id = NodeId{9}}}}},
        track("membership change", [members] { return members()->contains(NodeId{9}); }));
  }

  Trouble trouble_;
  std::atomic<std::uint64_t> full_ = 0;  // the node whose disk is full
  std::atomic<bool> was_asked_ = false;
  Cluster cluster_{3, [this](NodeOptions& options) {
                     options.request_timeout = milliseconds(600);
                     options.answer = [this](NodeId, const Bytes& request, const auto& reply) {
                       was_asked_ = true;
                       reply(request);
                     };
                   }};
  std::uint64_t caller_ = 0;
  std::uint64_t other_ = 0;
  std::shared_ptr<ClusterClock> clock_ = make_cluster_clock();
  Session session_;
  SessionId remote_{1};  // the session of a client in another process
  std::stop_source cancellation_;
  CallLimits limits_;
  std::vector<Call> calls_;
};

}  // namespace

TEST_CASE("The manual gives each call a kind", "[retries]") {
  for (const Row& type :
       {Row{"Node", "node"}, Row{"Host", "host"}, Row{"Session", "session_client"}}) {
    const auto calls = find_rows("include/raftkit/" + type[1] + ".hpp", R"(auto (async_\w+)\()");
    REQUIRE_FALSE(calls.empty());
    for (const Row& call : calls) {
      if (call[0] == "async_stop") continue;
      CAPTURE(type, call);
      const auto kinds = find_rows("docs/reference/errors.md",
                                   R"(^\| ([a-z ]+)\| .*`)" + type[0] + "::" + call[0] + "`");
      REQUIRE_FALSE(kinds.empty());
      CHECK_FALSE(look_up(R"(\| )" + kinds[0][0], "stopped").empty());
    }
  }
}

TEST_CASE("The manual says what may_retry() returns for each error", "[retries]") {
  const auto names = error_names();
  REQUIRE(names.contains(Errc::commit_unknown));
  for (const auto& [code, name] : names) {
    const std::string promised = look_up("", name);
    INFO(name);
    CHECK(may_retry(code) == (promised == "yes"));
    CHECK(may_retry(code, Idempotent::yes) == (promised != "no"));
  }
}

TEST_CASE("A call that fails is done only where the manual says that it may be", "[retries]") {
  const std::set<Row> expected{{"proposal", "commit_unknown"},
                               {"command in a session", "commit_unknown"},
                               {"forwarded request", "commit_unknown"},
                               {"forwarded request", "malformed"},
                               {"repeated forwarded request", "session_expired"},
                               {"membership change", "commit_unknown"},
                               {"request to a peer", "timed_out"},
                               {"transfer of the leadership", "transfer_aborted"}};
  std::set<Row> seen;

  // On a busy machine, an election can come between a trouble and the calls.
  for (int round = 0; round < 5 && !std::ranges::includes(seen, expected); ++round) {
    for (int trouble = 0; trouble <= static_cast<int>(Trouble::no_sessions); ++trouble) {
      for (const bool asks_leader : {false, true})
        Trial(static_cast<Trouble>(trouble), asks_leader).run(seen);
    }
  }

  CAPTURE(seen);
  CHECK(std::ranges::includes(seen, expected));
}

}  // namespace raftkit::test
