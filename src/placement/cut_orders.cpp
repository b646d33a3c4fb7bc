#include "placement/cut_orders.hpp"

#include "base/records.hpp"
#include "placement/spread.hpp"

namespace raftkit::placement {

namespace {

std::map<GroupId, ClusterCut::Part> parts_of(const Result<ClusterCut>& reply) {
  return reply ? reply->parts : ClusterCut().parts;
}

}  // namespace

struct CutOrders::Attempt {
  std::uint64_t id = 0;
  std::set<GroupId> groups;
  Done done;
  std::vector<NodeId> hosts;
  std::size_t unanswered = 0;
  std::set<GroupId> missing = groups;  // that no host has held yet, and later confirmed
  std::shared_ptr<ClusterCut> cut = std::make_shared<ClusterCut>();
  bool is_holding = true;
};

/// This host comes last, because it answers inside the call.
void CutOrders::order(std::set<GroupId> groups, Done done) {
  if (local_host_.is_stopping()) return done(Errc::stopped);
  std::vector<NodeId> hosts = without(local_host_.peers(), local_host_.id());
  hosts.push_back(local_host_.id());
  const auto attempt = std::make_shared<Attempt>(
      Attempt{local_host_.draw_number(), std::move(groups), std::move(done), hosts, hosts.size()});
  ordered_[attempt->id] = {attempt->cut, hosts};
  for (const NodeId host : hosts) {
    local_host_.requests().ask(host,
                               runtime::Topic::cut,
                               base::encode_record(CutRequest{attempt->id}),
                               local_host_.timeout_ticks(),
                               [this, attempt](const Result<Bytes>& reply) {
                                 on_held(attempt, base::decode_record<ClusterCut>(reply));
                               });
  }
}

void CutOrders::on_held(const AttemptPtr& attempt, const Result<ClusterCut>& held) {
  if (!attempt->is_holding) return;
  for (const auto& [group, part] : parts_of(held)) {
    if (!attempt->groups.contains(group) ||
        local_host_.list().history_of(group).supersedes(part.history))
      continue;
    attempt->missing.erase(group);
    if (ClusterCut::Part& chosen = attempt->cut->parts[group]; part.term > chosen.term)
      chosen = part;
  }
  attempt->is_holding = !attempt->missing.empty() && --attempt->unanswered > 0;
  if (attempt->is_holding) return;
  attempt->missing.empty() ? confirm(attempt) : fail(*attempt, "has no leader that has answered");
}

void CutOrders::confirm(const AttemptPtr& attempt) {
  std::map<NodeId, std::vector<GroupId>> chosen;
  for (const auto& [group, part] : attempt->cut->parts)
    chosen[part.host].push_back(group);
  attempt->missing = attempt->groups;
  attempt->unanswered = chosen.size();
  for (const NodeId host : attempt->hosts) {
    if (!chosen.contains(host)) {
      tell({host}, {attempt->id, CutRequest::Step::drop});
      continue;
    }
    local_host_.requests().ask(
        host,
        runtime::Topic::cut,
        base::encode_record(CutRequest{attempt->id, CutRequest::Step::confirm, chosen[host]}),
        local_host_.ticks_in(std::chrono::hours(1)),
        [this, attempt](const Result<Bytes>& reply) {
          on_confirmed(attempt, base::decode_record<ClusterCut>(reply));
        });
  }
}

void CutOrders::on_confirmed(const AttemptPtr& attempt, const Result<ClusterCut>& confirmed) {
  for (const auto& [group, part] : parts_of(confirmed))
    attempt->missing.erase(group);
  if (--attempt->unanswered > 0) return;
  attempt->missing.empty() ? attempt->done(ClusterCutPtr(std::move(attempt->cut)))
                           : fail(*attempt, "has changed its leader, or is too slow");
}

void CutOrders::fail(Attempt& attempt, const std::string& why) {
  ordered_.erase(attempt.id);
  tell(attempt.hosts, {attempt.id, CutRequest::Step::drop});
  attempt.done(Error(Errc::no_leader,
                     "group " + std::to_string(attempt.missing.begin()->value) + " " + why));
}

void CutOrders::tell(const std::vector<NodeId>& hosts, const CutRequest& request) {
  for (const NodeId host : hosts) {
    local_host_.requests().ask(
        host, runtime::Topic::cut, base::encode_record(request), local_host_.timeout_ticks(), {});
  }
}

void CutOrders::keep(const ClusterCutPtr& cut, std::uint64_t timeouts) {
  for (auto& [id, ordered] : ordered_) {
    if (ordered.cut.lock() == cut)
      ordered.ends_at = local_host_.now() + timeouts * local_host_.timeout_ticks();
  }
}

void CutOrders::tick() {
  const bool renews =
      local_host_.now() % (CutKeeper::kKeptTimeouts / 6 * local_host_.timeout_ticks()) == 0;
  std::erase_if(ordered_, [&](const auto& each) {
    const auto& [id, ordered] = each;
    const bool is_over = ordered.cut.expired() || local_host_.is_stopping() ||
                         (ordered.ends_at && local_host_.now() >= *ordered.ends_at);
    if (is_over || renews)
      tell(ordered.hosts, {id, is_over ? CutRequest::Step::drop : CutRequest::Step::renew});
    return is_over;
  });
}

}  // namespace raftkit::placement
