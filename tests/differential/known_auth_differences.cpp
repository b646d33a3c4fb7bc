#include "differential/known_auth_differences.hpp"

#include <algorithm>
#include <array>

#include "state_machine/validate.hpp"

namespace kvstore::differential {

// The predicates have a namespace of their own, because their names are common ones.
namespace holes {
namespace {

namespace pb = etcdserverpb;

constexpr std::size_t kDefaultMaxTxnOperations = 128;
constexpr std::string_view kToTheEnd("\0", 1);

Identity identity(const Situation& at) {
  return at.model.identity_of(at.step.caller);
}

bool lacks_identity(const Situation& at) {
  return at.model.is_enabled() && identity(at) != Identity::user;
}

bool is_anonymous(const Situation& at) {
  return at.model.is_enabled() && identity(at) == Identity::anonymous;
}

bool is_restricted(const Situation& at) {
  return !at.model.is_unrestricted(at.step.caller);
}

/// etcd refuses an ended token in every request that it writes to its log.
bool reaches_the_log_without_root(const Situation& at) {
  return is_restricted(at) && identity(at) != Identity::ended_token;
}

bool may(const Situation& at, Access access, const std::string& key, const std::string& end = "") {
  return at.model.may(at.step.caller, access, {key, end});
}

bool may_use_keys_of(const Situation& at, Access access, std::int64_t lease) {
  if (!is_restricted(at)) return true;
  const std::vector<std::string> keys = at.leased_keys(lease);
  return std::all_of(
      keys.begin(), keys.end(), [&](const auto& key) { return may(at, access, key); });
}

template <class Request>
bool is_reversed(const Request& range) {
  const std::string& end = range.range_end();
  return !end.empty() && end != kToTheEnd && end <= range.key();
}

/// The checks of a transaction that its caller does not pass.
struct Failures {
  bool in_etcd = false;  ///< those that etcd makes too
  bool previous_value = false;
  bool lease = false;
  bool nested = false;

  [[nodiscard]] bool any() const { return in_etcd || previous_value || lease || nested; }
};

Failures failures_of(const Situation& at, const pb::TxnRequest& txn);

void add_failures(const Situation& at, const pb::RequestOp& part, Failures& failures) {
  if (part.has_request_range()) {
    const auto& range = part.request_range();
    failures.in_etcd |= !may(at, Access::read, range.key(), range.range_end());
  } else if (part.has_request_delete_range()) {
    const auto& range = part.request_delete_range();
    failures.in_etcd |= !may(at, Access::write, range.key(), range.range_end());
    failures.in_etcd |= range.prev_kv() && !may(at, Access::read, range.key(), range.range_end());
  } else if (part.has_request_put()) {
    const auto& put = part.request_put();
    failures.in_etcd |= !may(at, Access::write, put.key());
    failures.previous_value |= put.prev_kv() && !may(at, Access::read, put.key());
    failures.lease |= put.lease() != 0 && !may_use_keys_of(at, Access::write, put.lease());
  } else {
    failures.nested |= failures_of(at, part.request_txn()).any();
  }
}

Failures failures_of(const Situation& at, const pb::TxnRequest& txn) {
  Failures failures;
  for (const pb::Compare& compare : txn.compare())
    failures.in_etcd |= !may(at, Access::read, compare.key(), compare.range_end());
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const pb::RequestOp& part : *branch)
      add_failures(at, part, failures);
  }
  return failures;
}

/// Whether the step is a well-formed transaction that passes etcd's checks but fails `Check`.
template <bool Failures::* Check>
bool txn_fails_only_in_kvstore(const Situation& at) {
  const auto* txn = at.step.as<pb::TxnRequest>();
  if (txn == nullptr || !reaches_the_log_without_root(at)) return false;
  if (validate(*txn, kDefaultMaxTxnOperations)) return false;
  const Failures failures = failures_of(at, *txn);
  return !failures.in_etcd && failures.*Check;
}

bool nests_empty_txns_anonymously(const Situation& at) {
  const auto* txn = at.step.as<pb::TxnRequest>();
  // An anonymous client fails the check of any key, so a transaction without failures has no keys.
  return txn != nullptr && is_anonymous(at) && txn->success_size() + txn->failure_size() > 0 &&
         !failures_of(at, *txn).any();
}

/// Returns the step as a transaction that needs the same rights, or an empty transaction.
pb::TxnRequest as_txn(const AuthStep& step) {
  pb::TxnRequest txn;
  if (const auto* given = step.as<pb::TxnRequest>()) txn = *given;
  if (const auto* range = step.as<pb::RangeRequest>())
    *txn.add_success()->mutable_request_range() = *range;
  if (const auto* range = step.as<pb::DeleteRangeRequest>())
    *txn.add_success()->mutable_request_delete_range() = *range;
  if (const auto* watch = step.as<pb::WatchCreateRequest>()) {
    pb::RangeRequest& range = *txn.add_success()->mutable_request_range();
    range.set_key(watch->key());
    range.set_range_end(watch->range_end());
  }
  return txn;
}

bool has_reversed_range(const pb::TxnRequest& txn) {
  const auto has_one = [](const pb::RequestOp& part) {
    return is_reversed(part.request_range()) || is_reversed(part.request_delete_range()) ||
           has_reversed_range(part.request_txn());
  };
  return std::any_of(txn.compare().begin(), txn.compare().end(), &is_reversed<pb::Compare>) ||
         std::any_of(txn.success().begin(), txn.success().end(), has_one) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), has_one);
}

