#include "state_machine/applier.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "auth/permissions.hpp"
#include "state_machine/auth_commands.hpp"
#include "state_machine/changes.hpp"
#include "state_machine/features.hpp"
#include "state_machine/request_error.hpp"
#include "state_machine/result.hpp"
#include "state_machine/space.hpp"
#include "state_machine/transaction.hpp"

namespace kvstore {

using raftkit::Bytes;
using raftkit::Result;

namespace {

/// What the client gets: a response, or why its request is refused. Other errors are not the
/// client's.
template <class Response>
Result<Bytes> to_client(const Result<Response>& outcome) {
  if (outcome) return encode_response(*outcome);
  if (const auto refused = request_error(outcome.error())) return encode_refusal(*refused);
  return outcome.error();
}

// Each key that is read is looked for in all of them.
constexpr std::size_t kManyDeletions = 16;

bool is_nested(const etcdserverpb::TxnRequest& request) {
  const auto is_transaction = [](const etcdserverpb::RequestOp& operation) {
    return operation.has_request_txn();
  };
  return std::any_of(request.success().begin(), request.success().end(), is_transaction) ||
         std::any_of(request.failure().begin(), request.failure().end(), is_transaction);
}

/// The last log entry before this one.
std::uint64_t index_before(const raftkit::EntryId& entry) {
  return entry.index.value - 1;
}

bool is_understood(const Command& command) {
  const FeatureLevelChange& change = command.feature_level();
  return std::max({level_needed(command), Level{command.limits()}, Level{change.level()}}) <=
             kNewestLevel &&
         FeatureLevelChange::Action_IsValid(change.action());
}

/// Returns the oldest revision that a range of `request` names, if that is below `oldest`.
std::int64_t oldest_revision_in(const etcdserverpb::TxnRequest& request, std::int64_t oldest) {
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& each : *branch) {
      if (each.request_range().revision() > 0)
        oldest = std::min(oldest, each.request_range().revision());
      if (each.has_request_txn()) oldest = oldest_revision_in(each.request_txn(), oldest);
    }
  }
  return oldest;
}

/// The other members carry the command out, so this one would differ from them if it went on.
raftkit::Error too_old_for(const raftkit::EntryId& entry) {
  return {raftkit::Errc::not_supported,
          "log entry " + std::to_string(entry.index.value) +
              " needs a newer kvstore than this one, which supports only up to feature level " +
              std::to_string(number_of(kNewestLevel)) + ": upgrade this member"};
}

}  // namespace

Result<Bytes> Applier::apply(const raftkit::Command& entry) {
  const std::uint64_t before = index_before(entry.id);
  // Watchers that are behind go on from the view of a compaction's commit. A later put in the same
  // commit would drop the compacted version that a deletion has left at its key.
  if (std::exchange(has_just_compacted_, false) ||
      writer_.held_bytes() > store_.options().batch_bytes) {
    if (auto written = commit(before); !written) return written.error();
  }
  if (auto done = maybe_help_with_deletions(before); !done) return done.error();
  Command command;
  if (!parse(entry.payload.span(), command)) return encode_refusal(RequestError::malformed_command);
  if (!is_understood(command)) return too_old_for(entry.id);
  const auto verdict = judge(command, before);
  if (!verdict) return verdict.error();
  if (*verdict != auth::Verdict::allowed) return encode_refusal(to_request_error(*verdict));
  // A deferred response needs a view in which its history is not compacted.
  if (command.has_compaction() && next_view_ != nullptr) {
    if (auto written = commit(before); !written) return written.error();
  }
  const std::int64_t revision_before = writer_.revision();
  Meter meter(deferral_.max_inline_bytes);
  auto result = dispatch(command, entry.id, meter);
  const bool is_refused = result && is_refusal(*result);
  is_refused ? writer_.rollback() : writer_.end_revision();
  const bool is_spoiled = writer_.take_has_spoiled_response();
  if (!result || is_refused || (!is_spoiled && meter.omitted_bytes() == 0)) return result;
  entry.has_local_result = true;
  if (is_spoiled) return encode_refusal(RequestError::damaged_response);
  if (next_view_ == nullptr) {
    next_view_ = std::make_shared<mvcc::KeptView>();
    oldest_deferred_ = revision_before;
  }
  oldest_deferred_ = oldest_revision_in(command.txn(), oldest_deferred_);
  return deferral_.responses.add({entry.payload, *std::move(result), revision_before, next_view_});
}

