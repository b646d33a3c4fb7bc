// The entry point of etcd's Watch API: a dispatcher that delivers the store's changes to watch
// streams.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "proto/rpc.pb.h"
#include "state_machine/kv_state_machine.hpp"
#include "watch/message.hpp"

namespace kvstore::watch {

class Registry;
struct StreamState;

/// The creator of a stream. The server's own watchers, such as those of locks, are exempt from
/// max_watcher_bytes.
enum class Owner : std::uint8_t { client, server };

struct DispatcherOptions {
  /// Fills in the cluster ID, member ID and term of a response header. The dispatcher calls it on
  /// any thread. It must return quickly and must not call the dispatcher or a stream.
  std::function<void(etcdserverpb::ResponseHeader&)> complete;
  /// Schedules `read` on a thread that may block on the disk. `read` must run only after this call
  /// has returned. If `read` is dropped instead, the dispatcher schedules another, at the next tick
  /// at the latest.
  std::function<void(std::function<void()> read)> run;
  /// The size at which messages are split for clients that ask for fragments.
  std::size_t max_message_bytes = std::size_t{2} << 20;
  /// The limit on the bytes queued for one stream. The last message may exceed it. Above the limit,
  /// the stream's watchers fall behind. They catch up from the history when the client has drained
  /// the queue.
  std::size_t held_bytes_per_stream = std::size_t{1} << 20;
  /// The limit on the events that are queued for all clients together. Above it, the dispatcher
  /// delivers events only to streams whose queue is empty. Events that do not fit into half of it
  /// become a LargeRevision, so no watcher waits for the memory of another stream.
  std::size_t held_history_bytes = std::size_t{128} << 20;
  /// Events up to this size never become a LargeRevision.
  std::size_t small_message_bytes = std::size_t{16} << 10;
  /// The interval between progress notifications. A value below 100 ms is treated as 100 ms.
  std::chrono::nanoseconds progress_interval = std::chrono::minutes(10);
  /// The memory limit for the watchers of all clients, measured by watcher_bytes(). One stream may
  /// use three quarters of it. The dispatcher refuses watchers beyond the limit.
  std::size_t max_watcher_bytes = std::size_t{128} << 20;
  /// See ChangeCursor::limit_memory(). A watcher that needs more is canceled.
  std::size_t max_sorted_bytes = std::size_t{512} << 20;
  /// Reports such a watcher, under the same rules as `complete`.
  std::function<void(std::string_view what)> on_refusal = [](std::string_view) {};
};

/// One Watch call of a client, with any number of watchers. Thread-safe.
class Stream {
 public:
  Stream(std::shared_ptr<Registry> registry, std::shared_ptr<StreamState> state);
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  Stream(Stream&&) = delete;
  Stream& operator=(Stream&&) = delete;
  ~Stream();  // calls close()

  struct Taken {
    EncodedResponse bytes;
    /// The end of the message, if `bytes` is large and so is not copied for each watcher.
    EncodedResponse tail = nullptr;
    /// If set, `bytes` is the head for LargeRevision::messages().
    std::shared_ptr<const LargeRevision> large = nullptr;
  };

  void receive(const etcdserverpb::WatchRequest& request);
  /// Answers a create request with a refusal, in order with the other responses.
  void refuse_watcher(const std::string& reason);
  /// Returns the next message for the client. If there is none, `on_ready` is called once when a
  /// message arrives. The caller must therefore call take() once after Dispatcher::open().
  [[nodiscard]] std::optional<Taken> take();
  /// Must be called when the client has read some output.
  void note_progress();
  /// Whether the unread events of all streams are above their limit.
  [[nodiscard]] bool lacks_memory() const;
  /// Returns false while held_bytes_per_stream or more bytes are queued for the client.
  [[nodiscard]] bool has_room() const;
  /// The size of the queued responses to requests. These are queued even when the queue is full, so
  /// the caller must bound this size.
  [[nodiscard]] std::size_t answer_bytes() const;
  /// Removes the stream's watchers. `on_ready` is not called after close() has returned. close()
  /// may be called from within `on_ready`.
  void close();

 private:
  std::shared_ptr<Registry> registry_;
  std::shared_ptr<StreamState> state_;
};

/// The dispatcher's counters, for metrics.
struct DispatcherCounters {
  std::size_t streams = 0;
  std::size_t watchers = 0;
  std::size_t slow_watchers = 0;     ///< watchers that read the history or wait to do so
  std::uint64_t events = 0;          ///< events queued for clients since the start
  std::uint64_t pending_events = 0;  ///< events that are still queued
};

/// Delivers the changes that a store commits to the watchers of all streams. Thread-safe.
class Dispatcher {
 public:
  /// `machine` must outlive the dispatcher.
  Dispatcher(KvStateMachine& machine, DispatcherOptions options);
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;
  Dispatcher(Dispatcher&&) = delete;
  Dispatcher& operator=(Dispatcher&&) = delete;
  /// Waits for a running history read. Streams may outlive the dispatcher, but receive no further
  /// events.
  ~Dispatcher();

  /// Opens a stream. `on_ready` is called only after Stream::take() has returned nothing. It is
  /// called on any thread, one call at a time, with no lock held.
  [[nodiscard]] std::shared_ptr<Stream> open(std::function<void()> on_ready,
                                             Owner owner = Owner::client);
  /// Sends progress notifications and checks deadlines. Call it every tick_interval().
  void tick(std::chrono::steady_clock::time_point now);
  [[nodiscard]] std::chrono::nanoseconds tick_interval() const;
  [[nodiscard]] DispatcherCounters counters() const;

 private:
  KvStateMachine& machine_;
  std::shared_ptr<Registry> registry_;
};

}  // namespace kvstore::watch
