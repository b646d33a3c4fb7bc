// What ClientPortOptions::admit sees of a client's request.
//
// Tier: start.
#pragma once

#include <optional>
#include <string_view>

#include "raftkit/detail/machine_type.hpp"

namespace raftkit {

/// One valid request of a client outside the cluster. Owner: that call of the function.
///
///     options.clients->admit = [](const ClientCall& call) -> Result<void> {
///       if (!call.is_command() || call.name() == "shop") return {};
///       return Error(Errc::permission_denied, "only the shop may write");
///     };
class ClientCall {
 public:
  /// Only raftkit makes one.
  ClientCall(std::string_view name,
             GroupId group,
             const detail::RequestType& type,
             std::string_view body)
      : name_(name), group_(group), type_(type), body_(body) {}

  /// Returns the common name (CN) of the client's certificate. It is empty unless the port has
  /// verified that certificate.
  [[nodiscard]] std::string_view name() const { return name_; }
  /// Returns the group to which the request goes.
  [[nodiscard]] GroupId group() const { return group_; }
  /// Returns false for a query or a watch.
  [[nodiscard]] bool is_command() const { return type_.kind == detail::RequestKind::command; }
  /// Returns the request if it is a `Request`.
  template <class Request>
  [[nodiscard]] std::optional<Request> as() const {
    static_assert(detail::HasNumber<Request>, "this type is no request");
    if (type_.number != detail::number_of_request<Request>()) return std::nullopt;
    return *Codec<Request>::decode(body_, UnknownFields::refuse);
  }

 private:
  std::string_view name_;
  GroupId group_;
  const detail::RequestType& type_;
  std::string_view body_;
};

}  // namespace raftkit
