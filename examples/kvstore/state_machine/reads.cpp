#include "state_machine/reads.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>

#include "state_machine/compare.hpp"
#include "state_machine/field_encoding.hpp"
#include "state_machine/ranges.hpp"
#include "state_machine/request_error.hpp"

namespace kvstore {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;
using mvcc::KeyValueView;
using raftkit::Result;

namespace {

bool is_within(std::int64_t number, std::int64_t least, std::int64_t most) {
  return (least == 0 || number >= least) && (most == 0 || number <= most);
}

}  // namespace

bool passes_filters(const RangeRequest& request, const mvcc::VersionInfo& info) {
  return is_within(info.mod_revision, request.min_mod_revision(), request.max_mod_revision()) &&
         is_within(
             info.create_revision, request.min_create_revision(), request.max_create_revision());
}

/// In which order the keys are wanted; etcd sorts upwards by anything but the key, also if not
/// asked to.
bool is_sorted(const RangeRequest& request) {
  const bool by_key = request.sort_target() == RangeRequest::KEY;
  return by_key ? request.sort_order() == RangeRequest::DESCEND : true;
}

bool comes_before(const RangeRequest& request,
                  const KeyValueView& first,
                  const KeyValueView& second) {
  const bool descends = request.sort_order() == RangeRequest::DESCEND;
  const KeyValueView& left = descends ? second : first;
  const KeyValueView& right = descends ? first : second;
  switch (request.sort_target()) {
    case RangeRequest::VERSION:
      return left.info.version < right.info.version;
    case RangeRequest::CREATE:
      return left.info.create_revision < right.info.create_revision;
    case RangeRequest::MOD:
      return left.info.mod_revision < right.info.mod_revision;
    case RangeRequest::VALUE:
      return left.value < right.value;
    default:
      return left.key < right.key;
  }
}

namespace {

/// Takes keys in order and keeps what the request wants to see.
class Collector {
 public:
  Collector(const Reader& reader, const RangeRequest& request, const Limits& limits)
      : reader_(reader), request_(request), limits_(limits), is_sorted_(is_sorted(request)) {}

  RangeResponse response;

  /// Returns whether it wants to see more.
  bool add(const KeyValueView& version) {
    response.set_count(response.count() + 1);
    if (request_.count_only() || !passes_filters(request_, version.info)) return true;
    ++passed_;
    if (has_ended_early()) return false;
    const KeyValueView kept = is_by_value() ? version : as_requested(request_, version);
    bytes_ += limits_.response_key_bytes + kept.key.size() + kept.value_size();
    if (bytes_ > limits_.response_bytes)
      return succeeds(make_error(RequestError::response_too_large));
    // The order of keys that are left out matters only for a limit.
    const bool is_omitted = request_.limit() <= 0 && meter().is_exhausted();
    return is_sorted_ && !is_omitted ? keep_for_sorting(kept) : show(kept);
  }

  /// Keys were left out of the count.
  [[nodiscard]] bool has_ended_early() const { return !is_sorted_ && has_more(); }

  Result<RangeResponse> finish() && {
    if (outcome_) sort_and_cut();
    while (outcome_ && !candidates_.empty() && show(candidates_.front().view())) {
      meter().give_back(cost_of(candidates_.front()));
      candidates_.pop_front();
    }
    if (!outcome_) return outcome_.error();
    response.set_more(has_more());
    return std::move(response);
  }

 private:
  [[nodiscard]] bool has_more() const { return request_.limit() > 0 && passed_ > request_.limit(); }
  [[nodiscard]] bool is_by_value() const { return request_.sort_target() == RangeRequest::VALUE; }
  [[nodiscard]] Meter& meter() { return limits_.meter == nullptr ? unlimited_ : *limits_.meter; }
  /// Sorting needs a second array.
  static std::size_t cost_of(const mvcc::KeyValue& kept) {
    return 2 * sizeof kept + kept.key.size() + kept.value.size();
  }

  bool succeeds(Result<void> step) {
    if (!step) outcome_ = std::move(step);
    return outcome_.has_value();
  }

  bool show(const KeyValueView& version) {
    const KeyValueView shown = as_requested(request_, version);
    return !make_room(limits_, shown) || succeeds(load_to(reader_, shown, *response.add_kvs()));
  }

  /// With a limit, it keeps only about twice that many keys.
  bool keep_for_sorting(const KeyValueView& version) {
    mvcc::KeyValue& kept = candidates_.emplace_back(version);
    // The order decides which keys a limit leaves, and so whether a transaction's response is too
    // large. Damage must therefore stop the command.
    if (is_by_value() && !version.is_loaded() &&
        !succeeds(reader_.read_value(kept.key, kept.ref, kept.value)))
      return false;
    meter().take(cost_of(kept));
    if (request_.limit() > 0 && std::ssize(candidates_) / 2 > request_.limit()) sort_and_cut();
    return true;
  }