Result<auth::Verdict> Applier::judge(const Command& command, std::uint64_t before) {
  const auth::Policy& policy = *writer_.position().policy;
  if (!policy.is_enabled()) return auth::Verdict::allowed;
  const auth::Rights rights(policy, auth::proposer_of(command));
  const auth::Verdict verdict = auth::judge(rights, command);
  if (verdict != auth::Verdict::allowed || rights.is_unrestricted()) return verdict;
  for (const std::int64_t lease : auth::leases_of(command)) {
    // Members cut the log into different batches, so the verdict must not depend on which of the
    // earlier commands have been committed.
    if (writer_.has_uncommitted_keys()) {
      if (auto written = commit(before); !written) return written.error();
    }
    auto of_lease = judge_lease(*store_.view(), rights, auth::Access::write, lease);
    if (!of_lease || *of_lease != auth::Verdict::allowed) return of_lease;
  }
  return verdict;
}

Result<Bytes> Applier::dispatch(const Command& command,
                                const raftkit::EntryId& entry,
                                Meter& meter) {
  if (is_out_of_space(writer_.position(), command)) return encode_refusal(RequestError::no_space);
  Limits limits = limits_of(Level{command.limits()});
  limits.meter = &meter;
  switch (command.command_case()) {
    case Command::kPut:
      return to_client(counted(put(command.put(), limits)));
    case Command::kDeleteRange:
      return to_client(counted(kvstore::erase(writer_, command.delete_range(), limits)));
    case Command::kTxn:
      return to_client(counted(transact(command.txn(), limits, index_before(entry))));
    case Command::kCompaction:
      return to_client(compact(command.compaction()));
    case Command::kAlarm:
      return encode_response(change_alarms(command.alarm()));
    case Command::kLeaseGrant:
      return to_client(leases_.grant(command.lease_grant()));
    case Command::kLeaseRevoke:
      return to_client(revoke(command.lease_revoke(), entry));
    case Command::kLeaseCheckpoints:
      return to_client(leases_.checkpoint(command.lease_checkpoints(), entry.term));
    case Command::kFeatureLevel:
      return to_client(change_level(command.feature_level(), index_before(entry)));
    case Command::kAuth:
      return to_client(change_auth(command.auth()));
    case Command::COMMAND_NOT_SET:
      break;
  }
  return too_old_for(entry);
}

Result<etcdserverpb::PutResponse> Applier::put(const etcdserverpb::PutRequest& request,
                                               const Limits& limits) {
  if (auto allowed = check_put(writer_, request); !allowed) return allowed.error();
  return kvstore::put(writer_, request, limits);
}

Result<etcdserverpb::TxnResponse> Applier::transact(const etcdserverpb::TxnRequest& request,
                                                    const Limits& limits,
                                                    std::uint64_t before) {
  // Nested ones may put thousands of keys. What these replace has a limit; what a deletion has left
  // in their place has none.
  if (is_nested(request)) {
    if (auto done = carry_out_deletions_under(request, before); !done) return done.error();
  }
  // History is read from what is written: the batch up to here has to be.
  if (reads_history(request)) {
    if (auto written = commit(before); !written) return written.error();
  }
  return kvstore::transact(writer_, *store_.view(), request, limits);
}

Result<etcdserverpb::CompactionResponse> Applier::compact(
    const etcdserverpb::CompactionRequest& request) {
  if (request.revision() <= writer_.compacted()) return make_error(RequestError::compacted);
  if (request.revision() > writer_.revision()) return make_error(RequestError::future_revision);
  writer_.compact(request.revision());
  has_just_compacted_ = true;
  etcdserverpb::CompactionResponse response;
  response.mutable_header()->set_revision(writer_.revision());
  return response;
}

