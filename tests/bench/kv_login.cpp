#include "bench/kv_login.hpp"

#include <cstddef>
#include <stdexcept>

#include "proto/rpc.pb.h"

namespace raftkit::bench {

Credentials parse_credentials(const std::string& text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string::npos)
    throw std::invalid_argument("--user " + text + ", which must be NAME:PASSWORD");
  return {text.substr(0, colon), text.substr(colon + 1)};
}

void Login::begin(Connection& connection, const Credentials& user) {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(user.name);
  request.set_password(user.password);
  connection.begin(*this, "/etcdserverpb.Auth/Authenticate", framed(request));
}

void Login::received(std::string_view message) {
  etcdserverpb::AuthenticateResponse response;
  if (!response.ParseFromArray(message.data(), static_cast<int>(message.size())))
    throw std::runtime_error("the answer to a login is not an AuthenticateResponse");
  token_ = response.token();
}

void Login::ended(const std::string& failure) {
  on_end_({std::exchange(token_, ""), failure});
}

}  // namespace raftkit::bench
