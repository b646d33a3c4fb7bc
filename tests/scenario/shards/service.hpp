// The requests of clients and operators. README.md describes the protocol.
#pragma once

#include <charconv>
#include <sstream>
#include <string>

#include "raftkit/host.hpp"

#include "balancer.hpp"
#include "line_server.hpp"

namespace shards {

/// Owner: the main thread.
class Server {
 public:
  Server(raftkit::Host& host, const Placement& placement) : host_(host), placement_(placement) {}

  void handle(const Words& request, const Reply& reply) {
    const auto is = [&](const char* verb, std::size_t arguments) {
      return request.size() == 1 + arguments && request[0] == verb;
    };
    if (is("status", 0)) return reply(status());
    if (is("leaders", 0)) return reply(leaders());
    const auto group_zero = host_.find(kPlacementGroup);
    if (group_zero == nullptr || placement_.groups() == 0)
      return reply("retry this host does not know the placement yet");
    if (is("get", 1) || is("put", 2) || is("cas", 3)) return access(*group_zero, request, reply);
    if (is("where", 1)) return reply(where(request[1]));
    if (is("add", 2)) return add_host(*group_zero, request, reply);
    if (is("remove", 1)) return remove_host(*group_zero, request[1], reply);
    if (is("move", 3)) return move(*group_zero, request, reply);
    reply(
        "error send get KEY, put KEY VALUE, cas KEY OLD NEW, where KEY, status, leaders, "
        "add HOST PEER-URL, remove HOST or move GROUP FROM TO");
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
  void access(const raftkit::Node& group_zero, const Words& request, const Reply& reply) {
    const GroupId group = placement_.group_of(request[1]);
    const auto node = host_.find(group);
    if (node == nullptr || !is_voter(node->status())) return reply(redirect(group_zero, group));
    if (request[0] == "get") {
      return node->async_read([&map = dynamic_cast<Map&>(node->state_machine()),
                               key = request[1]] { return map.get(key); },
                              [reply](raftkit::error_code failed, const std::string& value) {
                                reply(failed ? refusal(failed) : "ok " + value);
                              });
    }
    std::string command;
    for (const std::string& word : request)
      command.append(word).append(" ");
    propose(*node, raftkit::Bytes::copy_of(command), reply);
  }

  static bool is_voter(const raftkit::NodeStatus& status) {
    return !status.failure && status.membership->is_voter(status.id);
  }

  std::string redirect(const raftkit::Node& group_zero, GroupId group) {
    std::string urls;
    for (const auto& [host, member] : placement_.of(group).members) {
      auto other = host == self_ ? std::nullopt : describe(group_zero, host);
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
    const raftkit::HostStatus status = host_.status();
    std::ostringstream line;
    line << "ok host=" << to_string(status.id) << " groups=" << placement_.groups()
         << " moves=" << placement_.moves() << " stored=" << host_.stored_groups().size()
         << " running=" << status.groups << " leaders=" << status.leaders
         << " leaderless=" << status.leaderless << " awake=" << status.awake
         << " waiting=" << status.waiting << " log_bytes=" << status.log_bytes
         << " failed=" << status.failed.size();
    return line.str();
  }

  std::string leaders() {
    std::string line = "ok";
    for (const raftkit::NodeStatus& replica : host_.replicas()) {
      if (replica.role == raftkit::Role::leader) line += ' ' + std::to_string(replica.group.value);
    }
    return line;
  }

  /// Makes a host a member of group 0. A repeated request gets the same member ID.
  void add_host(raftkit::Node& node, const Words& request, const Reply& reply) {
    const auto host = raftkit::parse_node_id(request[1]);
    if (!host) return reply("error " + request[1] + " is no host ID; status shows the new host's");
    if (placement_.is_leaving(*host))
      return reply("error this host was removed; start it with an empty --data-dir");
    if (const auto known = describe(node, *host)) return reply("ok " + to_string(known->id));
    const std::string& url = request[2];
    node.async_add_learner(
        raftkit::Member{.id = *host, .peer_urls = {url}},
        [reply, url](raftkit::error_code failed, NodeId member) {
          if (failed == raftkit::Errc::invalid_argument)
            return reply("error " + url + " is no peer URL; send one like http://10.0.0.4:7200");
          reply(failed ? refusal(failed) : "ok " + to_string(member));
        });
  }

  void remove_host(raftkit::Node& node, const std::string& text, const Reply& reply) {
    const NodeId host = raftkit::parse_node_id(text).value_or(NodeId{});
    if (placement_.is_leaving(host))
      return reply(describe(node, host) ? "ok leaving" : "ok removed");
    if (!describe(node, host)) return reply("error " + text + " is no host");
    const raftkit::MembershipPtr hosts = node.status().membership;
    const auto stays = [&](const raftkit::Member& each) {
      return !placement_.is_leaving(each.host_id());
    };
    if (std::ranges::count_if(hosts->members, stays) <=
        std::ssize(placement_.of(GroupId{1}).wanted))
      return reply("error its replicas have nowhere to go; add a host first");
    propose(node, raftkit::Bytes::copy_of("put leaving/" + to_string(host) + " yes"), reply);
  }

  void move(raftkit::Node& node, const Words& request, const Reply& reply) {
    GroupId group;
    std::from_chars(request[1].data(), request[1].data() + request[1].size(), group.value);
    if (group == kPlacementGroup || group.value > placement_.groups())
      return reply("error the group must be from 1 to " + std::to_string(placement_.groups()));
    const NodeId from = raftkit::parse_node_id(request[2]).value_or(NodeId{});
    const NodeId to = raftkit::parse_node_id(request[3]).value_or(NodeId{});
    if (!describe(node, to) || placement_.is_leaving(to))
      return reply("error " + request[3] + " is no host; add it first");
    const auto command = move_command(placement_, group, from, to);
    if (!command || placement_.of(group).is_moving())
      return reply("error the group must be on FROM, not on TO, and not moving");
    propose(node, *command, reply);
  }

  raftkit::Host& host_;
  NodeId self_ = host_.status().id;
  const Placement& placement_;
};

}  // namespace shards
