#include "differential/auth_server.hpp"

#include <algorithm>
#include <memory>
#include <stdexcept>
#include <tuple>

namespace kvstore::differential {

namespace {

raftkit::jepsen::ClusterOptions with_auth_flags(raftkit::jepsen::ClusterOptions options) {
  options.equip = [](std::size_t /*member*/, raftkit::jepsen::Launch& launch) {
    launch.flags["bcrypt-cost"] = "4";
    // Otherwise etcd 3.5.30 can still find a user that was just deleted.
    launch.flags["backend-batch-limit"] = "1";
  };
  return options;
}

/// Permissions are sorted by key. The order of those with the same key is up to the server.
void sort_equal_keys(etcdserverpb::AuthRoleGetResponse& role) {
  auto& all = *role.mutable_perm();
  const auto by_key = [](const auto& one, const auto& other) { return one.key() < other.key(); };
  if (!std::is_sorted(all.begin(), all.end(), by_key)) return;
  std::sort(all.begin(), all.end(), [](const auto& one, const auto& other) {
    return std::tie(one.key(), one.range_end()) < std::tie(other.key(), other.range_end());
  });
}

/// Returns the response without what differs between any two servers.
std::string comparable_text(google::protobuf::Message& response) {
  if (dynamic_cast<etcdserverpb::StatusResponse*>(&response) != nullptr ||
      dynamic_cast<etcdserverpb::MemberListResponse*>(&response) != nullptr ||
      dynamic_cast<etcdserverpb::HashResponse*>(&response) != nullptr)
    return "an answer about the member";
  if (auto* login = dynamic_cast<etcdserverpb::AuthenticateResponse*>(&response))
    return login->token().empty() ? "no token" : "a token";
  if (auto* role = dynamic_cast<etcdserverpb::AuthRoleGetResponse*>(&response))
    sort_equal_keys(*role);
  // The next response about keys shows whether the revision has changed.
  response.GetReflection()->ClearField(&response,
                                       response.GetDescriptor()->FindFieldByName("header"));
  return one_line(response);
}

}  // namespace

AuthServer::AuthServer(raftkit::jepsen::ClusterOptions options)
    : server_(with_auth_flags(std::move(options))) {}

template <class Response>
Response AuthServer::must(const google::protobuf::Message& request) {
  const auto [status, response] = server_.call_method(request);
  if (!status.ok()) {
    throw std::runtime_error(std::string(request.GetDescriptor()->name()) +
                             " fails: " + error_text(status));
  }
  return dynamic_cast<const Response&>(*response);
}

void AuthServer::act_as(const std::string& caller) {
  const auto token = tokens_.find(caller);
  server_.set_token(token == tokens_.end() ? "" : token->second);
}

void AuthServer::begin() {
  if (is_enabled_) {
    act_as(kRoot);
    must<etcdserverpb::AuthDisableResponse>(etcdserverpb::AuthDisableRequest());
  }
  is_enabled_ = false;
  tokens_.clear();
  act_as("");
  const auto users = must<etcdserverpb::AuthUserListResponse>(etcdserverpb::AuthUserListRequest());
  for (const std::string& user : users.users()) {
    etcdserverpb::AuthUserDeleteRequest request;
    request.set_name(user);
    must<etcdserverpb::AuthUserDeleteResponse>(request);
  }
  const auto roles = must<etcdserverpb::AuthRoleListResponse>(etcdserverpb::AuthRoleListRequest());
  for (const std::string& role : roles.roles()) {
    etcdserverpb::AuthRoleDeleteRequest request;
    request.set_role(role);
    must<etcdserverpb::AuthRoleDeleteResponse>(request);
  }
  server_.begin({});
}

Reply AuthServer::perform(const AuthStep& step) {
  act_as(step.caller);
  Reply reply = std::visit([this](const auto& request) { return perform(request); }, step.request);
  if (reply.is_ok && step.is<etcdserverpb::AuthEnableRequest>()) is_enabled_ = true;
  if (reply.is_ok && step.is<etcdserverpb::AuthDisableRequest>()) is_enabled_ = false;
  return reply;
}

Reply AuthServer::perform(const Operation& operation) {
  std::string text = server_.perform(operation);
  const bool is_ok =
      !text.starts_with("error ") && text.find("canceled: true") == std::string::npos;
  act_as(is_enabled_ ? kRoot : "");
  for (const std::string& events : server_.finish_watches())
    text += events;
  return {is_ok, text};
}

Reply AuthServer::perform(const AdminRequest& request) {
  const auto [status, response] = server_.call_method(*request);
  if (!status.ok()) return {false, error_text(status)};
  if (const auto* login = dynamic_cast<const etcdserverpb::AuthenticateRequest*>(request.get()))
    tokens_[login->name()] = dynamic_cast<etcdserverpb::AuthenticateResponse&>(*response).token();
  return {true, comparable_text(*response)};
}

std::vector<std::string> AuthServer::leased_keys(std::int64_t lease) {
  act_as(kRoot);
  std::vector<std::string> keys;
  const auto all = must<etcdserverpb::LeaseLeasesResponse>(etcdserverpb::LeaseLeasesRequest());
  for (const auto& each : all.leases()) {
    if (lease != 0 && each.id() != lease) continue;
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(each.id());
    request.set_keys(true);
    const auto response = must<etcdserverpb::LeaseTimeToLiveResponse>(request);
    keys.insert(keys.end(), response.keys().begin(), response.keys().end());
  }
  return keys;
}

}  // namespace kvstore::differential