/// Whether etcd's search finds the permission depends on the shape of its interval tree.
bool may_use_a_reversed_range(const Situation& at) {
  if (!is_restricted(at)) return false;
  const pb::TxnRequest txn = as_txn(at.step);
  return has_reversed_range(txn) && !failures_of(at, txn).any();
}

bool watches_beyond_its_rights(const Situation& at) {
  const auto* watch = at.step.as<pb::WatchCreateRequest>();
  return watch != nullptr && watch->range_end() == kToTheEnd &&
         may(at, Access::read, watch->key()) &&
         !may(at, Access::read, watch->key(), watch->range_end());
}

bool compacts_without_root(const Situation& at) {
  return at.step.is<pb::CompactionRequest>() && reaches_the_log_without_root(at);
}

bool uses_leases_without_identity(const Situation& at) {
  if (const auto* revocation = at.step.as<pb::LeaseRevokeRequest>())
    return is_anonymous(at) && at.leased_keys(revocation->id()).empty();
  if (at.step.is<pb::LeaseGrantRequest>()) return is_anonymous(at);
  return at.step
             .is<pb::LeaseKeepAliveRequest, pb::LeaseTimeToLiveRequest, pb::LeaseLeasesRequest>() &&
         lacks_identity(at);
}

bool lists_unreadable_keys(const Situation& at) {
  const auto* request = at.step.as<pb::LeaseTimeToLiveRequest>();
  return request != nullptr && request->keys() && !may_use_keys_of(at, Access::read, request->id());
}

bool renews_unwritable_keys(const Situation& at) {
  const auto* request = at.step.as<pb::LeaseKeepAliveRequest>();
  return request != nullptr && !may_use_keys_of(at, Access::write, request->id());
}

bool lists_leases_of_unreadable_keys(const Situation& at) {
  return at.step.is<pb::LeaseLeasesRequest>() && !may_use_keys_of(at, Access::read, 0);
}

bool inspects_without_identity(const Situation& at) {
  if (const auto* alarm = at.step.as<pb::AlarmRequest>())
    return alarm->action() == pb::AlarmRequest::GET && is_anonymous(at);
  return at.step.is<pb::StatusRequest>() && lacks_identity(at);
}

bool asks_for_status_without_root(const Situation& at) {
  return at.step.is<pb::StatusRequest>() && is_restricted(at) && !lacks_identity(at);
}

bool lists_members_with_an_ended_token(const Situation& at) {
  return at.step.is<pb::MemberListRequest>() && lacks_identity(at) && !is_anonymous(at);
}

bool lists_members_anonymously(const Situation& at) {
  return at.step.is<pb::MemberListRequest>() && is_anonymous(at);
}

bool maintains_without_root(const Situation& at) {
  if (const auto* alarm = at.step.as<pb::AlarmRequest>())
    return alarm->action() != pb::AlarmRequest::GET && reaches_the_log_without_root(at);
  return at.step.is<pb::MoveLeaderRequest>() && is_restricted(at);
}

bool gets_an_unusual_error(const Situation& at) {
  if (at.step.is<pb::AlarmRequest>()) return lacks_identity(at) && !is_anonymous(at);
  return at.step.is<pb::HashRequest>() && is_restricted(at);
}

bool grants_an_invalid_range(const Situation& at) {
  const auto* grant = at.step.as<pb::AuthRoleGrantPermissionRequest>();
  if (grant == nullptr || is_restricted(at)) return false;
  return grant->perm().key().empty() || is_reversed(grant->perm());
}

bool grants_one_of_several_ranges_again(const Situation& at) {
  const auto* grant = at.step.as<pb::AuthRoleGrantPermissionRequest>();
  if (grant == nullptr || is_restricted(at)) return false;
  const auto* held = at.model.permissions_of(grant->name());
  const std::string& key = grant->perm().key();
  if (held == nullptr || !held->contains({key, grant->perm().range_end()})) return false;
  const auto has_that_key = [&](const auto& each) { return each.first.first == key; };
  return std::count_if(held->begin(), held->end(), has_that_key) > 1;
}

