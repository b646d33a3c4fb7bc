// The hosts that a client knows, and which of them answer.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/network.hpp"
#include "client/protocol.hpp"

namespace raftkit::client {

/// Each URL counts as a host, with an ID of the client's own. A host gets calls only while its last
/// request has succeeded, so a wrong advertised URL delays none. Every five seconds, the directory
/// asks one such host for the others, and tries the rest again. Owner: the network's thread.
class Directory {
 public:
  Directory(Network& network,
            const std::vector<std::string>& given,
            std::optional<ClusterId> cluster);

  /// Gives the first description of the cluster. Errors: peer_unreachable.
  void connect(std::chrono::milliseconds timeout, std::function<void(Result<Answers>)> done);
  void close() { is_closed_ = true; }

  /// Sends the calls to `host`. The errors are those of Network::post(), and cluster_mismatch if a
  /// given URL leads to another cluster and no other host answers.
  void send(NodeId host,
            Calls calls,
            std::chrono::milliseconds timeout,
            Network::Lane lane,
            std::function<void(Result<Answers>)> done);
  /// Returns the hosts that answer, or all if none does.
  [[nodiscard]] std::vector<NodeId> candidates() const;
  [[nodiscard]] bool is_any_up() const;
  /// Returns the last failure of each URL.
  [[nodiscard]] std::string troubles() const;
  /// Returns 0 for an unknown URL.
  [[nodiscard]] NodeId find(std::string_view url) const;

 private:
  struct Host {
    std::string url;
    bool is_given = false;
    bool is_advertised = false;
    bool is_up = false;
    bool is_probed = false;
    std::string trouble = "it has not answered";
  };

  void refresh();
  void probe(NodeId id);
  void learn(const Answers& answers);
  [[nodiscard]] Result<Answers> judge(NodeId id, const Result<Bytes>& response, std::size_t calls);

  Network& network_;
  std::optional<ClusterId> cluster_;
  bool needs_tls_;
  std::map<NodeId, Host> hosts_;
  NodeId last_id_;
  std::size_t refreshes_ = 0;
  std::function<void(Result<Answers>)> on_connected_;  // until it is called
  bool is_closed_ = false;
};

}  // namespace raftkit::client
