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

}  // namespace

void add_probes(std::map<std::string, HttpPage>& pages, const Replica& replica) {
  pages["/health"] = [&replica](const std::string& query,
                                const std::function<void(HttpAnswer)>& done) {
    done(health_answer(asks_for_local_health(query) ? "" : why_not_voting(replica.status())));
  };
  const Check votes = [&replica](const CheckCallback& done) {
    done(why_not_voting(replica.status()));
  };
  add_checks(pages, "/livez", {});
  add_checks(pages, "/readyz", {{"witness", votes}});
}

}  // namespace kvstore::witness
