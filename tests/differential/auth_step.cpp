#include "differential/auth_step.hpp"

#include <initializer_list>
#include <ostream>

#include "unit/kvstore/random_requests.hpp"

namespace kvstore::differential {

namespace {

namespace pb = etcdserverpb;

constexpr std::int64_t kLeaseSeconds = 5000;  // no lease expires during a run

template <class Request>
Request with_name(const std::string& name) {
  Request request;
  request.set_name(name);
  return request;
}

template <class Request>
Request with_role(const std::string& role) {
  Request request;
  request.set_role(role);
  return request;
}

template <class Request>
Request with_password(const std::string& user, const std::string& password) {
  auto request = with_name<Request>(user);
  request.set_password(password);
  return request;
}

template <class Request>
Request with_id(std::int64_t id) {
  Request request;
  request.set_id(static_cast<decltype(request.id())>(id));
  return request;
}

pb::AuthUserGrantRoleRequest role_grant(const std::string& user, const std::string& role) {
  auto request = with_role<pb::AuthUserGrantRoleRequest>(role);
  request.set_user(user);
  return request;
}

pb::AuthRoleGrantPermissionRequest permission_grant(const std::string& role,
                                                    authpb::Permission::Type type,
                                                    const std::string& key,
                                                    const std::string& range_end) {
  auto request = with_name<pb::AuthRoleGrantPermissionRequest>(role);
  request.mutable_perm()->set_permtype(type);
  request.mutable_perm()->set_key(key);
  request.mutable_perm()->set_range_end(range_end);
  return request;
}

pb::LeaseGrantRequest lease_grant(std::int64_t id) {
  auto request = with_id<pb::LeaseGrantRequest>(id);
  request.set_ttl(kLeaseSeconds);
  return request;
}

/// Makes the steps that belong to one seed.
class StepMaker {
 public:
  explicit StepMaker(std::uint64_t seed) : random_(seed) {}

  std::vector<AuthStep> make() {
    const auto kind = random_.below(100);
    if (kind < 52) return {{caller(), about_keys()}};
    if (kind < 66) return {{caller(), about_leases()}};
    if (kind < 70) return {about_members()};
    if (kind < 75) return {login_step(user(), one_in(10) ? "wrong" : "one")};
    if (kind < 79) return {auth_read()};
    if (kind < 91) return {role_change()};
    if (kind < 99) return user_change();
    // Authentication comes back at once, so that few requests run without it.
    std::vector<AuthStep> steps = {admin_step(administrator(), pb::AuthDisableRequest()),
                                   {caller(), about_keys()},
                                   admin_step("", pb::AuthEnableRequest()),
                                   login_step("alice", "one")};
    if (one_in(3)) steps[1] = one_in(2) ? role_change() : user_change().front();
    return steps;
  }

 private:
  bool one_in(std::uint64_t count) { return random_.below(count) == 0; }
  std::string one_of(std::initializer_list<std::string> all) {
    return *(all.begin() + random_.below(all.size()));
  }
  std::string user() { return one_of({"alice", "bob"}); }
  std::string any_user() { return one_in(8) ? one_of({kRoot, "nobody"}) : user(); }
  std::string role() { return one_in(12) ? "other" : one_of({"left", "right"}); }
  std::string any_role() { return one_in(8) ? kRoot : role(); }
  std::string caller() { return one_in(3) ? one_of({kRoot, kRoot, ""}) : user(); }
  std::string administrator() { return one_in(5) ? caller() : kRoot; }
  std::int64_t lease() { return static_cast<std::int64_t>(1 + random_.below(3)); }

  /// RandomRequests makes transactions so large that a restricted user is hardly ever allowed one.
  pb::TxnRequest small_txn(int depth) {
    pb::TxnRequest txn = random_.txn(kWindow - 1, 0);
    txn.clear_success();
    txn.clear_failure();
    if (!one_in(3)) txn.clear_compare();
    for (auto count = random_.below(4) / 2 + random_.below(2); count > 0; --count) {
      pb::RequestOp& part = one_in(3) ? *txn.add_failure() : *txn.add_success();
      const auto kind = random_.below(depth > 0 ? 6 : 4);
      if (kind < 2) *part.mutable_request_put() = random_.put();
      if (kind == 2) *part.mutable_request_range() = random_.range(kWindow - 1);
      if (kind == 3) *part.mutable_request_delete_range() = random_.erase();
      if (kind > 3) *part.mutable_request_txn() = small_txn(depth - 1);
    }
    return txn;
  }

