// The Authenticate method, which exchanges a password for a token.
// It needs a log entry only if the cluster has no token secret yet.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "auth/policy.hpp"
#include "rpc/auth/login_queue.hpp"
#include "rpc/auth/password_worker.hpp"
#include "rpc/unary_call.hpp"

namespace kvstore {

using LoginCall = UnaryCall<etcdserverpb::AuthenticateRequest, etcdserverpb::AuthenticateResponse>;

/// Owner: the thread of `executor`.
class Logins : public std::enable_shared_from_this<Logins> {
 public:
  /// `context` must outlive it.
  Logins(const ServiceContext& context,
         const Call::Executor& executor,
         std::shared_ptr<PasswordWorker> worker);

  void serve(const std::shared_ptr<LoginCall>& call);

 private:
  /// Go clients log in for each new stream, which must not cost a bcrypt hash each time.
  struct Remembered {
    std::string hash;  ///< The user's bcrypt hash at that login.
    std::string mac;   ///< Of the password, under key_.
  };

  void enqueue(const std::shared_ptr<LoginCall>& call);
  void verify(const std::shared_ptr<LoginCall>& call, const LoginQueue::Done& done);
  void conclude(const std::shared_ptr<LoginCall>& call, const std::string& hash, bool matches);
  void issue(const std::shared_ptr<LoginCall>& call, auth::PolicyPtr policy);
  void create_secret(const std::shared_ptr<LoginCall>& call);
  void refuse(LoginCall& call, RefusalLog::Kind kind, std::string_view cause) const;
  void refuse_as_surplus(LoginCall& call) const;
  /// Returns a keyed digest of the address, the name, the password and `hash`, or an empty string.
  [[nodiscard]] std::string guess_of(const LoginCall& call, const std::string& hash) const;
  [[nodiscard]] bool is_remembered(const LoginCall& call, const std::string& hash) const;
  void remember(const LoginCall& call, const auth::PolicyPtr& policy, const std::string& hash);

  const ServiceContext& context_;
  std::shared_ptr<PasswordWorker> worker_;
  std::shared_ptr<LoginQueue> queue_;
  std::string key_;                               // Random. If it is empty, nothing is remembered.
  std::map<std::string, Remembered> remembered_;  // By user name.
  std::set<std::string> wrong_guesses_;
};

}  // namespace kvstore
