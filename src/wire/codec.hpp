// Envelopes as bytes: a protocol-buffer head (raftkit.proto) and behind it the payloads, as they
// are.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "raftkit/message.hpp"
#include "raftkit/result.hpp"

namespace raftkit::wire {

/// What a message counts for in queues and against limits: its payloads, and a fixed overhead for
/// each of them and for the message. It is what the decoded message costs in memory, so that a
/// million empty entries are not free.
[[nodiscard]] std::size_t size_bytes(const Envelope& envelope);

/// Returns whether only a connection that carries groups may carry this message.
[[nodiscard]] inline bool needs_groups(const Envelope& envelope) {
  return envelope.group != GroupId{} || envelope.from_member != NodeId{} ||
         envelope.to_member != NodeId{};
}

/// How large a head may be. Four bytes are plenty for an entry that counts for sixteen.
[[nodiscard]] constexpr std::size_t max_head_bytes(std::size_t max_message_bytes) {
  return max_message_bytes / 4 + 65536;
}

/// A message ready to be cut into frames. The payloads share the memory of the entries they come
/// from.
struct EncodedMessage {
  MessageClass message_class = MessageClass::control;
  GroupId group;
  std::string head;
  std::vector<Bytes> payloads;  ///< none is empty
  std::size_t bytes = 0;        ///< of head and payloads together

  /// Empties it and keeps its memory.
  void clear();
};

/// A message as it came out of its frames.
struct ReceivedMessage {
  GroupId group;
  std::span<const std::byte> head;
  std::span<const std::byte> payloads;
  /// Keeps `payloads` alive. If null they live only until the next call that receives, and the
  /// decoder copies them, all into one piece of memory.
  std::shared_ptr<const void> owner;
  bool is_exchange = false;  ///< for decode_exchange(), and not for Decoder
  bool is_notices = false;   ///< for decode_notices(), and not for Decoder
};

/// Turns envelopes into bytes. Immutable.
class Encoder {
 public:
  /// `max_message_bytes`: see size_bytes().
  explicit Encoder(std::size_t max_message_bytes) : max_message_bytes_(max_message_bytes) {}

  /// Fills `encoded`, reusing its memory.
  /// Errors: message_too_large · invalid_argument: entries that are no run of a log.
  [[nodiscard]] Result<void> encode(const Envelope& envelope, EncodedMessage& encoded) const;

 private:
  std::size_t max_message_bytes_;
};

/// Turns bytes into envelopes, and lets nothing pass that the layers above would have to doubt.
/// Immutable.
class Decoder {
 public:
  explicit Decoder(std::size_t max_message_bytes) : max_message_bytes_(max_message_bytes) {}

  /// Errors: malformed, saying what is wrong: not a protocol buffer, an unknown kind of message or
  /// entry, entries that are no run of a log, lengths that do not add up · message_too_large.
  [[nodiscard]] Result<Envelope> decode(const ReceivedMessage& received) const;

 private:
  std::size_t max_message_bytes_;
};

}  // namespace raftkit::wire
