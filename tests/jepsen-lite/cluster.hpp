// Real server processes, to be killed and restarted.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <sys/types.h>
#include <vector>

#include "proto/rpc.grpc.pb.h"

namespace raftkit::jepsen {

/// How a member is started.
struct Launch {
  std::map<std::string, std::string> flags;  ///< without the dashes
  std::vector<std::string> environment;      ///< NAME=VALUE, beside that of the test
  int network = -1;                          ///< the namespace; -1: that of the test
};

struct ClusterOptions {
  std::string server;               ///< path of the program
  std::string directory;            ///< for data and logs; must not be on a file system in memory
  std::string data_directory = {};  ///< for the data; empty: `directory`
  std::uint16_t first_port = 0;
  std::size_t members = 3;
  std::vector<std::string> addresses = {};  ///< one for each; empty: all are at 127.0.0.1
  std::string peer_scheme = "http";
  std::function<void(std::size_t, Launch&)> equip = {};  ///< changes how a member is started
  bool has_witness = false;                              ///< the last member is a witness
};

/// A member ended without having been asked to.
struct MemberEnded : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Removes what an earlier run left there. Throws std::runtime_error where a kill would prove
/// nothing: data in memory survive one.
void prepare_directory(const std::string& directory);

/// Owner: one thread; endpoint() and stub factories may be used from any.
class Cluster {
 public:
  /// `directory` must have been prepared.
  explicit Cluster(ClusterOptions options);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;
  ~Cluster();  // ends the processes

  [[nodiscard]] std::size_t size() const { return processes_.size(); }
  /// Returns the number of members that serve clients. They come before the witness.
  [[nodiscard]] std::size_t data_members() const { return size() - (has_witness() ? 1 : 0); }
  [[nodiscard]] bool has_witness() const { return options_.has_witness; }
  [[nodiscard]] bool is_witness(std::size_t member) const { return member >= data_members(); }
  [[nodiscard]] std::string endpoint(std::size_t member) const;
  [[nodiscard]] std::string log_file(std::size_t member) const;
  [[nodiscard]] std::string peer_url(std::size_t member) const;

  /// Root's token, for the calls that inspect and change the cluster. Empty while auth is off.
  [[nodiscard]] const std::string& token() const { return token_; }
  void set_token(std::string token) { token_ = std::move(token); }

  /// The program of the next starts.
  [[nodiscard]] const std::string& server() const { return options_.server; }
  void set_server(std::string program) { options_.server = std::move(program); }

  /// How it will be started.
  [[nodiscard]] Launch launch(std::size_t member) const;
  /// From its next start on.
  void change_flags(std::size_t member, std::map<std::string, std::string> flags) {
    changed_flags_[member] = std::move(flags);
  }
  void start(std::size_t member);
  /// Throws MemberEnded if one that should run does not.
  void check_running();
  /// A member may exit if a write to its store finds the disk full. check_running() then starts it
  /// again, as soon as the disk has space.
  void set_disk_full(std::size_t member, bool is_full);
  /// SIGKILL, and waits until the process is gone.
  void kill(std::size_t member);
  /// SIGSTOP: it stands still, but keeps its memory and its connections. It can be killed, too.
  void pause(std::size_t member);
  /// The same, and waits until none of its threads does anything but wait for the disk. What
  /// happens to its machine next, it can tell no other.
  void freeze(std::size_t member);
  /// SIGCONT: it goes on where it was, with everything it believed then. It may have been killed.
  void resume(std::size_t member);
  [[nodiscard]] bool is_running(std::size_t member) const { return processes_[member].has_value(); }

  /// Asks the members that run; empty if none leads or the answer takes too long.
  [[nodiscard]] std::optional<std::size_t> leader();
  /// Throws if the member does not serve within `limit`. A witness only has to know a leader.
  void wait_until_serving(std::size_t member, std::chrono::seconds limit);
  [[nodiscard]] std::optional<etcdserverpb::StatusResponse> status(std::size_t member);
  /// Of all that it holds.
  [[nodiscard]] std::optional<std::uint32_t> hash(std::size_t member);
  /// Returns nothing if the member does not answer.
  [[nodiscard]] std::optional<double> metric(std::size_t member, const std::string& name) const;
  /// Polls `condition`. Throws std::runtime_error with `what` if it does not hold within a minute.
  void await(const std::string& what, const std::function<bool()>& condition);

 private:
  [[nodiscard]] bool knows_leader(std::size_t member);
  /// Returns whether the member's log names a full disk as the reason for its last exit.
  [[nodiscard]] bool ran_out_of_space(std::size_t member) const;
  [[nodiscard]] std::string address(std::size_t member) const;

  ClusterOptions options_;
  std::vector<std::optional<pid_t>> processes_;
  std::vector<std::map<std::string, std::string>> changed_flags_;
  std::vector<std::unique_ptr<etcdserverpb::Maintenance::Stub>> maintenance_;
  std::set<std::size_t> full_disks_;
  std::string token_;
};

}  // namespace raftkit::jepsen
