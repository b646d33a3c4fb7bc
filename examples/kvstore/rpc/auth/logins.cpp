#include "rpc/auth/logins.hpp"

#include <chrono>
#include <utility>

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "auth/credentials/mac.hpp"
#include "auth/credentials/password.hpp"
#include "auth/credentials/token_format.hpp"
#include "auth/credentials/tokens.hpp"
#include "rpc/access.hpp"
#include "rpc/propose.hpp"

namespace kvstore {

namespace {

/// A client that was given a user name continues without a token after this error.
Status auth_is_disabled() {
  return {StatusCode::failed_precondition, "etcdserver: authentication is not enabled"};
}

LoginQueue::Time time_on(const Call::Executor& executor) {
  return {.now = [] { return LoginQueue::Clock::now(); },
          .after =
              [executor](LoginQueue::Clock::duration pause, std::function<void()> then) {
                const auto timer = std::make_shared<boost::asio::steady_timer>(executor, pause);
                timer->async_wait(
                    [timer, then = std::move(then)](boost::system::error_code) { then(); });
              }};
}

std::string network_of(const LoginCall& call) {
  return kvstore::network_of(call.untyped()->client_info().address);
}

/// Drops the bytes that cannot matter, because anybody can make thousands of requests wait. A name
/// that is cut is still too long for a token, and a password with a NUL byte keeps one.
void trim_login(LoginCall::Request& request) {
  LoginCall::Request trimmed;
  trimmed.set_name(request.name().substr(0, auth::kMaxTokenBytes));
  trimmed.set_password(request.password().substr(0, auth::kMaxPasswordBytes));
  if (request.password().contains('\0')) trimmed.mutable_password()->push_back('\0');
  request.Swap(&trimmed);
}

/// Returns an empty string if there is no such user.
std::string hash_of(const auth::Policy& policy, const std::string& name) {
  const StoredUser* user = policy.find_user(name);
  return user == nullptr ? std::string() : user->password_hash();
}

std::string_view cause_of_failure(const auth::Policy& policy, const std::string& name) {
  const StoredUser* user = policy.find_user(name);
  if (user == nullptr) return "there is no such user";
  return auth::is_bcrypt_hash(user->password_hash()) ? "the password is wrong"
                                                     : "the user has no password";
}

}  // namespace

Logins::Logins(const ServiceContext& context,
               const Call::Executor& executor,
               std::shared_ptr<PasswordWorker> worker)
    : context_(context),
      worker_(std::move(worker)),
      queue_(std::make_shared<LoginQueue>(time_on(executor))) {
  if (auto key = auth::random_bytes(auth::kSecretBytes)) key_ = *std::move(key);
}

void Logins::serve(const std::shared_ptr<LoginCall>& call) {
  trim_login(call->request);
  // At a member that cannot finish a read round, an operator who gives a user name out of habit can
  // still read the status and defragment.
  const raftkit::NodeStatus status = context_.replica.status();
  if (!context_.state_machine.policy()->is_enabled() && (!status.leader || !can_write(status)))
    return call->finish(auth_is_disabled());
  async_confirm_policy(context_, [weak = weak_from_this(), call](raftkit::error_code failed) {
    if (failed) return call->finish(to_status(raftkit::Error(failed)));
    boost::asio::dispatch(call->executor(), [weak, call] {
      if (const auto self = weak.lock()) self->enqueue(call);
    });
  });
}

void Logins::enqueue(const std::shared_ptr<LoginCall>& call) {
  if (!context_.state_machine.policy()->is_enabled()) return call->finish(auth_is_disabled());
  if (context_.tokens->kind() == auth::TokenOptions::Kind::none)
    return refuse(*call, RefusalLog::Kind::login_failed, "--auth-token is empty on this member");
  // This object owns the queue, so it outlives the attempts.
  queue_->add(network_of(*call),
              call->request.name(),
              {.run = [this, call](const LoginQueue::Done& done) { verify(call, done); },
               .refuse = [this, call] { refuse_as_surplus(*call); },
               .is_given_up = [call] { return call->is_over(); },
               .guess = guess_of(*call, "")});
}

void Logins::verify(const std::shared_ptr<LoginCall>& call, const LoginQueue::Done& done) {
  auth::PolicyPtr policy = context_.state_machine.policy();
  const std::string hash = hash_of(*policy, call->request.name());
  if (is_remembered(*call, hash)) {
    issue(call, std::move(policy));
    return done(true);
  }
  // A client that repeats a stale password learns nothing, so it slows nobody down.
  if (wrong_guesses_.contains(guess_of(*call, hash))) {
    conclude(call, hash, false);
    return done(true);
  }
  const auto matches = std::make_shared<bool>(false);
  const auto work =
      [matches, hash, password = call->request.password(), cost = context_.bcrypt_cost] {
        *matches = auth::verify_password(password, hash, cost);
      };
  const auto finish = [weak = weak_from_this(), call, done, hash, matches](bool has_run) {
    if (const auto self = weak.lock()) {
      *matches = *matches || self->is_remembered(*call, hash);
      has_run || *matches ? self->conclude(call, hash, *matches) : self->refuse_as_surplus(*call);
    }
    // A cancelled attempt counts as a failure too. Its client has learned from the delay that this
    // is not the remembered password.
    done(*matches);
  };
  // The login of another client may have verified the same password meanwhile.
  const auto is_needless = [weak = weak_from_this(), call, hash] {
    const auto self = weak.lock();
    return call->is_over() || self == nullptr || self->is_remembered(*call, hash);
  };
  worker_->add(network_of(*call), {.work = work, .done = finish, .is_given_up = is_needless});
}

void Logins::conclude(const std::shared_ptr<LoginCall>& call,
                      const std::string& hash,
                      bool matches) {
  auth::PolicyPtr policy = context_.state_machine.policy();
  const std::string& name = call->request.name();
  if (std::string guess = matches ? "" : guess_of(*call, hash); !guess.empty()) {
    constexpr std::size_t most_guesses = 10'000;
    if (wrong_guesses_.size() >= most_guesses) wrong_guesses_.clear();
    wrong_guesses_.insert(std::move(guess));
  }
  // The password may have been changed while the worker was hashing.
  if (!matches || hash != hash_of(*policy, name))
    return refuse(*call, RefusalLog::Kind::login_failed, cause_of_failure(*policy, name));
  remember(*call, policy, hash);
  issue(call, std::move(policy));
}

void Logins::issue(const std::shared_ptr<LoginCall>& call, auth::PolicyPtr policy) {
  if (!policy->is_enabled()) return call->finish(auth_is_disabled());
  if (policy->settings.secret().empty() &&
      context_.tokens->kind() == auth::TokenOptions::Kind::simple)
    return create_secret(call);
  // Signing with an RSA key takes too long for the main thread.
  context_.readers.async_read(
      Readers::Kind::key,
      call->client(),
      [&context = context_, call, policy = std::move(policy)](raftkit::error_code refused) {
        if (refused) return call->finish(to_status(raftkit::Error(refused)));
        const auto token =
            context.tokens->issue({call->request.name(),
                                   policy->settings.revision(),
                                   auth::password_tag(hash_of(*policy, call->request.name()),
                                                      call->request.password().empty())},
                                  policy->settings.secret(),
                                  std::chrono::system_clock::now());
        if (!token) return call->finish({StatusCode::unknown, token.error().message()});
        context.refusals->count_login();
        call->response.mutable_header()->set_revision(context.state_machine.revision());
        call->response.set_token(*token);
        call->finish();
      });
}

/// A cluster that was imported with authentication enabled has no secret until its first login.
void Logins::create_secret(const std::shared_ptr<LoginCall>& call) {
  const auto secret = auth::random_bytes(auth::kSecretBytes);
  if (!secret) return call->finish(to_status(secret.error()));
  Command command;
  command.mutable_auth()->set_set_secret(*secret);
  const auto resume = [weak = weak_from_this(), call](raftkit::error_code failed) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    if (failed) return call->finish(failed_proposal(self->context_.replica, failed));
    // The login starts again, because the password may have been changed meanwhile.
    self->enqueue(call);
  };
  submit(context_,
         auth::Caller::server(),
         command,
         [call, resume](raftkit::error_code failed, const raftkit::ProposeResult&) {
           boost::asio::post(call->executor(), [resume, failed] { resume(failed); });
         });
}

