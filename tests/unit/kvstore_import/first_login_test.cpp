// Logins to an imported cluster, which has no token secret at first.
#include <string>

#include <catch2/catch.hpp>

#include "../kvstore_rpc/lone_server.hpp"
#include "auth/credentials/password.hpp"
#include "etcd_file.hpp"

namespace kvstore::test::first_login_test {

namespace {

class ImportedServer : public LoneServer {
 public:
  explicit ImportedServer(bool is_password_empty = false) {
    static const std::string secret = auth::hash_password("secret", auth::kMinBcryptCost).value();
    const std::string hash =
        is_password_empty ? auth::hash_password("", auth::kMinBcryptCost).value() : secret;
    context().bcrypt_cost = auth::kMinBcryptCost;
    EtcdFile file;
    file.enable_auth(8);
    file.add_user("root", hash, {"root"});
    file.add_user("other", hash, {});
    must(import_into(machine, file.snapshot()));
  }

  auto ask_login(const std::string& password = "secret") {
    etcdserverpb::AuthenticateRequest request;
    request.set_name("root");
    request.set_password(password);
    return ask<etcdserverpb::AuthenticateResponse>("/etcdserverpb.Auth/Authenticate", request);
  }
  StatusCode try_put() {
    return refusal_of(ask<PutResponse>("/etcdserverpb.KV/Put", put_of("a"))).code;
  }
  /// As a command from another member.
  void apply(const AuthChange& change) {
    Command command;
    *command.mutable_auth() = change;
    command.mutable_proposer()->set_is_server(true);
    machine.apply({command});
  }
};

}  // namespace

TEST_CASE("Only the first successful login after an import proposes a secret", "[kvstore][auth]") {
  ImportedServer server;

  CHECK(server.refusal_of(server.ask_login("wrong")).code == StatusCode::invalid_argument);
  CHECK(server.proposals == 0);
  server.token = server.wait_for(server.ask_login()).token();
  (void)server.wait_for(server.ask_login());

  CHECK(server.proposals == 1);
  CHECK(server.try_put() == StatusCode::ok);
}

TEST_CASE("A stored empty password logs in only to change itself", "[kvstore][auth]") {
  ImportedServer server(true);
  const auto try_change = [&](const std::string& user) {
    etcdserverpb::AuthUserChangePasswordRequest request;
    request.set_name(user);
    request.set_password("secret");
    return server
        .refusal_of(server.ask<etcdserverpb::AuthUserChangePasswordResponse>(
            "/etcdserverpb.Auth/UserChangePassword", request))
        .code;
  };
  server.token = server.wait_for(server.ask_login("")).token();

  CHECK(server.try_put() == StatusCode::unauthenticated);
  CHECK(try_change("other") == StatusCode::permission_denied);
  CHECK(try_change("root") == StatusCode::ok);
  CHECK(try_change("root") != StatusCode::ok);

  server.token = server.wait_for(server.ask_login()).token();
  CHECK(server.try_put() == StatusCode::ok);
}

TEST_CASE("A login uses the secret of a member that was faster", "[kvstore][auth]") {
  ImportedServer server;
  AuthChange change;
  change.set_set_secret(std::string(32, 's'));
  server.before_next_proposal = [&] { server.apply(change); };

  server.token = server.wait_for(server.ask_login()).token();

  CHECK((*server.machine).policy()->settings.secret() == change.set_secret());
  CHECK(server.try_put() == StatusCode::ok);
}

TEST_CASE("A login fails if the password is changed while it waits for the secret",
          "[kvstore][auth]") {
  ImportedServer server;
  AuthChange change;
  change.mutable_change_password()->set_user("root");
  server.before_next_proposal = [&] { server.apply(change); };

  CHECK(server.refusal_of(server.ask_login()).code == StatusCode::invalid_argument);
}

TEST_CASE("A login can be repeated if the secret could not be stored", "[kvstore][auth]") {
  ImportedServer server;
  server.write_failure = raftkit::Errc::timed_out;

  CHECK(server.refusal_of(server.ask_login()).code == StatusCode::unavailable);
  server.write_failure = {};
  CHECK(server.refusal_of(server.ask_login()).is_ok());
}

TEST_CASE("The first token works at a member that has not yet applied the secret",
          "[kvstore][auth]") {
  ImportedServer ahead;
  ImportedServer lagging;
  lagging.token = ahead.wait_for(ahead.ask_login()).token();
  AuthChange change;
  change.set_set_secret((*ahead.machine).policy()->settings.secret());

  CHECK(lagging.try_put() == StatusCode::unauthenticated);  // Its cluster has no secret.
  lagging.before_next_round = [&] { lagging.apply(change); };
  CHECK(lagging.try_put() == StatusCode::ok);
}

}  // namespace kvstore::test::first_login_test
