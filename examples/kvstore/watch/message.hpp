// Serialized watch responses, ready to be sent to clients.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace kvstore::watch {

/// A serialized etcdserverpb.WatchResponse. Streams that receive the same response share it.
using EncodedResponse = std::shared_ptr<const std::string>;

struct LargeRevision;

struct Message {
  EncodedResponse bytes;  ///< has no watch_id, unless there is only one receiver
  std::uint32_t events = 0;
  std::shared_ptr<const LargeRevision> large = nullptr;  ///< If set, `bytes` has only the header.
};
/// The fragments of one response. There is a single element unless the client asks for fragments.
using Messages = std::vector<Message>;

}  // namespace kvstore::watch