  void sort_and_cut() {
    std::stable_sort(
        candidates_.begin(), candidates_.end(), [this](const auto& left, const auto& right) {
          return comes_before(request_, left.view(), right.view());
        });
    for (; request_.limit() > 0 && std::ssize(candidates_) > request_.limit();
         candidates_.pop_back())
      meter().give_back(cost_of(candidates_.back()));
  }

  const Reader& reader_;
  const RangeRequest& request_;
  const Limits& limits_;
  Meter unlimited_;
  bool is_sorted_;
  std::deque<mvcc::KeyValue> candidates_;
  std::int64_t passed_ = 0;
  std::size_t bytes_ = 0;
  Result<void> outcome_;
};

Result<void> append_branches(const Reader& reader, const TxnRequest& request, Branches& branches) {
  const auto holds = compare_all(reader, request);
  if (!holds) return holds.error();
  branches.push_back(*holds);
  for (const RequestOp& operation : *holds ? request.success() : request.failure()) {
    if (!operation.has_request_txn()) continue;
    if (auto nested = append_branches(reader, operation.request_txn(), branches); !nested)
      return nested;
  }
  return {};
}

}  // namespace

Result<std::int64_t> revision_to_read(const Reader& reader, const RangeRequest& request) {
  if (request.revision() > reader.revision()) return make_error(RequestError::future_revision);
  const std::int64_t revision = request.revision() <= 0 ? reader.revision() : request.revision();
  if (revision < reader.compacted()) return make_error(RequestError::compacted);
  return revision;
}

Result<RangeResponse> range(const Reader& reader,
                            const RangeRequest& request,
                            const Limits& limits) {
  const auto readable = revision_to_read(reader, request);
  if (!readable) return readable.error();
  const std::int64_t revision = *readable;

  Collector collector(reader, request, limits);
  RangeResponse& response = collector.response;
  response.mutable_header()->set_revision(reader.revision());
  if (request.range_end().empty()) {
    const auto found = reader.get(request.key(), revision);
    if (!found) return found.error();
    if (*found) collector.add((*found)->view());
  } else {
    const mvcc::KeyRange keys = range_of(request.key(), request.range_end());
    if (!request.count_only()) {
      const auto scanned = reader.scan(
          keys, revision, [&](const KeyValueView& version) { return collector.add(version); });
      if (!scanned) return scanned.error();
    }
    if (request.count_only() || collector.has_ended_early()) {
      const auto count = reader.count(keys, revision);
      if (!count) return count.error();
      response.set_count(*count);
    }
  }
  return std::move(collector).finish();
}

bool make_room(const Limits& limits, const KeyValueView& version) {
  if (limits.meter == nullptr) return true;
  limits.meter->take(Meter::cost_of(version));
  if (!limits.meter->is_exhausted()) return true;
  limits.meter->omit(encoded_size(version) + limits.response_key_bytes);
  return false;
}

void copy_to(const KeyValueView& from, mvccpb::KeyValue& to) {
  to.set_key(from.key.data(), from.key.size());
  to.set_create_revision(from.info.create_revision);
  to.set_mod_revision(from.info.mod_revision);
  to.set_version(from.info.version);
  to.set_value(from.value.data(), from.value.size());
  to.set_lease(from.info.lease);
}

bool is_point_read(const RangeRequest& request) {
  return request.range_end().empty() && request.revision() <= 0;
}

RangeResponse answer_point_read(const RangeRequest& request,
                                const std::optional<mvcc::KeyValue>& found,
                                std::int64_t revision) {
  RangeResponse response;
  response.mutable_header()->set_revision(revision);
  if (!found) return response;
  response.set_count(1);
  if (!request.count_only() && passes_filters(request, found->info))
    copy_to(as_requested(request, found->view()), *response.add_kvs());
  return response;
}

Result<void> check_revision(const Reader& reader, const RangeRequest& request) {
  if (request.revision() == 0) return {};
  if (request.revision() > reader.revision()) return make_error(RequestError::future_revision);
  if (request.revision() < reader.compacted()) return make_error(RequestError::compacted);
  return {};
}

Result<Branches> choose_branches(const Reader& reader, const TxnRequest& request) {
  Branches branches;
  if (auto chosen = append_branches(reader, request, branches); !chosen) return chosen.error();
  return branches;
}

Result<RangeResponse> evaluate(const mvcc::View& view, const RangeRequest& request) {
  return range(ViewReader(view), request, limits_of(Level::first_release));
}

}  // namespace kvstore
