#include "auth/permissions.hpp"

#include <algorithm>

namespace kvstore::auth {

using etcdserverpb::Compare;
using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::PutRequest;
using etcdserverpb::RangeRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

namespace {

Verdict judge_operation(const Rights& rights, const RequestOp& operation) {
  switch (operation.request_case()) {
    case RequestOp::kRequestRange:
      return judge(rights, operation.request_range());
    case RequestOp::kRequestPut:
      return judge(rights, operation.request_put());
    case RequestOp::kRequestDeleteRange:
      return judge(rights, operation.request_delete_range());
    case RequestOp::kRequestTxn:
      return judge(rights, operation.request_txn());
    case RequestOp::REQUEST_NOT_SET:
      break;
  }
  return rights.identity();
}

void add_leases(const TxnRequest& request, std::set<std::int64_t>& leases) {
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const RequestOp& operation : *branch) {
      if (operation.has_request_put()) leases.insert(operation.request_put().lease());
      if (operation.has_request_txn()) add_leases(operation.request_txn(), leases);
    }
  }
}

}  // namespace

Verdict judge(const Rights& rights, const RangeRequest& request) {
  return rights.require(rights.may(Access::read, request.key(), request.range_end()));
}

Verdict judge(const Rights& rights, const PutRequest& request) {
  return rights.require(rights.may(Access::write, request.key(), "") &&
                        (!request.prev_kv() || rights.may(Access::read, request.key(), "")));
}

Verdict judge(const Rights& rights, const DeleteRangeRequest& request) {
  const auto may = [&](Access access) {
    return rights.may(access, request.key(), request.range_end());
  };
  return rights.require(may(Access::write) && (!request.prev_kv() || may(Access::read)));
}

Verdict judge(const Rights& rights, const TxnRequest& request) {
  if (rights.is_unrestricted()) return Verdict::allowed;
  // As in etcd, even an anonymous client may send an empty transaction. It costs no log entry.
  const bool is_empty =
      request.compare().empty() && request.success().empty() && request.failure().empty();
  if (is_empty && rights.identity() == Verdict::no_identity) return Verdict::allowed;
  const auto may_compare = [&](const Compare& compare) {
    return rights.may(Access::read, compare.key(), compare.range_end());
  };
  const auto may_run = [&](const RequestOp& operation) {
    return judge_operation(rights, operation) == Verdict::allowed;
  };
  return rights.require(
      std::all_of(request.compare().begin(), request.compare().end(), may_compare) &&
      std::all_of(request.success().begin(), request.success().end(), may_run) &&
      std::all_of(request.failure().begin(), request.failure().end(), may_run));
}

Verdict judge(const Rights& rights, const Command& command) {
  // No default: a new command does not compile until it has a rule.
  switch (command.command_case()) {
    case Command::kPut:
      return judge(rights, command.put());
    case Command::kDeleteRange:
      return judge(rights, command.delete_range());
    case Command::kTxn:
      return judge(rights, command.txn());
    case Command::kLeaseGrant:
    case Command::kLeaseRevoke:
      return rights.identity();
    case Command::kCompaction:
    case Command::kAlarm:
    case Command::kFeatureLevel:
    case Command::kLeaseCheckpoints:
    case Command::kAuth:
    case Command::COMMAND_NOT_SET:
      break;
  }
  return rights.require(rights.is_unrestricted());
}

std::set<std::int64_t> leases_of(const Command& command) {
  std::set<std::int64_t> leases;
  if (command.has_put() && command.put().lease() != 0) leases.insert(command.put().lease());
  if (command.has_lease_revoke()) leases.insert(command.lease_revoke().id());
  if (command.has_txn()) add_leases(command.txn(), leases);
  leases.erase(0);
  return leases;
}

void set_proposer(Command& command, const Caller& caller) {
  command.clear_proposer();
  switch (caller.kind) {
    case Caller::Kind::anonymous:
    case Caller::Kind::bad_token:
      return;
    case Caller::Kind::token:
      command.mutable_proposer()->set_user(caller.user);
      // 0 would stand for a certificate. Any user's credentials are newer than revision 1.
      command.mutable_proposer()->set_token_revision(
          std::max<std::uint64_t>(caller.token_revision, 1));
      return;
    case Caller::Kind::certificate:
      return command.mutable_proposer()->set_user(caller.user);
    case Caller::Kind::server:
      return command.mutable_proposer()->set_is_server(true);
  }
}

Caller proposer_of(const Command& command) {
  if (!command.has_proposer()) return {};
  const Proposer& proposer = command.proposer();
  if (proposer.is_server()) return Caller::server();
  return {.kind = proposer.token_revision() == 0 ? Caller::Kind::certificate : Caller::Kind::token,
          .user = proposer.user(),
          .token_revision = proposer.token_revision()};
}

}  // namespace kvstore::auth