Result<etcdserverpb::LeaseRevokeResponse> Applier::revoke(const LeaseRevoke& request,
                                                          const raftkit::EntryId& entry) {
  // Which keys hang on it is read from what is written: the batch up to here has to be.
  if (writer_.has_new_attached()) {
    if (auto written = commit(index_before(entry)); !written) return written.error();
  }
  return leases_.revoke(request, entry.term);
}

etcdserverpb::AlarmResponse Applier::change_alarms(const etcdserverpb::AlarmRequest& request) {
  mvcc::Alarms alarms = writer_.position().alarms;
  auto response = kvstore::change_alarms(alarms, request);
  writer_.set_alarms(std::move(alarms));
  return response;
}

Result<EmptyResponse> Applier::change_level(const FeatureLevelChange& change,
                                            std::uint64_t before) {
  mvcc::FeatureLevel features = writer_.position().feature_level;
  if (change.action() == FeatureLevelChange::RAISE) {
    features.level = std::max(features.level, change.level());
    if (features.level > features.ceiling) features.ceiling = 0;
  } else if (change.action() == FeatureLevelChange::HOLD) {
    if (Level{change.level()} < Level::auth) {
      if (!allows_rollback(*writer_.position().policy))
        return make_error(RequestError::rollback_with_auth);
      writer_.set_policy(auth::initial_policy());
    }
    features = {.level = std::min(features.level, change.level()), .ceiling = change.level()};
  } else {
    features.ceiling = 0;
  }
  // A leader that does not have a checkpoint does not remove it when it renews the lease, and the
  // next leader would trust it. That is so of kvstore 0.2.0, after a hold, and of a member
  // that ran it for a moment and skipped a raise: that member proposes the raise again.
  const bool uses_checkpoints = Level{change.level()} >= Level::lease_checkpoints;
  if (change.action() ==
      (uses_checkpoints ? FeatureLevelChange::RAISE : FeatureLevelChange::HOLD)) {
    if (auto written = commit(before); !written) return written.error();
    if (auto removed = leases_.remove_checkpoints(*store_.view()); !removed) return removed.error();
  }
  writer_.set_feature_level(features);
  EmptyResponse response;
  response.mutable_header()->set_revision(writer_.revision());
  return response;
}

Result<EmptyResponse> Applier::change_auth(const AuthChange& change) {
  // An operator may have lowered the level since a member proposed this.
  if (Level{writer_.position().feature_level.level} < Level::auth)
    return make_error(RequestError::not_capable);
  auto policy = change_policy(writer_.position().policy, change);
  if (!policy) return std::move(policy).error();
  writer_.set_policy(*std::move(policy));
  EmptyResponse response;
  response.mutable_header()->set_revision(writer_.revision());
  return response;
}

Result<void> Applier::maybe_help_with_deletions(std::uint64_t before) {
  if (writer_.position().deletions.size() <= kManyDeletions) return {};
  if (std::exchange(has_helped_, true)) return {};
  if (auto written = commit(before); !written) return written;
  if (auto done = writer_.carry_out_deletion(); !done) return done;
  return commit(before);
}

Result<void> Applier::carry_out_deletions_under(const etcdserverpb::TxnRequest& request,
                                                std::uint64_t before) {
  if (writer_.position().deletions.empty()) return {};
  bool has_moved = false;
  for (const std::string_view key : keys_of_puts(request)) {
    const auto moved = writer_.carry_out_deletion_at(key);
    if (!moved) return moved.error();
    has_moved = has_moved || *moved;
    if (writer_.held_bytes() <= store_.options().batch_bytes) continue;
    if (auto written = commit(before); !written) return written;
  }
  return has_moved ? commit(before) : Result<void>();
}

Result<void> Applier::commit(std::uint64_t applied) {
  auto written = store_.commit(writer_, applied);
  if (written && next_view_ != nullptr) {
    const auto view = store_.view();
    deferral_.views.keep(
        std::exchange(next_view_, nullptr), view, std::max(view->compacted(), oldest_deferred_));
  }
  return written;
}

}  // namespace kvstore
