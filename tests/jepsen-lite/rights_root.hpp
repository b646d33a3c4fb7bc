// A client that grants and revokes rights as root.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <grpcpp/grpcpp.h>

#include "jepsen-lite/rights_session.hpp"
#include "proto/rpc.grpc.pb.h"

namespace raftkit::jepsen::rights {

/// Each call goes to a random member. A function that returns false or nothing has met an error,
/// and its change may still take effect at any later time.
///
/// Owner: one thread.
class RootClient {
 public:
  RootClient(const std::vector<std::string>& endpoints, std::string token, std::uint64_t seed);

  /// Creates root and enables authentication. Returns root's token. Throws std::runtime_error if
  /// the cluster does not do that within a minute.
  [[nodiscard]] static std::string enable_auth(const std::vector<std::string>& endpoints);

  /// Creates the role, the lease and the user.
  [[nodiscard]] std::optional<Account> create(const std::string& user);
  [[nodiscard]] std::optional<std::string> log_in(const std::string& user);
  /// May be repeated after a failure. It then also succeeds if the right is gone already.
  [[nodiscard]] bool revoke(ChangeKind kind, const Account& account);
  /// Undoes the revocation. After a password change or a deletion the user must log in again.
  [[nodiscard]] bool restore(ChangeKind kind, const Account& account);
  /// Writes one of the user's keys.
  void write(Session& session);

  /// The errors that refused root's token or the right password.
  [[nodiscard]] const std::vector<std::string>& denials() const { return denials_; }

 private:
  template <class Service, class Sent, class Response>
  using Method = grpc::Status (Service::*)(grpc::ClientContext*, const Sent&, Response*);

  /// Repeats the call for a while if it certainly had no effect.
  template <class Stub, class Sent, class Response>
  std::optional<Response> call(Method<Stub, Sent, Response> method, const Sent& request);
  bool add_user(const std::string& user);
  bool grant_role(const std::string& user);
  bool grant_permission(const Account& account);
  bool send_revocation(ChangeKind kind, const Account& account);

  std::vector<std::shared_ptr<grpc::Channel>> channels_;
  std::string token_;
  std::mt19937_64 random_;
  std::optional<std::size_t> failed_member_;  // is avoided until another member fails
  grpc::Status status_;                       // of the last call
  std::string password_ = "first";            // of the user that was created last
  std::vector<std::string> denials_;
};

}  // namespace raftkit::jepsen::rights
