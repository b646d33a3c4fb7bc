// The decisions of a start, against scripted peers and in virtual time.
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "assembly/first_start.hpp"
#include "assembly/host_search.hpp"
#include "assembly/succession.hpp"
#include "support/results.hpp"

namespace raftkit::assembly::start_rules_test {

namespace {

std::string url(std::uint64_t number) {
  return "http://10.0.0." + std::to_string(number) + ":2380";
}

class ScriptedPort final : public StartPort {
 public:
  [[nodiscard]] Result<PeerAnswer> ask(const std::string& asked,
                                       std::chrono::milliseconds timeout,
                                       const std::string& /*address*/) override {
    if (answers.contains(asked)) return answers.at(asked);
    wait(timeout);
    return Errc::peer_unreachable;
  }
  [[nodiscard]] std::vector<std::string> look_up(const std::string& name) override {
    return {name};
  }
  [[nodiscard]] bool has_tunnel() const override { return false; }
  [[nodiscard]] Result<std::vector<Caller>> listen() override { return callers; }
  [[nodiscard]] Time now() const override { return now_; }
  void wait(std::chrono::milliseconds time) override { now_ += time; }
  [[nodiscard]] std::int64_t unix_seconds() const override { return {}; }
  [[nodiscard]] std::uint64_t draw() override { return 1; }

  std::map<std::string, Result<PeerAnswer>> answers;
  std::vector<Caller> callers;

 private:
  Time now_;
};

/// Returns the options of member 1 among `founders`.
config::MemberOptions options_of(std::uint64_t founders) {
  config::MemberOptions options;
  options.name = "m1";
  options.listen_peer_urls = config::parse_url_list(url(1)).value();
  options.initial_advertise_peer_urls = options.listen_peer_urls;
  options.initial_cluster.clear();
  for (std::uint64_t each = 1; each <= founders; ++each)
    options.initial_cluster += "m" + std::to_string(each) + "=" + url(each) + ",";
  return options;
}

/// What the peer port of member 2 or 3 says.
enum class Peer {
  silent,
  refusing,
  empty,          ///< a founder of the same cluster
  founded,        ///< The same cluster has begun, and has never seen member 1.
  knowing,        ///< The same cluster has seen member 1 run.
  other_empty,    ///< a founder with another token
  other_founded,  ///< an unrelated cluster
  successor,      ///< a member that was recovered from this cluster
};

struct Three {
  Three(Peer second, Peer third) {
    script(2, second);
    script(3, third);
  }

  void script(std::uint64_t number, Peer peer) {
    if (peer == Peer::silent) return;
    const bool is_other = peer == Peer::other_empty || peer >= Peer::other_founded;
    PeerAnswer answer{{is_other ? ClusterId{7} : plan.identity.cluster, *plan.membership}};
    if (peer == Peer::successor) answer.heritage = heritage.bequeathed(plan.identity.cluster);
    for (Member& each : answer.membership.members) {
      const bool has_run = each.id == plan.identity.member
                               ? peer == Peer::knowing
                               : peer != Peer::empty && peer != Peer::other_empty;
      if (has_run) each.name = "named";
    }
    port.answers.emplace(
        url(number), peer == Peer::refusing ? Result<PeerAnswer>(Errc::protocol_mismatch) : answer);
  }

