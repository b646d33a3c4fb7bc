// The requests of clients and operators. README.md describes the protocol.
#pragma once

#include <charconv>
#include <sstream>
#include <string>

#include "balancer.hpp"
#include "line_server.hpp"
#include "replicas.hpp"

namespace shards {

/// Owner: the main thread.
class Service {
 public:
  Service(raftkit::HostInstance& instance, Replicas& replicas, const Placement& placement)
      : instance_(instance), replicas_(replicas), placement_(placement) {}

  void handle(const Words& request, const Reply& reply) {
    const auto is = [&](const char* verb, std::size_t arguments) {
      return request.size() == 1 + arguments && request[0] == verb;
    };
    if (is("status", 0)) return reply(status());
    if (is("leaders", 0)) return reply(leaders());
    if (is("join", 1)) return reply(join(request[1]));
    const Replica* replica = replicas_.find(kPlacementGroup);
    if (replica == nullptr || placement_.groups() == 0)
      return reply("retry this host does not know the placement yet");
    if (is("get", 1) || is("put", 2) || is("cas", 3)) return access(request, reply);
    if (is("where", 1)) return reply(where(request[1]));
    if (is("add", 2)) return add_host(*replica->node, request, reply);
    if (is("move", 3)) return move(*replica->node, request, reply);
    reply(
        "error send get KEY, put KEY VALUE, cas KEY OLD NEW, where KEY, status, leaders, "
        "add HOST PEER-URL, join MEMBER or move GROUP FROM TO");
  }

 private:
  static std::string refusal(raftkit::error_code failed) {
    return (failed == raftkit::Errc::commit_unknown ? "unknown " : "retry ") + failed.message();
  }

  static void propose(raftkit::Node& node, const raftkit::Bytes& command, const Reply& reply) {
    node.async_propose(command,
                       [reply](raftkit::error_code failed, const raftkit::ProposeResult& done) {
                         reply(failed ? refusal(failed) : std::string(done.result.view()));
                       });
  }

  /// Any voter serves a request: a follower forwards writes, and asks the leader for a read index.
  void access(const Words& request, const Reply& reply) {
    const GroupId group = placement_.group_of(request[1]);
    const Replica* replica = replicas_.find(group);
    if (replica == nullptr || !is_voter(replica->node->status())) return reply(redirect(group));
    if (request[0] == "get") {
      return replica->node->async_read(
          [replica, key = request[1]] { return replica->map.get(key); },
          [reply](raftkit::error_code failed, const std::string& value) {
            reply(failed ? refusal(failed) : "ok " + value);
          });
    }
    std::string command;
    for (const std::string& word : request)
      command.append(word).append(" ");
    propose(*replica->node, raftkit::Bytes::copy_of(command), reply);
  }

  static bool is_voter(const raftkit::NodeStatus& status) {
    return !status.failure && status.membership->is_voter(status.id);
  }

  std::string redirect(GroupId group) {
    std::string urls;
    for (const auto& [host, member] : placement_.of(group).members) {
      auto other = host == instance_.self().id ? std::nullopt : replicas_.describe(host);
      if (other) urls += ' ' + other->attributes[std::string(raftkit::kClientUrlsAttribute)];
    }
    return split(urls).empty() ? "retry no other host of the group is known" : "redirect" + urls;
  }

  [[nodiscard]] std::string where(const std::string& key) const {
    const GroupId group = placement_.group_of(key);
    std::string line = "ok " + std::to_string(group.value);
    for (const NodeId host : placement_.of(group).wanted)
      line += ' ' + to_string(host);
    return line;
  }

  [[nodiscard]] std::string status() const {
    const raftkit::HostStatus status = instance_.host().status();
    std::ostringstream line;
    line << "ok host=" << to_string(status.id) << " groups=" << placement_.groups()
         << " moves=" << placement_.moves() << " stored=" << instance_.host().stored_groups().size()
         << " running=" << status.groups << " leaders=" << status.leaders
         << " leaderless=" << status.leaderless << " awake=" << status.awake
         << " waiting=" << status.waiting << " log_bytes=" << status.log_bytes;
    return line.str();
  }

  std::string leaders() {
    std::string line = "ok";
    for (GroupId group; group.value <= placement_.groups(); ++group.value) {
      const Replica* replica = replicas_.find(group);
      if (replica != nullptr && replica->node->status().role == raftkit::Role::leader)
        line += ' ' + std::to_string(group.value);
    }
    return line;
  }

  /// Makes a host a member of group 0. A repeated request gets the same member ID.
  void add_host(raftkit::Node& node, const Words& request, const Reply& reply) {
    const auto host = raftkit::parse_node_id(request[1]);
    if (!host) return reply("error " + request[1] + " is no host ID; status shows the new host's");
    if (const auto known = replicas_.describe(*host)) return reply("ok " + to_string(known->id));
    const std::string& url = request[2];
    node.async_add_learner(
        raftkit::Member{.id = *host, .peer_urls = {url}},
        [reply, url](raftkit::error_code failed, NodeId member) {
          if (failed == raftkit::Errc::invalid_argument)
            return reply("error " + url + " is no peer URL; send one like http://10.0.0.4:7200");
          reply(failed ? refusal(failed) : "ok " + to_string(member));
        });
  }

  std::string join(const std::string& text) {
    const auto member = raftkit::parse_node_id(text);
    if (!member || *member == instance_.self().id)
      return "error " + text + " is no member ID; send the one that add returned";
    replicas_.create(kPlacementGroup, *member);
    return replicas_.find(kPlacementGroup) != nullptr ? "ok" : "retry the replica is starting";
  }

  void move(raftkit::Node& node, const Words& request, const Reply& reply) {
    GroupId group;
    std::from_chars(request[1].data(), request[1].data() + request[1].size(), group.value);
    if (group == kPlacementGroup || group.value > placement_.groups())
      return reply("error the group must be from 1 to " + std::to_string(placement_.groups()));
    const NodeId from = raftkit::parse_node_id(request[2]).value_or(NodeId{});
    const NodeId to = raftkit::parse_node_id(request[3]).value_or(NodeId{});
    if (!replicas_.describe(to)) return reply("error " + request[3] + " is no host; add it first");
    const auto command = move_command(placement_, group, from, to);
    if (!command) return reply("error the group must be on FROM, not on TO, and not moving");
    propose(node, *command, reply);
  }

  raftkit::HostInstance& instance_;
  Replicas& replicas_;
  const Placement& placement_;
};

}  // namespace shards
