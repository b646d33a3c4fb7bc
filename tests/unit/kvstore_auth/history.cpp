#include "history.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>
#include <variant>

#include "auth/permissions.hpp"
#include "state_machine/validate.hpp"
#include "unit/kvstore/machine.hpp"

namespace kvstore::test {

namespace {

using etcdserverpb::AlarmRequest;

// A user and a role share a name, and one name is a prefix of another.
constexpr std::array kUsers = {"ann", "anna", "bob"};
constexpr std::array kRoles = {"ann", "read", "reader"};

template <class Response>
raftkit::Bytes encode_answer(const Model::Answer<Response>& answer) {
  const auto* response = std::get_if<Response>(&answer);
  return response != nullptr ? encode_response(*response)
                             : encode_refusal(std::get<RequestError>(answer));
}

RequestError refusal_for(Verdict verdict) {
  if (verdict == Verdict::no_identity) return RequestError::no_identity;
  if (verdict == Verdict::ended_token) return RequestError::ended_token;
  return RequestError::permission_denied;
}

bool contains_put(const TxnRequest& request) {
  const auto is_put = [](const RequestOp& operation) {
    return operation.has_request_put() ||
           (operation.has_request_txn() && contains_put(operation.request_txn()));
  };
  return std::any_of(request.success().begin(), request.success().end(), is_put) ||
         std::any_of(request.failure().begin(), request.failure().end(), is_put);
}

}  // namespace

std::vector<ExpectedEntry> History::begin() {
  std::vector<ExpectedEntry> entries;
  const auto add = [&](const auto& request) {
    entries.push_back(append(command_of(request), Caller()));
  };
  add(level_change(FeatureLevelChange::RAISE, number_of(Level::auth)));
  for (std::int64_t id = 1; id <= kLeases; ++id)
    add(grant_of(id));
  for (const char* name : kRoles) {
    add(add_role(name));
    for (auto count = 1 + below(4); count > 0; --count)
      add(grant_permission(name, permission()));
  }
  for (const char* name : kUsers) {
    add(add_user(name));
    for (auto count = 1 + below(3); count > 0; --count)
      add(grant_role(name, kRoles.at(below(kRoles.size()))));
  }
  for (const AuthChange& change : {add_user("root"), grant_role("root", "root"), enable_auth()}) {
    if (!chance(12)) add(change);
  }
  return entries;
}

ExpectedEntry History::next(std::uint64_t seed) {
  random_.seed(seed);
  const Caller root = {.kind = Caller::Kind::certificate, .user = "root"};
  const auto kind = below(40);
  if (kind < 8) {
    const Command command = command_of(auth_change());
    return append(command, chance(4) ? caller() : root);
  }
  if (kind < 10) {
    const Command command = maintenance();
    return append(command, chance(3) ? Caller::server() : caller());
  }
  if (kind < 12) return append(command_of(many_puts()), root);
  if (kind < 13) return append(command_of(revoke_of(lease(), 1)), Caller::server());
  const Caller proposer = caller();
  return append(request(proposer), proposer);
}

ExpectedEntry History::next_auth_change(std::uint64_t seed) {
  random_.seed(seed);
  return append(command_of(auth_change()), Caller::server());
}

ExpectedEntry History::append(Command command, const Caller& caller) {
  command.set_limits(number_of(Level::auth));
  auth::set_proposer(command, caller);
  const bool is_restricted = policy_.identity(caller) == Verdict::allowed &&
                             !policy_.may(caller, Access::write, {kNoEnd, kNoEnd});
  const Verdict verdict = policy_.judge(caller, command, store_);
  raftkit::Bytes result =
      verdict == Verdict::allowed ? execute(command) : encode_refusal(refusal_for(verdict));
  return {std::move(command), std::move(result), is_restricted};
}

raftkit::Bytes History::execute(const Command& command) {
  const bool needs_space =
      command.has_put() || command.has_lease_grant() || contains_put(command.txn());
  if (needs_space && alarms_.contains({1, etcdserverpb::NOSPACE}))
    return encode_refusal(RequestError::no_space);
  if (command.has_put()) return encode_answer(store_.apply(command.put()));
  if (command.has_delete_range()) return encode_answer(store_.apply(command.delete_range()));
  if (command.has_txn()) return encode_answer(store_.apply(command.txn()));
  if (command.has_compaction()) return encode_answer(store_.apply(command.compaction()));
  if (command.has_lease_grant()) return encode_answer(store_.apply(command.lease_grant()));
  if (command.has_lease_revoke()) return encode_answer(store_.apply(command.lease_revoke()));
  if (command.has_lease_checkpoints())
    return encode_answer(store_.apply(command.lease_checkpoints()));
  if (command.has_feature_level()) return encode_answer(store_.apply(command.feature_level()));
  if (command.has_alarm()) return execute(command.alarm());
  if (const auto refused = policy_.apply(command.auth())) return encode_refusal(*refused);
  EmptyResponse response;
  response.mutable_header()->set_revision(store_.revision());
  return encode_response(response);
}

raftkit::Bytes History::execute(const AlarmRequest& request) {
  const mvcc::Alarm alarm = {request.memberid(), request.alarm()};
  etcdserverpb::AlarmResponse response;
  if (request.action() == AlarmRequest::ACTIVATE || alarms_.contains(alarm)) {
    response.add_alarms()->set_memberid(request.memberid());
    response.mutable_alarms(0)->set_alarm(request.alarm());
  }
  alarms_.erase(alarm);
  if (request.action() == AlarmRequest::ACTIVATE) alarms_.insert(alarm);
  return encode_response(response);
}

std::string History::user() {
  if (chance(8)) return "root";
  return chance(20) ? "stranger" : kUsers.at(below(kUsers.size()));
}

std::string History::role() {
  if (chance(10)) return "root";
  return chance(20) ? "unknown" : kRoles.at(below(kRoles.size()));
}

Caller History::caller() {
  const auto kind = below(20);
  if (kind == 0) return {};
  if (kind == 1) return Caller::server();
  if (kind < 8) return {.kind = Caller::Kind::certificate, .user = user()};
  std::uint64_t age = 0;
  if (kind < 14) age = below(std::min<std::uint64_t>(policy_.revision(), chance(4) ? 100 : 4));
  return {.kind = Caller::Kind::token, .user = user(), .token_revision = policy_.revision() - age};
}

Span History::span() {
  const auto first = below(bounds().size());
  const std::string& key = bounds()[first];
  if (chance(4)) return {key};
  if (chance(12)) return {key, bounds()[below(first + 1)]};  // This range is usually empty.
  const auto last = first + 1 + below(chance(2) ? 2 : bounds().size());
  return {key, last < bounds().size() ? bounds()[last] : kNoEnd};
}

Span History::span_for(const Caller& caller, Access access) {
  Span found = span();
  for (auto tries = chance(6) ? 0 : 8; tries > 0 && !policy_.may(caller, access, found); --tries)
    found = span();
  return found;
}

Permission History::permission() {
  const Span keys = span();
  const auto type = chance(3) ? Permission::READWRITE : static_cast<Permission::Type>(below(3));
  Permission result = permission_of(type, keys.key, keys.range_end);
  if (chance(30)) result.clear_key();
  if (chance(30)) result.set_permtype(static_cast<Permission::Type>(3));
  return result;
}

AuthChange History::user_change() {
  const std::string name = chance(20) ? "" : user();
  const std::string hash = chance(5) ? "" : "hash" + std::to_string(below(100));
  const auto kind = below(14);
  if (kind < 4) return add_user(name, hash);
  if (kind < 5) return delete_user(name);
  if (kind < 7) return change_password(name, hash);
  const std::string its_role = name == "root" && chance(2) ? "root" : role();
  return kind < 12 ? grant_role(name, its_role) : revoke_role(name, its_role);
}

AuthChange History::role_change() {
  const std::string name = chance(15) ? "" : role();
  const auto kind = below(14);
  if (kind < 3) return add_role(name);
  if (kind < 4) return delete_role(name);
  Permission chosen = permission();
  // A grant of an existing range replaces its type, and only such a range can be revoked.
  if (const auto grants = policy_.grants_of(name); !grants.empty() && chance(kind < 10 ? 4 : 1)) {
    const auto granted = std::next(grants.begin(), static_cast<int>(below(grants.size())));
    chosen.set_key(granted->first.key);
    if (!chance(5)) chosen.set_range_end(granted->first.range_end);
  }
  if (kind >= 10) return revoke_permission(name, chosen.key(), chosen.range_end());
  AuthChange change = grant_permission(name, chosen);
  if (chance(15)) change.mutable_grant_permission()->clear_perm();
  return change;
}

AuthChange History::auth_change() {
  if (chance(policy_.is_enabled() ? 30 : 3))
    return enable_auth("secret" + std::to_string(below(100)));
  if (chance(20)) return disable_auth();
  if (!policy_.is_enabled() && chance(4))
    return chance(2) ? add_user("root") : grant_role("root", "root");
  return chance(2) ? user_change() : role_change();
}

std::int64_t History::lease() {
  return 1 + static_cast<std::int64_t>(below(kLeases));
}

PutRequest History::put(const Caller& caller) {
  PutRequest request = put_of(span_for(caller, Access::write).key);
  if (chance(4)) request.mutable_key()->push_back(chance(2) ? '\0' : 'm');
  request.set_value(std::to_string(below(100)));
  request.set_prev_kv(chance(4));
  if (chance(2)) request.set_lease(lease());
  request.set_ignore_lease(request.lease() == 0 && chance(8));
  return request;
}

DeleteRangeRequest History::erase(const Caller& caller) {
  const Span keys = span_for(caller, Access::write);
  DeleteRangeRequest request = delete_of(keys.key, keys.range_end);
  request.set_prev_kv(chance(3));
  return request;
}

RangeRequest History::range(const Caller& caller) {
  const Span keys = span_for(caller, Access::read);
  RangeRequest request = range_of(keys.key, keys.range_end);
  request.set_count_only(chance(4));
  if (chance(8)) request.set_revision(store_.revision() + (chance(2) ? 1 : -1));
  return request;
}

Compare History::compare(const Caller& caller) {
  const Span keys = span_for(caller, Access::read);
  Compare result = version_is(keys.key, chance(2) ? Compare::EQUAL : Compare::GREATER, 0);
  result.set_range_end(keys.range_end);
  return result;
}

RequestOp History::operation(const Caller& caller, int depth) {
  RequestOp result;
  const auto kind = below(depth > 0 ? 7 : 4);
  if (kind < 2) set(result, put(caller));
  if (kind == 2) set(result, erase(caller));
  if (kind == 3) set(result, range(caller));
  if (kind > 3) set(result, txn(caller, depth - 1));
  return result;
}

TxnRequest History::txn(const Caller& caller, int depth) {
  TxnRequest request;
  if (chance(2)) *request.add_compare() = compare(caller);
  for (auto count = below(3); count > 0; --count)
    *request.add_success() = operation(caller, depth);
  for (auto count = below(2); count > 0; --count)
    *request.add_failure() = operation(caller, depth);
  return request;
}

TxnRequest History::valid_txn(const Caller& caller) {
  TxnRequest request = txn(caller, 3);
  while (validate(request, 128))
    request = txn(caller, 3);
  return request;
}

TxnRequest History::read_only_txn(const Caller& caller) {
  Txn request;
  for (auto count = below(3); count > 0; --count)
    request.when(compare(caller));
  for (auto count = below(4); count > 0; --count)
    chance(2) ? request.then(range(caller)) : request.otherwise(range(caller));
  return request.request();
}

TxnRequest History::many_puts() {
  const std::string prefix = span().key + "n";
  const std::int64_t id = chance(3) ? 0 : lease();
  Txn request;
  for (int number = 0; number < 20; ++number)
    request.then(put_of(prefix + std::to_string(number), "value", id));
  return request.request();
}

Command History::maintenance() {
  const auto kind = below(8);
  if (kind < 3) return command_of(compaction_at(store_.revision() + (chance(4) ? 1 : 0)));
  if (kind < 4) return command_of(checkpoint_of(lease(), 1000));
  if (kind < 5) return command_of(level_change(FeatureLevelChange::RAISE, number_of(Level::auth)));
  Command command;
  AlarmRequest& alarm = *command.mutable_alarm();
  alarm.set_memberid(1);
  alarm.set_action(chance(3) ? AlarmRequest::ACTIVATE : AlarmRequest::DEACTIVATE);
  const bool is_full = alarms_.contains({1, etcdserverpb::NOSPACE});
  alarm.set_alarm(is_full || chance(3) ? etcdserverpb::NOSPACE : etcdserverpb::CORRUPT);
  return command;
}

Command History::request(const Caller& caller) {
  const auto kind = below(31);
  if (kind < 9) return command_of(put(caller));
  if (kind < 13) return command_of(erase(caller));
  if (kind < 22) return command_of(valid_txn(caller));
  if (kind < 27) return command_of(grant_of(lease()));
  return command_of(revoke_of(lease()));
}

}  // namespace kvstore::test
