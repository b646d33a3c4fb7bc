// A client of one of the two servers that logs in and sends each request as its caller.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "differential/auth_step.hpp"
#include "differential/server.hpp"

namespace kvstore::differential {

struct Reply {
  bool is_ok = false;
  std::string text;  ///< as Server::perform() returns it

  friend bool operator==(const Reply&, const Reply&) = default;
};

/// Owner: the test's thread.
class AuthServer {
 public:
  /// Starts the server.
  explicit AuthServer(raftkit::jepsen::ClusterOptions options);

  /// Disables authentication, and deletes all users, roles, keys and leases.
  void begin();
  /// Call it only while authentication is disabled.
  void restart() { server_.start(); }
  /// A watcher that is created also receives a put and a deletion, which become part of the reply.
  Reply perform(const AuthStep& step);

  /// Returns the keys of a lease or, given 0, those of all leases.
  [[nodiscard]] std::vector<std::string> leased_keys(std::int64_t lease);
  [[nodiscard]] std::int64_t revision() const { return server_.revision(); }

 private:
  void act_as(const std::string& caller);
  Reply perform(const Operation& operation);
  Reply perform(const AdminRequest& request);
  /// Throws std::runtime_error if the call fails.
  template <class Response>
  Response must(const google::protobuf::Message& request);

  Server server_;
  std::map<std::string, std::string> tokens_;  // of each user's last login
  bool is_enabled_ = false;
};

}  // namespace kvstore::differential
