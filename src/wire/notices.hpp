// The wire encoding of the notices that one host sends to another.
// A protocol buffer head (Notices in raftkit.proto) is followed by the unchanged body.
#pragma once

#include <cstddef>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

#include "wire/codec.hpp"

namespace raftkit::wire {

/// A control message that belongs to no group. Only the hosts interpret its body.
struct Notices {
  NodeId from;
  NodeId to;
  Bytes body;
};

/// Returns the size that queues and limits charge for it, which is at least its encoded size.
[[nodiscard]] std::size_t size_bytes(const Notices& notices);

/// Fills `encoded` and reuses its memory.
void encode(const Notices& notices, EncodedMessage& encoded);

/// Errors: malformed.
[[nodiscard]] Result<Notices> decode_notices(const ReceivedMessage& received);

}  // namespace raftkit::wire