bool gets_the_root_role(const Situation& at) {
  const auto* request = at.step.as<pb::AuthRoleGetRequest>();
  return request != nullptr && request->role() == kRoot && !is_restricted(at) &&
         at.model.permissions_of(kRoot) != nullptr;
}

bool logs_in_without_having_a_password(const Situation& at) {
  const auto* login = at.step.as<pb::AuthenticateRequest>();
  return login != nullptr && at.model.is_enabled() && at.model.lacks_password(login->name());
}

bool sends_a_token_without_need(const Situation& at) {
  return !at.model.is_enabled() && identity(at) == Identity::ended_token;
}

using Known = KnownAuthDifference;

constexpr std::array kDifferences = {
    Known{"etcd does not check the permissions of a nested transaction.",
          Treatment::refused,
          &txn_fails_only_in_kvstore<&Failures::nested>},
    Known{"etcd writes an anonymous transaction to its log if it contains only empty transactions.",
          Treatment::refused,
          &nests_empty_txns_anonymously},
    Known{"etcd returns `prev_kv` of a put in a transaction without read permission.",
          Treatment::refused,
          &txn_fails_only_in_kvstore<&Failures::previous_value>},
    Known{"etcd lets a put in a transaction use a lease whose keys the user may not write.",
          Treatment::refused,
          &txn_fails_only_in_kvstore<&Failures::lease>},
    Known{"etcd sometimes denies an empty or reversed range although the user has the permission "
          "for its key.",
          Treatment::etcd_gets_the_token_of_root,
          &may_use_a_reversed_range},
    Known{"etcd checks only the first key of a watch that has no upper bound.",
          Treatment::refused,
          &watches_beyond_its_rights},
    Known{"etcd lets any client compact the history.", Treatment::refused, &compacts_without_root},
    Known{"etcd lets an anonymous client grant, renew, inspect and list leases, and revoke a lease "
          "that has no keys.",
          Treatment::refused,
          &uses_leases_without_identity},
    Known{"etcd names the keys of a lease to a user who may not read them.",
          Treatment::refused,
          &lists_unreadable_keys},
    Known{"etcd lets a user renew a lease whose keys the user may not write.",
          Treatment::refused,
          &renews_unwritable_keys},
    Known{"etcd lists all leases to a user who may not read their keys.",
          Treatment::refused,
          &lists_leases_of_unreadable_keys},
    Known{"etcd tells an anonymous client the member's status and the alarms.",
          Treatment::refused,
          &inspects_without_identity},
    Known{"etcd 3.5.30 requires root for the status.",
          Treatment::etcd_gets_the_token_of_root,
          &asks_for_status_without_root},
    Known{"etcd 3.5.30 refuses an anonymous client.",
          Treatment::etcd_gets_the_token_of_root,
          &lists_members_anonymously},
    Known{"etcd lists the members in full to any client, even if the token is invalid.",
          Treatment::refused,
          &lists_members_with_an_ended_token},
    Known{"etcd lets any client raise and clear alarms and move the leadership.",
          Treatment::refused,
          &maintains_without_root},
    Known{
        "etcd refuses these calls with the code Unknown and a text that clients do not recognize.",
        Treatment::refused,
        &gets_an_unusual_error},
    Known{"etcd stores a permission whose key is empty or whose range is empty or reversed.",
          Treatment::invalid_management,
          &grants_an_invalid_range},
    Known{"etcd can add a duplicate when a range is granted again and the role has another range "
          "with the same key.",
          Treatment::etcd_revokes_the_range_first,
          &grants_one_of_several_ranges_again},
    Known{"etcd lists no permission for the role `root`.",
          Treatment::etcd_lacks_the_root_permission,
          &gets_the_root_role},
    Known{"etcd's error reveals that the user exists and has no password.",
          Treatment::failed_login,
          &logs_in_without_having_a_password},
    Known{"etcd refuses a request that carries a token while authentication is disabled.",
          Treatment::etcd_gets_no_token,
          &sends_a_token_without_need},
};

}  // namespace
}  // namespace holes

std::span<const KnownAuthDifference> known_auth_differences() {
  return holes::kDifferences;
}

const KnownAuthDifference* known_auth_difference(const Situation& situation) {
  for (const KnownAuthDifference& known : known_auth_differences()) {
    if (known.applies(situation)) return &known;
  }
  return nullptr;
}

}  // namespace kvstore::differential