void Logins::refuse(LoginCall& call, RefusalLog::Kind kind, std::string_view cause) const {
  const Call& untyped = *call.untyped();
  context_.refusals->add(
      *context_.log,
      {kind, call.request.name(), untyped.client_info().address, untyped.path(), cause},
      RefusalLog::Clock::now());
  if (kind == RefusalLog::Kind::too_many_logins)
    return call.finish(to_status(raftkit::Errc::overloaded));
  call.finish({StatusCode::invalid_argument,
               "etcdserver: authentication failed, invalid user ID or password"});
}

void Logins::refuse_as_surplus(LoginCall& call) const {
  if (call.is_over()) return call.finish({StatusCode::cancelled});
  refuse(call, RefusalLog::Kind::too_many_logins, "too many logins from this address are waiting");
}

std::string Logins::guess_of(const LoginCall& call, const std::string& hash) const {
  const auto mac = auth::hmac_sha256(
      key_, network_of(call) + " " + hash + " " + call.request.SerializeAsString());
  return mac && !key_.empty() ? *mac : "";
}

bool Logins::is_remembered(const LoginCall& call, const std::string& hash) const {
  const auto found = remembered_.find(call.request.name());
  if (found == remembered_.end() || found->second.hash != hash) return false;
  const auto mac = auth::hmac_sha256(key_, call.request.password());
  return mac && auth::equals_in_constant_time(*mac, found->second.mac);
}

void Logins::remember(const LoginCall& call,
                      const auth::PolicyPtr& policy,
                      const std::string& hash) {
  if (key_.empty()) return;
  if (remembered_.size() > 2 * policy->users.size())
    std::erase_if(remembered_,
                  [&](const auto& each) { return !policy->users.contains(each.first); });
  if (auto mac = auth::hmac_sha256(key_, call.request.password()))
    remembered_[call.request.name()] = {hash, *std::move(mac)};
}

}  // namespace kvstore