  Operation about_keys() {
    const auto kind = random_.below(100);
    if (kind < 25) return {random_.put()};
    if (kind < 35) return {random_.erase()};
    if (kind < 65) return {small_txn(2)};
    if (kind < 70) return {random_.txn(kWindow - 1)};
    pb::RangeRequest range = random_.range(kWindow - 1);
    range.set_serializable(one_in(3));
    if (kind < 88) return {range};
    if (kind < 97) {
      pb::WatchCreateRequest watch;
      watch.set_key(range.key());
      watch.set_range_end(one_in(5) ? test::kNoEnd : range.range_end());
      watch.set_prev_kv(one_in(2));
      return {watch};
    }
    pb::CompactionRequest compaction;
    compaction.set_revision(static_cast<std::int64_t>(random_.below(kWindow + 1)));
    compaction.set_physical(true);
    return {compaction};
  }

  Operation about_leases() {
    switch (random_.below(7)) {
      case 0:
        return {with_id<pb::LeaseRevokeRequest>(lease())};
      case 1:
        return {with_id<pb::LeaseKeepAliveRequest>(lease())};
      case 2:
      case 3: {
        auto request = with_id<pb::LeaseTimeToLiveRequest>(lease());
        request.set_keys(!one_in(4));
        return {request};
      }
      case 4:
        return {pb::LeaseLeasesRequest()};
      default:
        return {lease_grant(lease())};
    }
  }

  /// None of these changes the cluster, because it has no alarm and no member with the ID 1.
  AuthStep about_members() {
    const std::string who = caller();
    switch (random_.below(7)) {
      case 0:
        return admin_step(who, pb::StatusRequest());
      case 1:
        return admin_step(who, pb::MemberListRequest());
      case 2:
        return admin_step(who, with_id<pb::MemberRemoveRequest>(1));
      case 3:
        return admin_step(who, pb::HashRequest());
      case 4: {
        pb::MoveLeaderRequest request;
        request.set_targetid(1);
        return admin_step(who, request);
      }
      default: {
        pb::AlarmRequest request;
        request.set_action(one_in(2) ? pb::AlarmRequest::GET : pb::AlarmRequest::DEACTIVATE);
        request.set_alarm(pb::NOSPACE);
        return admin_step(who, request);
      }
    }
  }

  AuthStep auth_read() {
    const std::string who = one_in(2) ? kRoot : caller();
    const auto kind = random_.below(7);
    if (kind == 0) return admin_step(who, pb::AuthUserListRequest());
    if (kind == 1) return admin_step(who, pb::AuthRoleListRequest());
    if (kind < 4) return admin_step(who, with_name<pb::AuthUserGetRequest>(any_user()));
    return admin_step(who, with_role<pb::AuthRoleGetRequest>(any_role()));
  }

  /// Half of the ranges come from a few that adjoin, overlap, and are granted and revoked again.
  pb::RangeRequest permitted_range() {
    if (one_in(2)) return random_.range(1);
    pb::RangeRequest range;
    range.set_key(one_of({std::string(1, '\0'), "a", "a", "b"}));
    range.set_range_end(one_of({"", "b", "c", test::kNoEnd}));
    return range;
  }

  AuthStep role_change() {
    const std::string who = administrator();
    const auto kind = random_.below(24);
    if (kind < 2)
      return admin_step(who, with_name<pb::AuthRoleAddRequest>(one_in(6) ? "" : role()));
    if (kind < 3) return admin_step(who, with_role<pb::AuthRoleDeleteRequest>(any_role()));
    const pb::RangeRequest range = permitted_range();
    if (kind < 10) {
      auto request = with_role<pb::AuthRoleRevokePermissionRequest>(role());
      request.set_key(range.key());
      request.set_range_end(range.range_end());
      return admin_step(who, request);
    }
    const auto type = static_cast<authpb::Permission::Type>(random_.below(3));
    const std::string name = role();
    return admin_step(
        who, permission_grant(name, type, one_in(30) ? "" : range.key(), range.range_end()));
  }

