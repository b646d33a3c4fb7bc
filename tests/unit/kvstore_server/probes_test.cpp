// What monitoring and orchestrators learn of a member.
#include "metrics/probes.hpp"

#include <optional>

#include <catch2/catch.hpp>

#include "quiet_member.hpp"

namespace kvstore::test {

namespace {

struct ProbedMember : QuietMember {
  boost::asio::io_context io;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keep_running{
      io.get_executor()};
  Probes probes{io, context};
  std::map<std::string, HttpPage> pages;

  ProbedMember() {
    probes.add_to(pages);
    probes.set_serving(true);
  }
  void raise_corrupt(std::uint64_t id) {
    Command command;
    command.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    command.mutable_alarm()->set_alarm(etcdserverpb::CORRUPT);
    command.mutable_alarm()->set_memberid(id);
    machine.apply({command});
  }
  ProbedMember(const ProbedMember&) = delete;
  ProbedMember& operator=(const ProbedMember&) = delete;
  ProbedMember(ProbedMember&&) = delete;
  ProbedMember& operator=(ProbedMember&&) = delete;
  ~ProbedMember() { readers->join(); }  // they post to io

  /// The status and the text of a page.
  std::string ask(const std::string& path, const std::string& query = "") {
    std::optional<HttpAnswer> answer;
    pages.at(path)(query, [&](const HttpAnswer& given) {
      boost::asio::post(io, [&answer, given] { answer = given; });
    });
    while (!answer)
      io.run_one();
    return std::to_string(static_cast<unsigned>(answer->status)) + " " + answer->body;
  }
};

const std::string kGood = R"(200 {"health":"true"})";

}  // namespace

TEST_CASE("/health is true where a linearizable read is answered", "[kvstore][probes]") {
  ProbedMember member;
  CHECK(member.ask("/health") == kGood);
  member.replica.reads_fail_with = raftkit::Errc::timed_out;
  CHECK(member.ask("/health") ==
        R"(503 {"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"})");
  CHECK(member.ask("/health", "serializable=true") == kGood);
  CHECK(member.probes.health_counts().successes == 2);
  CHECK(member.probes.health_counts().failures == 1);
}

TEST_CASE("/health does not wait for long", "[kvstore][probes]") {
  ProbedMember member;
  member.replica.is_silent = true;
  CHECK(member.ask("/health") ==
        R"(503 {"health":"false","reason":"RANGE ERROR:the check timed out"})");
}

TEST_CASE("Without a leader a member is healthy only for itself", "[kvstore][probes]") {
  ProbedMember member;
  member.replica.status_now.leader.reset();
  CHECK(member.ask("/health") == R"(503 {"health":"false","reason":"RAFT NO LEADER"})");
  CHECK(member.ask("/health", "serializable=true") == kGood);
}

TEST_CASE("An alarm makes /health false, unless it is excluded", "[kvstore][probes]") {
  ProbedMember member;
  member.replica.status_now.log_full = true;
  CHECK(member.ask("/health") == R"(503 {"health":"false","reason":"ALARM NOSPACE"})");
  CHECK(member.ask("/health", "exclude=NOSPACE") == kGood);
  member.raise_corrupt(0);
  CHECK(member.ask("/health", "exclude=NOSPACE") ==
        R"(503 {"health":"false","reason":"ALARM CORRUPT"})");
  CHECK(member.ask("/health", "exclude=NOSPACE&exclude=CORRUPT") == kGood);
}

TEST_CASE("CORRUPT fails the probes of the member that it names, and of no other",
          "[kvstore][probes]") {
  ProbedMember member;
  auto members = std::make_shared<raftkit::Membership>();
  members->voters = {raftkit::NodeId{7}, raftkit::NodeId{0xab}};
  member.replica.status_now.membership = members;
  member.raise_corrupt(7);
  CHECK(member.ask("/health") == kGood);
  CHECK(member.ask("/readyz") == "200 ok\n");

  member.raise_corrupt(0xab);
  CHECK(member.ask("/health") == R"(503 {"health":"false","reason":"ALARM CORRUPT"})");
  CHECK(member.ask("/readyz/data_corruption") ==
        "503 [-]data_corruption failed: alarm activated: CORRUPT\n");
}

TEST_CASE("A member that starts or stops is alive and not ready", "[kvstore][probes]") {
  ProbedMember member;
  member.probes.set_serving(false);
  CHECK(member.ask("/livez") == "200 ok\n");
  CHECK(member.ask("/health", "serializable=true") == kGood);
  CHECK_THAT(member.ask("/health"), Catch::StartsWith("503"));
  CHECK_THAT(member.ask("/readyz"), Catch::Contains("this member is starting or stopping"));
}

TEST_CASE("/readyz says which check has failed", "[kvstore][probes]") {
  ProbedMember member;
  CHECK(member.ask("/readyz") == "200 ok\n");
  CHECK(member.ask("/readyz", "verbose&exclude=non_learner&exclude=disk_space") ==
        "200 [+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\nok\n");
  member.replica.reads_fail_with = raftkit::Errc::no_leader;
  CHECK(member.ask("/readyz", "exclude=non_learner&exclude=data_corruption&exclude=disk_space") ==
        "503 [+]serializable_read ok\n"
        "[-]linearizable_read failed: etcdserver: no leader\n");
  CHECK(member.ask("/readyz", "exclude=linearizable_read") == "200 ok\n");
  CHECK(member.ask("/readyz/data_corruption") == "200 ok\n");
}

TEST_CASE("A member without a leader is alive", "[kvstore][probes]") {
  ProbedMember member;
  member.replica.status_now.leader.reset();
  member.replica.reads_fail_with = raftkit::Errc::no_leader;
  CHECK(member.ask("/livez") == "200 ok\n");
}

}  // namespace kvstore::test
