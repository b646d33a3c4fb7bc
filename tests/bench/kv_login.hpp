// The Authenticate call for load programs.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "bench/http2_client.hpp"

namespace raftkit::bench {

struct Credentials {
  std::string name;
  std::string password;
};

/// Parses NAME:PASSWORD. Throws std::invalid_argument if the colon is missing.
[[nodiscard]] Credentials parse_credentials(const std::string& text);

struct LoginResult {
  std::string token;
  std::string failure;  ///< empty if the login succeeded
};

/// One login. Owner: the thread that runs the connection.
class Login final : public Call {
 public:
  explicit Login(std::function<void(const LoginResult&)> on_end) : on_end_(std::move(on_end)) {}

  void begin(Connection& connection, const Credentials& user);

  void received(std::string_view message) override;
  void ended(const std::string& failure) override;

 private:
  std::function<void(const LoginResult&)> on_end_;
  std::string token_;
};

}  // namespace raftkit::bench
