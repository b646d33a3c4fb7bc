// Requests that change nothing.
#pragma once

#include <cstddef>
#include <vector>

#include "raftkit/result.hpp"

#include "mvcc/view.hpp"
#include "proto/rpc.pb.h"
#include "state_machine/limits.hpp"
#include "state_machine/meter.hpp"
#include "state_machine/reader.hpp"

namespace kvstore {

/// Errors: RequestError compacted, future_revision, response_too_large · io_error · corrupt_data.
/// The header holds the revision and nothing else. Clients get streamed responses instead.
[[nodiscard]] raftkit::Result<etcdserverpb::RangeResponse> evaluate(
    const mvcc::View& view, const etcdserverpb::RangeRequest& request);

/// Whether it asks what one key is now.
[[nodiscard]] bool is_point_read(const etcdserverpb::RangeRequest& request);
/// The answer to a point read that has `found` this, with its value loaded, at `revision`.
[[nodiscard]] etcdserverpb::RangeResponse answer_point_read(
    const etcdserverpb::RangeRequest& request,
    const std::optional<mvcc::KeyValue>& found,
    std::int64_t revision);

// What the above, streamed responses and requests that write have in common.

/// Errors: compacted, future_revision.
[[nodiscard]] raftkit::Result<std::int64_t> revision_to_read(
    const Reader& reader, const etcdserverpb::RangeRequest& request);
[[nodiscard]] bool passes_filters(const etcdserverpb::RangeRequest& request,
                                  const mvcc::VersionInfo& info);
/// Whether the request wants another order than that of the store.
[[nodiscard]] bool is_sorted(const etcdserverpb::RangeRequest& request);
[[nodiscard]] bool comes_before(const etcdserverpb::RangeRequest& request,
                                const mvcc::KeyValueView& first,
                                const mvcc::KeyValueView& second);
/// Leaves out the value if the request wants only keys.
[[nodiscard]] inline mvcc::KeyValueView as_requested(const etcdserverpb::RangeRequest& request,
                                                     const mvcc::KeyValueView& version) {
  return request.keys_only() ? mvcc::KeyValueView{version.key, version.info, {}} : version;
}

[[nodiscard]] raftkit::Result<etcdserverpb::RangeResponse> range(
    const Reader& reader, const etcdserverpb::RangeRequest& request, const Limits& limits);

/// Which branch each of a transaction's nested transactions takes, in the order of execution;
/// judged before any of them runs.
using Branches = std::vector<bool>;
[[nodiscard]] raftkit::Result<Branches> choose_branches(const Reader& reader,
                                                        const etcdserverpb::TxnRequest& request);

/// Whether `request` may be read at all, before the transaction it is in. Errors: compacted,
/// future_revision.
[[nodiscard]] raftkit::Result<void> check_revision(const Reader& reader,
                                                   const etcdserverpb::RangeRequest& request);

/// Counts `version` as a part of a response. Returns false if it must be left out: see Meter.
[[nodiscard]] bool make_room(const Limits& limits, const mvcc::KeyValueView& version);

/// Leaves out a value that is not loaded.
void copy_to(const mvcc::KeyValueView& from, mvccpb::KeyValue& to);
/// Also reads such a value, from a Reader or an mvcc::Writer. Errors: io_error · corrupt_data.
template <class Source>
[[nodiscard]] raftkit::Result<void> load_to(const Source& source,
                                            const mvcc::KeyValueView& from,
                                            mvccpb::KeyValue& to) {
  copy_to(from, to);
  if (from.is_loaded()) return {};
  return source.read_for_response(from.key, from.ref, *to.mutable_value());
}

}  // namespace kvstore
