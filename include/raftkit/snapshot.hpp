// Snapshots as streams: no interface takes or returns one as a buffer.
//
// Tier: extend.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "raftkit/message.hpp"
#include "raftkit/result.hpp"

namespace raftkit {

/// Content to be read once, front to back. Owner: one thread at a time.
///
/// The node never reads a source from StateMachine::capture() on its strand or on the apply worker.
/// It reads it on the thread that saves snapshots, or on a thread of the transport. It may destroy
/// the source on any thread and before the end, and has done so when Node::async_stop() completes.
/// A source from Node::async_capture() belongs to the caller instead.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;

  /// The exact state that the content describes. A source from StateMachine::capture() returns the
  /// `meta` that capture() was given.
  [[nodiscard]] virtual const SnapshotMeta& meta() const = 0;

  /// Fills the front of `buffer`; 0 means the end. May block on the disk.
  ///
  /// A slow call, such as a first one that prepares the content, delays neither commands nor
  /// elections, but Node::async_stop() waits for it. A follower that receives the content over TCP
  /// waits only TcpTransportOptions::snapshot_idle_timeout (10 s) for each 256 KiB.
  [[nodiscard]] virtual Result<std::size_t> read(std::span<std::byte> buffer) = 0;

  /// Returns whether the content can be read without a long preparation. A source that needs long
  /// for its first byte returns false here, and does that work in prepare(). raftkit's transports
  /// then call prepare() on the reading thread before they connect, so that no timeout applies to
  /// it. read() reports its errors, and must also work without it.
  [[nodiscard]] virtual bool is_prepared() const { return true; }
  /// Does the slow work before the first read(), for a source whose is_prepared() is false.
  virtual void prepare() {}

  /// An estimate of the disk space that the state takes, or 0 if it is unknown. With it, a follower
  /// that lacks the space refuses the snapshot before the transfer instead of during it. It must
  /// not block.
  [[nodiscard]] virtual std::uint64_t state_bytes() const { return 0; }
};

/// Content to be written once, front to back; destroyed before commit() it leaves nothing behind.
/// Owner: one thread at a time.
class SnapshotSink {
 public:
  virtual ~SnapshotSink() = default;

  /// Appends. May block on the disk. After an error nothing but destroying it makes sense: commit()
  /// fails, too.
  [[nodiscard]] virtual Result<void> write(std::span<const std::byte> bytes) = 0;

  /// Makes what was written valid and durable, atomically. Nothing may follow. After an error it is
  /// unknown whether it has happened, and another commit() fails, too.
  [[nodiscard]] virtual Result<void> commit() = 0;

  /// Offers the sink a stored snapshot before the first write(). Returns true if the sink has taken
  /// the whole content without copying it, so that only commit() follows. Otherwise the sink has
  /// not read from `source`, and the caller writes the content as usual.
  [[nodiscard]] virtual Result<bool> take_over(SnapshotSource& /*source*/) { return false; }
};

/// Keeps received snapshots, and those of state machines that live in memory. Thread-safe.
class SnapshotStore {
 public:
  virtual ~SnapshotStore() = default;

  /// All complete ones, ascending by `last`. Errors: io_error · corrupt_data, naming the one whose
  /// header or end is damaged: remove it, or an operator must look.
  [[nodiscard]] virtual Result<std::vector<SnapshotMeta>> list() = 0;

  /// A new one; replaces one of the same `last` when committed. Errors: io_error · out_of_space ·
  /// invalid_argument (no membership, or one that cannot be kept); later from the sink: the same.
  [[nodiscard]] virtual Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta& meta) = 0;

  /// The content of the snapshot at `last`, checked against its checksums as it is read; it stays
  /// readable when it is removed or replaced meanwhile.
  /// Errors: not_found · io_error · corrupt_data, also later from the source: before the first
  /// damaged byte is handed out.
  [[nodiscard]] virtual Result<std::unique_ptr<SnapshotSource>> open(EntryId last) = 0;

  /// Removes it, if it is there; durable on return. Errors: io_error.
  [[nodiscard]] virtual Result<void> remove(EntryId last) = 0;

  /// The free disk space for further snapshots. After an error, which is the default, the node
  /// receives snapshots without checking that they fit.
  [[nodiscard]] virtual Result<std::uint64_t> free_bytes() { return Errc::not_supported; }
};

}  // namespace raftkit
