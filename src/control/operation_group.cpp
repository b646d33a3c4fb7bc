// The verbs that any working replica of a group can carry out.
#include <algorithm>

#include "base/records.hpp"
#include "control/operation.hpp"

namespace raftkit::control {

Operation::Outcome Operation::at_working_replica(Function function) {
  if (auto known = check_group(); !known) return std::move(known).error();
  constexpr int looks_for_an_election = 20;
  for (int looks = 0; looks < looks_for_an_election; ++looks) {
    const GroupView& seen = view_.groups[group()];
    if (seen.replicas.contains(seen.leader) || !view_.has_quorum(seen) || !is("move-leader")) break;
    if (!look_again()) return Errc::stopped;
  }
  if (auto obstacle = guard_voters()) return *std::move(obstacle);
  if (is("add-replica") || is("move-replica")) {
    const auto to = view_.find_host(request_.words.back());
    if (to && view_.hosts.contains(to->id) && !view_.hosts.at(to->id).is_reached &&
        !view_.hosts.at(to->id).broken_links.empty())
      return Error(Errc::peer_unreachable,
                   view_.name_of(to->id) + " is unreachable: start it first");
    if (tool_.progress) tool_.progress("the new replica is catching up");
  }
  if (const NodeId host = choose_host(); host != view_.self && tool_.progress) return forward(host);
  if (auto found = find_replica(); !found) return std::move(found).error();
  return (this->*function)();
}

/// Both the member that is asked and the one that makes the change call this, because either may
/// run an older release.
std::optional<Operation::Outcome> Operation::guard_voters() const {
  if (is("add-witness")) {
    const auto host = view_.find_host(word(1));
    const auto left = weigh(view_, group(), Step::add_voter, {host ? host->id : NodeId()});
    if (left) return {};
    return Error(left.error().code(), "until the witness runs, " + left.error().message());
  }
  if (!is("remove") && !is("promote")) return {};
  const auto member = view_.find_member(group(), word(1));
  if (!member) return member.error();
  const auto left =
      weigh(view_, group(), is("remove") ? Step::remove : Step::add_voter, {member->host});
  if (!left) return left.error();
  if (is("promote")) return {};
  return ask("The copy of the data on " + view_.name_of(member->host) +
             " can never rejoin, and a host erases it. " + *left);
}

/// A single member that is removed exits, and could not send its answer to this one.
NodeId Operation::choose_host() const {
  const GroupView& seen = view_.groups.at(group());
  if (is("move-leader")) return seen.replicas.contains(seen.leader) ? seen.leader : view_.self;
  const auto leaving =
      view_.find_member(group(), is("remove") || is("move-replica") ? word(1) : "");
  NodeId chosen = view_.self;
  for (const MemberReport& member : seen.newest.members) {
    const ReplicaReport* own = seen.report_of(member);
    if (own == nullptr || !own->is_sound || !own->is_ready) continue;
    if (member.host == view_.self) return member.host;
    if (chosen == view_.self || !leaving || leaving->id != member.id) chosen = member.host;
  }
  return chosen;
}

Operation::Outcome Operation::forward(NodeId host) const {
  const detail::Awaited<Bytes> answer;
  target_.engine->in_strand(
      {nullptr, [engine = target_.engine, host, answer, request = base::encode_record(request_)] {
         const auto ticks = static_cast<std::uint64_t>(std::chrono::days(1) /
                                                       engine->options().heartbeat_interval);
         engine->host_requests().ask(host, runtime::Topic::operation, request, ticks, answer);
       }});
  Outcome reply = base::decode_record<Reply>(answer.wait(stop_));
  if (reply) return reply;
  return Error(reply.error().code(),
               "the command went to " + view_.name_of(host) + ", which has not answered (" +
                   reply.error().message() + "): check the status");
}

Operation::Outcome Operation::add_member() {
  const auto add = [this](const auto& place) {
    return call<NodeId>([&](auto token) {
      is("add-witness") ? node_->async_add_witness(place, std::move(token))
                        : node_->async_add_learner(place, std::move(token));
    });
  };
  const auto host = view_.find_host(word(1));
  if (view_.has_hosts && !host) return host.error();
  if (const auto urls = config::parse_url_list(word(1)); !urls && !view_.has_hosts)
    return urls.error();
  const auto id = view_.has_hosts ? add(*host) : add(word(1));
  if (!id) return id.error();
  std::string message = "Member " + to_string(*id) + " is added.";
  if (!view_.has_hosts) {
    message +=
        " Start it with an empty data directory and --initial-advertise-peer-urls=" + word(1) +
        " --initial-join=" + text_of(view_.hosts.at(view_.self).member.peer_urls) +
        (is("add-witness") ? " --witness" : ", and then promote it.");
  }
  return done({}, message, {{"id", to_string(*id)}});
}

Operation::Outcome Operation::promote() {
  const auto member = view_.find_member(group(), word(1));
  if (!member) return member.error();
  return done(call([&](auto token) { node_->async_promote(member->id, std::move(token)); }),
              view_.name_of(member->host) + " is a voter.");
}

Operation::Outcome Operation::remove() {
  const auto member = view_.find_member(group(), word(1));
  if (!member) return member.error();
  return done(call([&](auto token) { node_->async_remove(member->id, std::move(token)); }),
              view_.name_of(member->host) + " is removed.");
}

Operation::Outcome Operation::move_leader() {
  std::optional<NodeId> successor;
  if (request_.words.size() > 1) {
    const auto member = view_.find_member(group(), word(1));
    if (!member) return member.error();
    successor = member->id;
  }
  const auto moved = call([&](auto token) {
    successor == node_->status().id ? node_->async_request_leadership(std::move(token))
                                    : node_->async_transfer_leadership(successor, std::move(token));
  });
  const auto leader = view_.find_member(
      group(), to_string(successor.value_or(node_->status().leader.value_or(NodeId()))));
  return done(moved, (leader ? view_.name_of(leader->host) : "Another member") + " leads.");
}

Operation::Outcome Operation::move_replica() {
  if (!view_.has_hosts)
    return Error(Errc::not_supported,
                 word(0) + " needs hosts: use add-learner, promote and remove");
  const auto hosts = hosts_from(1);
  if (!hosts) return hosts.error();
  if (auto free = check_target(hosts->back().id); !free) return std::move(free).error();
  const NodeId from = is("move-replica") ? hosts->front().id : NodeId();
  return done(
      call([&](auto token) { node_->async_move_replica(from, hosts->back(), std::move(token)); }),
      view_.name_of(hosts->back().id) + " has a voter of " + describe({group()}) + ".");
}

Operation::Outcome Operation::compare() {
  const auto compared =
      call<DigestComparison>([&](auto token) { node_->async_compare(std::move(token)); });
  if (!compared && compared.error() == Errc::not_supported)
    return Error(Errc::not_supported, "the program's state machine computes no digests");
  if (!compared) return compared.error();
  Table table{{"name", "index", "digest"}};
  bool do_all_agree = true;
  for (const MemberReport& member : view_.groups.at(group()).newest.members) {
    if (member.is_witness) continue;
    const bool agrees = std::ranges::contains(compared->agreeing, member.id);
    const char* otherwise =
        std::ranges::contains(compared->differing, member.id) ? "differs" : "missing";
    table.rows.push_back(
        {view_.name_of(member.host), compared->index.value, agrees ? "agrees" : otherwise});
    do_all_agree = do_all_agree && agrees;
  }
  return listing(table, do_all_agree ? Reply::Kind::done : Reply::Kind::unwell);
}

}  // namespace raftkit::control
