#include "differential/known_differences.hpp"

#include <algorithm>
#include <array>

namespace kvstore::differential {

using etcdserverpb::RangeRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

namespace {

/// Whether `is_met` holds for a part of the transaction, however deep.
template <class Predicate>
bool any_part(const TxnRequest& txn, const Predicate& is_met) {
  const auto is_met_within = [&](const RequestOp& part) {
    return is_met(part) || (part.has_request_txn() && any_part(part.request_txn(), is_met));
  };
  return std::any_of(txn.success().begin(), txn.success().end(), is_met_within) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), is_met_within);
}

bool sorts_after_the_cut(const RangeRequest& range) {
  return range.limit() > 0 && range.sort_order() == RangeRequest::NONE &&
         range.sort_target() != RangeRequest::KEY;
}

bool sorts_after_the_cut(const Operation& operation, std::int64_t /*compacted*/) {
  if (const auto* range = std::get_if<RangeRequest>(&operation.request))
    return sorts_after_the_cut(*range);
  const auto* txn = std::get_if<TxnRequest>(&operation.request);
  return txn != nullptr && any_part(*txn, [](const RequestOp& part) {
           return part.has_request_range() && sorts_after_the_cut(part.request_range());
         });
}

bool puts_what_an_endless_deletion_takes(const Operation& operation, std::int64_t /*compacted*/) {
  const auto* txn = std::get_if<TxnRequest>(&operation.request);
  const auto puts = [](const RequestOp& part) { return part.has_request_put(); };
  const auto deletes_to_the_end = [](const RequestOp& part) {
    return part.request_delete_range().range_end() == std::string_view("\0", 1);
  };
  return txn != nullptr && any_part(*txn, puts) && any_part(*txn, deletes_to_the_end);
}

bool begins_at_the_compacted_revision(const Operation& operation, std::int64_t compacted) {
  const auto* watch = std::get_if<etcdserverpb::WatchCreateRequest>(&operation.request);
  return watch != nullptr && watch->start_revision() == compacted;
}

bool begins_at_a_negative_revision(const Operation& operation, std::int64_t /*compacted*/) {
  const auto* watch = std::get_if<etcdserverpb::WatchCreateRequest>(&operation.request);
  return watch != nullptr && watch->start_revision() < 0;
}

constexpr std::array kKnown = {
    KnownDifference{"a watcher from a negative revision on",
                    "etcd 3.4 creates it; kvstore refuses, as etcd 3.5.30 does",
                    &begins_at_a_negative_revision},
    KnownDifference{
        "a watcher from the compacted revision on",
        "etcd does not refuse it, and leaves out the deletions of that revision; kvstore "
        "tells it of all changes",
        &begins_at_the_compacted_revision},
    KnownDifference{
        "a range with a limit and a sort target, but no order",
        "etcd takes the first keys and sorts only those, so that the answer is neither "
        "the first by key nor the first by what was asked for; kvstore sorts, then cuts",
        &sorts_after_the_cut},
    KnownDifference{"a transaction that puts a key which a deletion without an end takes",
                    "etcd refuses to change a key twice, but takes the \"\\0\" that stands for no "
                    "end for an ordinary key, and so does not see it; kvstore refuses",
                    &puts_what_an_endless_deletion_takes},
};

}  // namespace

const KnownDifference* known_difference(const Operation& operation, std::int64_t compacted) {
  const auto* const found = std::find_if(kKnown.begin(), kKnown.end(), [&](const auto& known) {
    return known.applies(operation, compacted);
  });
  return found == kKnown.end() ? nullptr : found;
}

}  // namespace kvstore::differential
