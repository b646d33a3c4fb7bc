#include "differential/auth_comparison.hpp"

#include <cstdio>
#include <fstream>
#include <utility>

#include "differential/known_differences.hpp"

namespace kvstore::differential {

namespace {

struct AuthError {
  grpc::StatusCode code;
  const char* text;

  [[nodiscard]] Reply reply() const { return {false, error_text({code, text})}; }
};

constexpr AuthError kEmptyUser{grpc::INVALID_ARGUMENT, "etcdserver: user name is empty"};
constexpr AuthError kInvalidToken{grpc::UNAUTHENTICATED, "etcdserver: invalid auth token"};
constexpr AuthError kDenied{grpc::PERMISSION_DENIED, "etcdserver: permission denied"};
constexpr AuthError kInvalidManagement{grpc::INVALID_ARGUMENT,
                                       "etcdserver: invalid auth management"};
constexpr AuthError kFailedLogin{grpc::INVALID_ARGUMENT,
                                 "etcdserver: authentication failed, invalid user ID or password"};

Reply denied_watch(std::int64_t revision) {
  etcdserverpb::WatchResponse response;
  response.mutable_header()->set_revision(revision);
  response.set_watch_id(-1);
  response.set_created(true);
  response.set_canceled(true);
  response.set_cancel_reason(std::string("rpc error: code = PermissionDenied desc = ") +
                             kDenied.text);
  return {false, one_line(response)};
}

Reply root_role() {
  etcdserverpb::AuthRoleGetResponse response;
  authpb::Permission& everything = *response.add_perm();
  everything.set_permtype(authpb::Permission::READWRITE);
  everything.set_range_end(std::string(1, '\0'));
  return {true, one_line(response)};
}

AuthStep revocation_of(const AuthStep& step, const std::string& caller) {
  const auto& grant = *step.as<etcdserverpb::AuthRoleGrantPermissionRequest>();
  etcdserverpb::AuthRoleRevokePermissionRequest request;
  request.set_role(grant.name());
  request.set_key(grant.perm().key());
  request.set_range_end(grant.perm().range_end());
  return admin_step(caller, request);
}

/// The steps with which root reads everything that a script can have changed.
std::vector<AuthStep> closing_steps() {
  etcdserverpb::RangeRequest keys;
  keys.set_key(std::string(1, '\0'));
  keys.set_range_end(std::string(1, '\0'));
  std::vector<AuthStep> steps = {{kRoot, Operation{keys}},
                                 {kRoot, Operation{etcdserverpb::LeaseLeasesRequest()}}};
  for (const char* name : {"alice", "bob"}) {
    etcdserverpb::AuthUserGetRequest user;
    user.set_name(name);
    steps.push_back(admin_step(kRoot, user));
  }
  for (const char* name : {"left", "right"}) {
    etcdserverpb::AuthRoleGetRequest role;
    role.set_role(name);
    steps.push_back(admin_step(kRoot, role));
  }
  return steps;
}

}  // namespace

std::vector<std::string> undocumented_differences(const std::string& path) {
  std::ifstream file(path);
  std::string page;
  for (std::string word; file >> word;)
    page += word + " ";
  std::vector<std::string> missing;
  for (const KnownAuthDifference& known : known_auth_differences()) {
    if (page.find(known.sentence) == std::string::npos) missing.emplace_back(known.sentence);
  }
  return missing;
}

AuthComparison::AuthComparison(raftkit::jepsen::ClusterOptions etcd,
                               raftkit::jepsen::ClusterOptions kvstore)
    : etcd_(std::move(etcd)), kvstore_(std::move(kvstore)) {}

void AuthComparison::run(const AuthScript& script) {
  etcd_.begin();
  kvstore_.begin();
  // kvstore delays logins more and more after a few failures. A restart makes it forget them.
  constexpr int undelayed_failures = 3;
  if (failed_logins_ >= undelayed_failures) {
    kvstore_.restart();
    failed_logins_ = 0;
  }
  model_ = {};
  for (const AuthStep& step : opening_steps())
    take(step);
  for (AuthStep step : script.steps) {
    if (auto* operation = std::get_if<Operation>(&step.request)) {
      *operation = at_revision(*operation, etcd_.revision());
      // No watcher of this mode starts in the past, so the compacted revision does not matter.
      if (known_difference(*operation, 1) != nullptr) continue;
    }
    take(step);
    ++compared_;
  }
  for (const AuthStep& step : closing_steps())
    take(step);
}

void AuthComparison::take(const AuthStep& step) {
  RC_LOG() << step.text() << "\n";
  const auto* known = known_auth_difference(
      {step, model_, [this](std::int64_t lease) { return etcd_.leased_keys(lease); }});
  const Reply expected = expected_reply(step, known);
  const Reply found = kvstore_.perform(step);
  if (expected != found) {
    has_failed_ = true;
    if (known != nullptr) RC_LOG() << "known:    " << known->sentence << "\n";
    RC_LOG() << "expected: " << expected.text << "\nkvstore:  " << found.text << "\n";
    RC_FAIL("the answers differ");
  }
  if (known != nullptr) {
    ++met_[known];
  } else if (model_.identity_of(step.caller) == Identity::user &&
             !model_.is_unrestricted(step.caller)) {
    if (found.is_ok) ++served_;
    if (found == kDenied.reply()) ++denied_;
  }
  if (found == kFailedLogin.reply()) ++failed_logins_;
  if (found.is_ok) model_.apply(step);
  // The test itself needs root's token, to change a watched key and to clean up.
  if (found.is_ok && step.is<etcdserverpb::AuthEnableRequest>())
    take(login_step(kRoot, kRootPassword));
}

Reply AuthComparison::expected_reply(const AuthStep& step, const KnownAuthDifference* known) {
  if (known == nullptr) return etcd_.perform(step);
  const std::string accepted_caller = model_.is_enabled() ? step.caller : "";
  switch (known->treatment) {
    case Treatment::refused:
      return refusal_of(step);
    case Treatment::invalid_management:
      return kInvalidManagement.reply();
    case Treatment::failed_login:
      return kFailedLogin.reply();
    case Treatment::etcd_lacks_the_root_permission:
      return root_role();
    case Treatment::etcd_gets_the_token_of_root:
      return etcd_.perform({kRoot, step.request});
    case Treatment::etcd_revokes_the_range_first:
      etcd_.perform(revocation_of(step, accepted_caller));
      break;
    case Treatment::etcd_gets_no_token:
      break;
  }
  return etcd_.perform({accepted_caller, step.request});
}

Reply AuthComparison::refusal_of(const AuthStep& step) const {
  const Identity identity = model_.identity_of(step.caller);
  const AuthError& without_identity = identity == Identity::anonymous ? kEmptyUser : kInvalidToken;
  const AuthError& error = identity == Identity::user ? kDenied : without_identity;
  return step.is<etcdserverpb::WatchCreateRequest>() ? denied_watch(etcd_.revision())
                                                     : error.reply();
}

bool AuthComparison::report() const {
  std::printf(
      "%llu operations compared; both servers served %llu and denied %llu of restricted users\n",
      static_cast<unsigned long long>(compared_),
      static_cast<unsigned long long>(served_),
      static_cast<unsigned long long>(denied_));
  for (const KnownAuthDifference& known : known_auth_differences()) {
    const auto count = met_.find(&known);
    std::printf("met %d times: %s\n",
                count == met_.end() ? 0 : count->second,
                std::string(known.sentence).c_str());
  }
  return served_ > 0 && denied_ > 0;
}

}  // namespace kvstore::differential
