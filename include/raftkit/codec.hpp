// Messages and log batches as bytes, for a transport or a log of your own. Each release encodes all
// of its fields, and reads what earlier releases wrote. They have no checksum and no length prefix.
// The functions are in raftkit::wire. Threads: any.
//
// Tier: expert.
#pragma once

#include "raftkit/bytes.hpp"
#include "raftkit/message.hpp"
#include "raftkit/ready.hpp"
#include "raftkit/result.hpp"

namespace raftkit {

/// Encodes a message for a peer.
///
/// Errors:
/// - message_too_large: The message exceeds 1 GiB.
/// - invalid_argument: No node sends such a message.
[[nodiscard]] Result<Bytes> encode(const Envelope& envelope);
/// Decodes a message that encode() has written. The transport still has to check that `from` is the
/// peer that sent it.
///
/// Errors:
/// - malformed: The bytes are not a valid message.
/// - message_too_large: The message exceeds the size limit.
[[nodiscard]] Result<Envelope> decode_envelope(const Bytes& bytes);

/// Encodes what a log has to store. `id`, `stamp`, `send_after` and `sync_hard_state` concern only
/// the running node. For a compaction, encode a batch that has only `snapshot`.
[[nodiscard]] Bytes encode(const PersistBatch& batch);
/// Decodes a log batch that encode() has written.
///
/// Errors:
/// - malformed: The bytes are not a valid batch.
/// - not_supported: A later release wrote something that must not be ignored.
[[nodiscard]] Result<PersistBatch> decode_persist_batch(const Bytes& bytes);

}  // namespace raftkit
