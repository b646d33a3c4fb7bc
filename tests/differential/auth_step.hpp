// Generated requests for servers that have authentication enabled, each with its caller.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include <google/protobuf/message.h>
#include <rapidcheck.h>

#include "differential/operation.hpp"

namespace kvstore::differential {

/// The request of a unary method of the services Auth, Cluster and Maintenance.
using AdminRequest = std::shared_ptr<const google::protobuf::Message>;

inline constexpr const char* kRoot = "root";
inline constexpr const char* kRootPassword = "secret";

struct AuthStep {
  /// The request carries the token of this user's last login. Empty: it carries none.
  std::string caller;
  std::variant<Operation, AdminRequest> request;

  [[nodiscard]] const google::protobuf::Message& message() const;
  /// Returns null if the request has another type.
  template <class Request>
  [[nodiscard]] const Request* as() const {
    return dynamic_cast<const Request*>(&message());
  }
  template <class... Requests>
  [[nodiscard]] bool is() const {
    return (... || (as<Requests>() != nullptr));
  }
  [[nodiscard]] std::string text() const;
};

template <class Request>
[[nodiscard]] AuthStep admin_step(std::string caller, Request request) {
  return {std::move(caller), std::make_shared<const Request>(std::move(request))};
}
[[nodiscard]] AuthStep login_step(const std::string& user, const std::string& password);

/// The steps that take an empty store to the state in which each script starts. In that state
/// authentication is enabled, two leases exist, and two users with a role each have logged in.
[[nodiscard]] std::vector<AuthStep> opening_steps();

struct AuthScript {
  std::vector<AuthStep> steps;
};
// NOLINTNEXTLINE(readability-identifier-naming): RapidCheck looks for this name
void showValue(const AuthScript& script, std::ostream& os);

/// A script that fails is shrunk by leaving out steps.
[[nodiscard]] rc::Gen<AuthScript> auth_scripts();

}  // namespace kvstore::differential
