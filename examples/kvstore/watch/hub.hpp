// etcd's Watch: clients that are told of changes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "proto/rpc.pb.h"
#include "state_machine/kv_state_machine.hpp"
#include "watch/message.hpp"

namespace kvstore::watch {

class Registry;
struct StreamState;

/// Who has opened a stream. The server's own watchers, such as those of locks, have no limits.
enum class Owner : std::uint8_t { client, server };

struct HubOptions {
  /// Fills in cluster, member and term of a header. Any thread; short. It must not call the hub or
  /// a stream.
  std::function<void(etcdserverpb::ResponseHeader&)> complete;
  /// Runs `read` on a thread that may wait for the disk, after this call has returned. If it is
  /// dropped instead, the hub asks again, at the next tick at the latest.
  std::function<void(std::function<void()> read)> run;
  /// Where messages are cut for clients that ask for fragments.
  std::size_t max_message_bytes = std::size_t{2} << 20;
  /// What waits for one client, before its last message. Above it, its watchers fall behind and go
  /// on from the history when there is room again.
  std::size_t held_bytes_per_stream = std::size_t{1} << 20;
  /// What was read from the history and waits for all clients. Above it, the history is read in
  /// small pieces, and only for streams for which nothing waits.
  std::size_t held_history_bytes = std::size_t{128} << 20;
  /// Between notifications of progress; less than 100 ms counts as 100 ms.
  std::chrono::nanoseconds progress_interval = std::chrono::minutes(10);
  /// What the watchers of all clients may take, by watcher_bytes(); those of one stream may take
  /// three quarters of it. Further watchers are refused.
  std::size_t max_watcher_bytes = std::size_t{128} << 20;
};

/// One Watch call of a client, with any number of watchers. Thread-safe.
class Stream {
 public:
  Stream(std::shared_ptr<Registry> registry, std::shared_ptr<StreamState> state);
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  Stream(Stream&&) = delete;
  Stream& operator=(Stream&&) = delete;
  ~Stream();  // as close()

  void receive(const etcdserverpb::WatchRequest& request);
  /// The next message for the client. If there is none, `on_ready` is called once, when there is
  /// one: so take() has to be called first, after open().
  [[nodiscard]] std::optional<EncodedResponse> take();
  /// False while held_bytes_per_stream wait for the client.
  [[nodiscard]] bool has_room() const;
  /// Answers to requests are queued even without room. This is the size of those that wait, which
  /// the caller has to bound.
  [[nodiscard]] std::size_t answer_bytes() const;
  /// The client has gone. After it returned nothing is called any more; within `on_ready` it may be
  /// called, too.
  void close();

 private:
  std::shared_ptr<Registry> registry_;
  std::shared_ptr<StreamState> state_;
};

/// For metrics.
struct HubCounters {
  std::size_t streams = 0;
  std::size_t watchers = 0;
  std::size_t slow_watchers = 0;     ///< of them: those that read the history, or wait to
  std::uint64_t events = 0;          ///< queued for clients since the start
  std::uint64_t pending_events = 0;  ///< not taken yet
};

/// Tells clients what a store's commits change. Thread-safe.
class Hub {
 public:
  /// `machine` must outlive it.
  Hub(KvStateMachine& machine, HubOptions options);
  Hub(const Hub&) = delete;
  Hub& operator=(const Hub&) = delete;
  Hub(Hub&&) = delete;
  Hub& operator=(Hub&&) = delete;
  /// Waits for a read that runs. Streams may outlive it: they have no news then.
  ~Hub();

  /// `on_ready` is called on any thread, without locks held, one call at a time, and only after
  /// take() had nothing.
  [[nodiscard]] std::shared_ptr<Stream> open(std::function<void()> on_ready,
                                             Owner owner = Owner::client);
  /// To be called every tick_interval(), for notifications of progress and for deadlines.
  void tick(std::chrono::steady_clock::time_point now);
  [[nodiscard]] std::chrono::nanoseconds tick_interval() const;
  [[nodiscard]] HubCounters counters() const;

 private:
  KvStateMachine& machine_;
  std::shared_ptr<Registry> registry_;
};

}  // namespace kvstore::watch
