#include "control/explain.hpp"

#include <string>

#include "control/problems.hpp"

namespace raftkit::control {

namespace {

std::string members_in(const Membership& membership) {
  std::string text;
  for (const Member& member : membership.members) {
    text += (text.empty() ? "" : ", ") + to_string(member.id);
    if (membership.is_learner(member.id)) text += " (a learner)";
    if (member.host != NodeId{0}) text += " on host " + to_string(member.host);
    if (!member.peer_urls.empty()) text += " at " + member.peer_urls.front();
  }
  return text;
}

std::string obstacle_in(const NodeStatus& status) {
  if (status.failure) return "the replica has failed: " + status.failure->message();
  if (const Code fault = fault_of(status); fault != Code::none)
    return "on this member, " + std::string(kind_of(fault).text) +
           "; `raftkit-ctl status` has the remedy";
  if (!status.leader)
    return "a leader needs a majority of the voters among " + members_in(*status.membership);
  for (const FollowerProgress& each : status.followers) {
    if (each.problem)
      return "member " + to_string(each.node) + " reports: " + each.problem.message();
    if (!each.connected) return "member " + to_string(each.node) + " is not connected";
  }
  return {};
}

std::string cause_of(error_code code, const NodeStatus& status) {
  if (code == Errc::not_leader && status.leader)
    return "member " + to_string(*status.leader) + " leads in term " + to_string(status.term);
  if (code == Errc::peer_not_found || code == Errc::already_exists)
    return "the members are " + members_in(*status.membership);
  if (code == Errc::level_too_low)
    return "the level is " + std::to_string(status.membership->level) +
           " until all members are upgraded and none holds the level";
  if (code == Errc::command_too_large)
    return "split the command, or raise max_command_bytes on all members";
  if (code == Errc::message_too_large) return "split the request, or raise max_request_bytes";
  if (code == Errc::malformed)
    return "the sessions have skipped the command, because it is no session request; a state "
           "machine that wraps one with sessions must forward clock_of_sessions()";
  if (code == Errc::overloaded) return "make fewer concurrent calls";
  if (code == Errc::invalid_argument)
    return "a command must not be empty, a new member needs a usable peer URL (and a host ID if "
           "the group runs on hosts), and most voters must hold data";
  if (code == Errc::not_supported)
    return "the state machine, NodeOptions::answer or a member's release lacks what this call "
           "needs";
  if (code == Errc::is_witness || (code == Errc::stopped && !status.failure)) return {};
  return obstacle_in(status);
}

}  // namespace

Error explain(error_code code, const Node* node) {
  if (node == nullptr) return code;
  const NodeStatus status = node->status();
  const std::string cause = cause_of(code, status);
  const std::string group =
      status.group == GroupId{0} ? "" : "group " + std::to_string(status.group.value) + ": ";
  return {code, group + code.message() + (cause.empty() ? "" : "; " + cause)};
}

}  // namespace raftkit::control
