// Counters of the ranges, puts, deletions and transactions that a member has executed.
#pragma once

#include <atomic>
#include <cstdint>

#include "proto/rpc.pb.h"

namespace kvstore {

/// Counts operations by their responses, including the operations nested in a transaction.
/// Thread-safe.
class OperationCounts {
 public:
  void add(const etcdserverpb::RangeResponse& /*response*/) { ++ranges_; }
  void add(const etcdserverpb::PutResponse& /*response*/) { ++puts_; }
  void add(const etcdserverpb::DeleteRangeResponse& /*response*/) { ++deletions_; }
  void add(const etcdserverpb::TxnResponse& response) {
    ++transactions_;
    for (const etcdserverpb::ResponseOp& each : response.responses()) {
      if (each.has_response_range()) add(each.response_range());
      if (each.has_response_put()) add(each.response_put());
      if (each.has_response_delete_range()) add(each.response_delete_range());
      if (each.has_response_txn()) add(each.response_txn());
    }
  }

  /// For streamed responses.
  void add_ranges(std::uint64_t count) { ranges_ += count; }
  void add_transaction() { ++transactions_; }

  [[nodiscard]] std::uint64_t ranges() const { return ranges_; }
  [[nodiscard]] std::uint64_t puts() const { return puts_; }
  [[nodiscard]] std::uint64_t deletions() const { return deletions_; }
  [[nodiscard]] std::uint64_t transactions() const { return transactions_; }

 private:
  std::atomic<std::uint64_t> ranges_ = 0;
  std::atomic<std::uint64_t> puts_ = 0;
  std::atomic<std::uint64_t> deletions_ = 0;
  std::atomic<std::uint64_t> transactions_ = 0;
};

}  // namespace kvstore
