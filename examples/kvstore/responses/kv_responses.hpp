// The responses of the KV service as streamed messages.
#pragma once

#include <cstdint>
#include <string>

#include "raftkit/result.hpp"

#include "proto/rpc.pb.h"
#include "responses/streamed_message.hpp"
#include "state_machine/deferred_responses.hpp"

namespace kvstore {

/// Makes the first pass over responses. Errors of all functions: RequestError compacted,
/// future_revision and response_too_large · io_error · corrupt_data. Owner: one thread at a time.
class KvResponses {
 public:
  /// `header` lacks only the revision. `view` and `meter` must outlive this object.
  KvResponses(const mvcc::View& view, Meter& meter, etcdserverpb::ResponseHeader header)
      : view_(view), meter_(meter), header_(std::move(header)) {}

  [[nodiscard]] raftkit::Result<StreamedMessage> of(const etcdserverpb::RangeRequest& request);
  /// For a transaction that is_read_only().
  [[nodiscard]] raftkit::Result<StreamedMessage> of(const etcdserverpb::TxnRequest& request);
  /// For a put, a deletion or a transaction that the view includes.
  [[nodiscard]] raftkit::Result<StreamedMessage> of(const DeferredResponse& deferred);

  /// The number of ranges that were read for read-only requests.
  [[nodiscard]] std::uint64_t ranges() const { return ranges_; }

 private:
  [[nodiscard]] raftkit::Result<StreamedMessage> range(const etcdserverpb::RangeRequest& request,
                                                       etcdserverpb::ResponseHeader header);

  const mvcc::View& view_;
  Meter& meter_;
  etcdserverpb::ResponseHeader header_;
  std::uint64_t ranges_ = 0;
};

}  // namespace kvstore
