// The keys of a range as items of a streamed message, in the order of the store or sorted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>

#include "proto/rpc.pb.h"
#include "responses/key_space.hpp"
#include "responses/streamed_message.hpp"

namespace kvstore {

/// The keys that a range request shows. Owner: one thread at a time.
class KeyList : public Items {
 public:
  /// What the first pass has found.
  struct Summary {
    std::int64_t shown = 0;
    bool has_more = false;  ///< A limit has left keys out.
    /// The keys in the range, including those that are filtered out, if the pass has seen them all.
    std::optional<std::int64_t> count;
    std::string next_key;  ///< Of an unsorted list: the first key that was left out.
  };

  /// The keys become the field `field` of the message. An unsorted list ends after the key with
  /// which it reaches `enough_bytes`.
  [[nodiscard]] static std::shared_ptr<KeyList> make(
      etcdserverpb::RangeRequest request,
      KeySpace keys,
      int field,
      std::size_t enough_bytes = std::numeric_limits<std::size_t>::max());

  [[nodiscard]] const Summary& summary() const { return summary_; }
  [[nodiscard]] std::size_t request_bytes() const override {
    return request_.key().size() + request_.range_end().size() + keys_.bytes();
  }

 protected:
  KeyList(etcdserverpb::RangeRequest request, KeySpace keys, int field)
      : request_(std::move(request)), keys_(std::move(keys)), field_(field) {}

  /// Returns true if the pass was cut at `version`.
  [[nodiscard]] bool add(PieceWriter& out, const mvcc::KeyValueView& version) const;

  etcdserverpb::RangeRequest request_;
  const KeySpace keys_;
  Summary summary_;

 private:
  const int field_;
};

}  // namespace kvstore
