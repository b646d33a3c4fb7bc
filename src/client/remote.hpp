// A client's end of the client protocol, without any I/O.
#pragma once

#include <map>
#include <memory>

#include "client/directory.hpp"
#include "placement/host_chooser.hpp"
#include "runtime/session_commands.hpp"

namespace raftkit::client {

/// Does for a client what the router does for a host, and with the same parts: SessionCommands
/// numbers and repeats the commands, Repetition paces the queries, and HostChooser chooses the
/// host. Owner: the network's thread, which must be done with it before it is destroyed.
class Remote {
 public:
  using Seen = detail::Completion<Result<Bytes>>;

  Remote(Network& network,
         const std::vector<std::string>& urls,
         std::optional<ClusterId> cluster,
         std::chrono::milliseconds retry_for)
      : network_(network), directory_(network, urls, cluster), retry_for_(retry_for) {}

  [[nodiscard]] Directory& directory() { return directory_; }
  /// With an error, the result gives the cause in words.
  void propose(GroupId group, Bytes envelope, runtime::SessionRoute::Done done);
  void query(GroupId group, const Bytes& envelope, Seen done);
  /// Errors: timed_out if a host has seen no change until `end`.
  void watch(GroupId group,
             const Bytes& envelope,
             Bytes known,
             std::optional<std::chrono::steady_clock::time_point> end,
             Seen done);
  /// No call is repeated from now on.
  void close();

 private:
  class Route;
  struct Read;
  using ReadPtr = std::shared_ptr<Read>;
  using OnAnswer = std::function<void(const Answer&)>;
  struct PerGroup {
    placement::HostChooser chooser = {};
    std::shared_ptr<runtime::SessionCommands> session = {};
    std::vector<std::pair<Call, OnAnswer>> queries = {};  // for the next request
    std::size_t answer_bytes = 0;                         // what the next answer to one may take
  };

  [[nodiscard]] PerGroup& state_of(GroupId group);
  [[nodiscard]] std::uint32_t timeout_after(std::chrono::steady_clock::duration waited) const;
  void attempt(const ReadPtr& read);
  void settle(const ReadPtr& read, const Answer& answer);
  void send_queries(GroupId group);
  /// All calls are for one group, so that a group without a leader delays no other.
  void send(GroupId group, std::vector<std::pair<Call, OnAnswer>> calls);

  Network& network_;
  Directory directory_;
  const std::chrono::milliseconds retry_for_;
  std::map<GroupId, PerGroup> groups_;
  bool is_closed_ = false;
};

}  // namespace raftkit::client
