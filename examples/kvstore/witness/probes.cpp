#include "witness/probes.hpp"

#include <functional>

#include "metrics/probes.hpp"

namespace kvstore::witness {

namespace {

/// Returns an empty string if the witness counts for the cluster's quorum now.
std::string why_not_voting(const raftkit::NodeStatus& status) {
  if (!can_write(status)) return "this witness cannot write its log";
  if (!status.leader) return "RAFT NO LEADER";
  if (!status.published || !status.membership->is_witness(status.id))
    return "the cluster has not accepted this member as a witness yet";
  return {};
}

/// A witness that hears the leader may still be unable to reach it. The leader refuses the empty
/// request, in every version, and that reply proves the round trip.
void check_vote(Replica& replica, const CheckCallback& done) {
  const raftkit::NodeStatus status = replica.status();
  if (const std::string why = why_not_voting(status); !why.empty()) return done(why);
  replica.request(
      status.leader.value(), {}, [done](raftkit::error_code code, const raftkit::Bytes&) {
        using raftkit::Errc;
        const bool is_reply = !code || code == Errc::not_supported;
        done(is_reply ? "" : "the leader does not answer this witness: " + code.message());
      });
}

}  // namespace

void add_probes(std::map<std::string, HttpPage>& pages, Replica& replica) {
  pages["/health"] = [&replica](const std::string& query,
                                const std::function<void(HttpAnswer)>& done) {
    if (asks_for_local_health(query)) return done(health_answer(""));
    check_vote(replica, [done](const std::string& why) { done(health_answer(why)); });
  };
  const Check votes = [&replica](const CheckCallback& done) { check_vote(replica, done); };
  add_checks(pages, "/livez", {});
  add_checks(pages, "/readyz", {{"witness", votes}});
}

}  // namespace kvstore::witness