  std::vector<AuthStep> user_change() {
    const std::string who = administrator();
    const auto kind = random_.below(12);
    if (kind < 7) {
      const std::string name = any_user();
      if (kind < 5) return {admin_step(who, role_grant(name, any_role()))};
      auto request = with_name<pb::AuthUserRevokeRoleRequest>(name);
      request.set_role(name == kRoot ? kRoot : any_role());
      return {admin_step(who, request)};
    }
    if (kind == 7) return {admin_step(who, with_name<pb::AuthUserDeleteRequest>(any_user()))};
    // Root's password never changes, because the test needs it.
    const std::string name = user();
    const std::string password = one_in(4) ? "two" : "one";
    auto addition = with_password<pb::AuthUserAddRequest>(one_in(10) ? "" : name, password);
    if (one_in(3)) addition.mutable_options()->set_no_password(true);
    std::vector<AuthStep> steps = {
        kind < 10
            ? admin_step(who, addition)
            : admin_step(who, with_password<pb::AuthUserChangePasswordRequest>(name, password))};
    if (kind == 8)
      steps.insert(steps.begin(), admin_step(who, with_name<pb::AuthUserDeleteRequest>(name)));
    if (!one_in(3)) steps.push_back(login_step(name, password));
    return steps;
  }

  test::RandomRequests random_;
};

}  // namespace

const google::protobuf::Message& AuthStep::message() const {
  if (const auto* admin = std::get_if<AdminRequest>(&request)) return **admin;
  return std::visit([](const auto& each) -> const google::protobuf::Message& { return each; },
                    std::get<Operation>(request).request);
}

std::string AuthStep::text() const {
  return (caller.empty() ? "anonymous" : caller) + ": " +
         std::string(message().GetDescriptor()->name()) + " { " + one_line(message()) + " }";
}

AuthStep login_step(const std::string& user, const std::string& password) {
  return admin_step("", with_password<pb::AuthenticateRequest>(user, password));
}

std::vector<AuthStep> opening_steps() {
  using authpb::Permission;
  pb::PutRequest leased;
  leased.set_key("b");
  leased.set_lease(1);
  return {admin_step("", with_password<pb::AuthUserAddRequest>(kRoot, kRootPassword)),
          admin_step("", with_password<pb::AuthUserAddRequest>("alice", "one")),
          admin_step("", with_password<pb::AuthUserAddRequest>("bob", "one")),
          admin_step("", with_name<pb::AuthRoleAddRequest>(kRoot)),
          admin_step("", with_name<pb::AuthRoleAddRequest>("left")),
          admin_step("", with_name<pb::AuthRoleAddRequest>("right")),
          admin_step("", permission_grant("left", Permission::READWRITE, "a", "b")),
          admin_step("", permission_grant("right", Permission::WRITE, "a", test::kNoEnd)),
          admin_step("", permission_grant("right", Permission::READ, "b", test::kNoEnd)),
          admin_step("", role_grant(kRoot, kRoot)),
          admin_step("", role_grant("alice", "left")),
          admin_step("", role_grant("bob", "right")),
          {"", Operation{lease_grant(1)}},
          {"", Operation{lease_grant(2)}},
          {"", Operation{leased}},
          admin_step("", pb::AuthEnableRequest()),
          login_step("alice", "one"),
          login_step("bob", "one")};
}

void showValue(const AuthScript& script, std::ostream& os) {
  os << script.steps.size() << " steps";
}

rc::Gen<AuthScript> auth_scripts() {
  using Steps = std::vector<AuthStep>;
  const rc::Gen<Steps> some([](const rc::Random& random, int) {
    rc::Random source = random;
    return rc::shrinkable::just(StepMaker(source.next()).make());
  });
  // Scripts are long from the first one on, because the opening steps take time.
  constexpr int longest = 200;
  return rc::gen::map(rc::gen::resize(longest, rc::gen::container<std::vector<Steps>>(some)),
                      [](const std::vector<Steps>& all) {
                        AuthScript script;
                        for (const Steps& steps : all)
                          script.steps.insert(script.steps.end(), steps.begin(), steps.end());
                        return script;
                      });
}

}  // namespace kvstore::differential