  ScriptedPort port;
  base::Heritage heritage{.origins = {5}};
  FirstStart plan = plan_to_found(options_of(3), {}, port).value();
};

}  // namespace

TEST_CASE("An empty member founds only while no other history answers", "[assembly]") {
  const auto [second, third, refusal] = GENERATE(table<Peer, Peer, error_code>({
      {Peer::silent, Peer::silent, {}},
      {Peer::empty, Peer::refusing, {}},
      {Peer::other_empty, Peer::empty, {}},
      {Peer::founded, Peer::silent, {}},
      {Peer::other_founded, Peer::founded, {}},
      {Peer::other_founded, Peer::silent, Errc::cluster_mismatch},
      {Peer::other_founded, Peer::empty, Errc::cluster_mismatch},
      {Peer::empty, Peer::other_founded, Errc::cluster_mismatch},
      {Peer::knowing, Peer::silent, Errc::store_mismatch},
      {Peer::empty, Peer::knowing, Errc::store_mismatch},
  }));
  CAPTURE(second, third);
  Three cluster(second, third);

  CHECK(check_founder(cluster.plan, "/data/member", cluster.port).error().code() == refusal);
}

TEST_CASE("A split counts the peers that have the data or refuse the question", "[assembly]") {
  const auto [second, third, has_quorum] = GENERATE(table<Peer, Peer, bool>({
      {Peer::silent, Peer::successor, false},
      {Peer::silent, Peer::silent, false},
      {Peer::empty, Peer::empty, false},
      {Peer::other_founded, Peer::silent, false},
      {Peer::silent, Peer::knowing, true},
      {Peer::refusing, Peer::silent, true},
  }));
  CAPTURE(second, third);
  Three cluster(second, third);

  const Survivors found = find_survivors(
      *cluster.plan.membership, cluster.plan.identity, cluster.heritage, cluster.port);
  CHECK(found.quorum.empty() != has_quorum);
  CHECK(found.rivals.empty() != (third == Peer::successor));
}

TEST_CASE("A restore knows its source after all members were replaced", "[assembly]") {
  Three cluster(Peer::knowing, Peer::knowing);
  Restore restore{.backup = "backup", .source = *cluster.plan.membership, .own_urls = {url(1)}};
  restore.source.members.front().store = StoreId{5};
  CHECK(review_restore(restore, cluster.port).value().replaces({}, 5));

  for (auto& [asked, answer] : cluster.port.answers)
    answer->heritage = cluster.heritage;
  CHECK_THAT(test::message_of(review_restore(restore, cluster.port)), Catch::Contains("a quorum"));
}

TEST_CASE("A lone founder that its cluster calls needs another token to found", "[assembly]") {
  config::MemberOptions options = options_of(1);
  ScriptedPort port;
  const auto sink = null_log_sink();
  LogSink& log = *sink;
  CHECK(check_nobody_calls(options, port, log).has_value());

  const Identity own = plan_to_found(options, {}, port).value().identity;
  port.callers = {{own.cluster, {url(2)}, own.member, GENERATE(false, true)}};
  CHECK_THAT(test::message_of(check_nobody_calls(options, port, log)),
             Catch::Contains(url(2)) && Catch::Contains("another --initial-cluster-token"));

  options.initial_cluster_token = "second";
  CHECK(check_nobody_calls(options, port, log).has_value());
}

TEST_CASE("A lone founder of a placed cluster joins the host that calls it", "[assembly]") {
  ScriptedPort port;
  const auto find = [&] { return find_cluster(options_of(1), {}, {}, port, *null_log_sink()); };
  CHECK(find().value().has_listened);
  CHECK_FALSE(find().value().id.has_value());

  port.callers = {{ClusterId{7}, {url(2)}}};
  CHECK(find().error() == Errc::cluster_mismatch);

  port.answers.emplace(url(2), PeerAnswer{{ClusterId{7}, {}, NodeId{2}, {url(2)}}});
  CHECK(find().value().id == ClusterId{7});
}

TEST_CASE("A placed cluster with another token may found where a former founder is sought",
          "[assembly]") {
  ScriptedPort port;
  port.callers = {{ClusterId{7}, {url(2)}, NodeId{1}, true}};
  const placement::Greeting theirs{.service = {.token = 1}};
  port.answers.emplace(url(2), PeerAnswer{{ClusterId{7}, {}, NodeId{2}, {url(2)}, theirs.text()}});
  const auto find = [&](std::uint64_t token) {
    return find_cluster(options_of(1), {}, {.token = token}, port, *null_log_sink()).value().id;
  };

  CHECK(find(1) == ClusterId{7});
  CHECK_FALSE(find(3).has_value());
}

}  // namespace raftkit::assembly::start_rules_test
