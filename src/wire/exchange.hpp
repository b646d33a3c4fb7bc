// The wire encoding of unreplicated requests between nodes, and of their replies.
// A protocol buffer head (Exchange in raftkit.proto) is followed by the unchanged body.
#pragma once

#include <cstddef>
#include <cstdint>
#include <variant>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

#include "wire/codec.hpp"

namespace raftkit::wire {

/// A request or a reply, with its sender and receiver.
struct Exchange {
  struct Request {
    Bytes body;
  };
  struct Reply {
    Result<Bytes> outcome;
  };

  NodeId from;
  NodeId to;
  std::uint64_t id = 0;  ///< the same in a request and its reply
  std::variant<Request, Reply> content;
  GroupId group = {};
};

/// Returns the size that queues and limits charge for it, which is at least its encoded size.
[[nodiscard]] std::size_t size_bytes(const Exchange& exchange);

/// Fills `encoded` and reuses its memory. For an error reply, only the error code is encoded.
void encode(const Exchange& exchange, EncodedMessage& encoded);

/// Errors: malformed.
[[nodiscard]] Result<Exchange> decode_exchange(const ReceivedMessage& received);

}  // namespace raftkit::wire
