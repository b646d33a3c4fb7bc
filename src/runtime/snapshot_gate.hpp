// A guard that lets one group stop while the transport, which goes on, holds its snapshot streams.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <vector>

#include "raftkit/snapshot.hpp"

namespace raftkit::runtime {

/// The transport gets wrappers, and the gate owns the real streams. Once the gate is closed, the
/// wrappers fail with `stopped`, and the real streams are destroyed as soon as no call is running.
///
/// Thread-safe.
class SnapshotGate : public std::enable_shared_from_this<SnapshotGate> {
 public:
  using Source = Result<std::unique_ptr<SnapshotSource>>;
  using Sink = Result<std::unique_ptr<SnapshotSink>>;

  /// Errors: that of `source` · stopped.
  [[nodiscard]] Source guard(Source source);
  /// Calls `create` unless the gate is closed. `slot` is released with the real sink.
  [[nodiscard]] Sink guard(EntryId snapshot,
                           const std::function<Sink()>& create,
                           std::shared_ptr<void> slot);
  /// Returns true once for each sink of this gate that has committed `snapshot`.
  [[nodiscard]] bool take_stored(EntryId snapshot);

  /// Calls `done` when all real streams are destroyed: from here, or on a transport's thread.
  void close(std::function<void()> done);

 private:
  class GuardedSource;
  class GuardedSink;
  class Pass;

  struct Stream {
    std::shared_ptr<void> slot;
    std::unique_ptr<SnapshotSource> source;
    std::unique_ptr<SnapshotSink> sink;
  };
  using Place = std::list<Stream>::iterator;

  [[nodiscard]] Place add(Stream stream);
  void remove(Place place);
  void note_stored(EntryId snapshot);
  void leave();

  std::mutex mutex_;  // guards what follows; not held during a call of a stream
  std::list<Stream> streams_;
  std::vector<EntryId> stored_;
  std::size_t calls_ = 0;
  bool is_closed_ = false;
  std::vector<std::function<void()>> waiting_;
};

}  // namespace raftkit::runtime
