// Load on a server that speaks etcd's v3 API.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/asio/io_context.hpp>

#include "bench/http2_client.hpp"
#include "bench/kv_login.hpp"

namespace raftkit::bench {

enum class Operation : std::uint8_t {
  put,
  get,
  range,
  transact,    ///< puts a key if it is there or not, and reads it
  grant,       ///< a lease for ten minutes
  keep_alive,  ///< renews one lease for each client, on a stream of its own
  watch,       ///< clients put while others watch all keys: each event counts
  registry,    ///< see kv_registry.hpp
};

struct LoadOptions {
  std::vector<std::string> endpoints;  ///< clients are spread over them
  Operation operation = Operation::put;
  bool serializable = false;    ///< get, range
  std::size_t clients = 1;      ///< each has one request at a time
  std::size_t connections = 0;  ///< 0: one for each client, but at most 16
  std::size_t value_bytes = 256;
  std::uint64_t first_key = 0;
  std::uint64_t keys = 10'000;               ///< put, get: chosen at random among them
  bool sequential = false;                   ///< put: every key once, in order
  std::uint64_t range_keys = 100;            ///< range: so many in a row
  std::size_t watchers = 100;                ///< watch: beside the clients that put
  std::chrono::milliseconds duration{5000};  ///< unless sequential
  std::uint64_t seed = 1;
  /// If not 0, the clients send this many requests, and `duration` is only a timeout.
  std::uint64_t requests = 0;
  /// put: if not 0, each revision that is a multiple of this number causes a compaction up to the
  /// previous multiple.
  std::int64_t compact_every = 0;
  /// If set, the load logs in once, and all its clients use the token.
  std::optional<Credentials> user;
  /// A load whose preparation must not be measured calls these around the part that counts.
  std::function<void()> on_begin = [] {};
  std::function<void()> on_end = [] {};
};

struct LoadResult {
  std::uint64_t operations = 0;
  std::uint64_t failures = 0;
  std::string first_failure;
  double seconds = 0;
  std::vector<std::uint32_t> microseconds;  ///< of each success, sorted; watch: from put to event

  /// `share` in [0, 1]. Needs a success.
  [[nodiscard]] std::uint32_t quantile(double share) const;
  void succeeded(std::chrono::steady_clock::time_point begin);
  void failed(const std::string& why);
};

/// What the clients share, spread over the endpoints, and the thread that runs it.
class Connections {
 public:
  explicit Connections(const LoadOptions& options);

  /// The connection of client `i`.
  [[nodiscard]] Connection& of(std::size_t i) { return *all_[i % all_.size()]; }
  /// Sends what was begun, and runs until stop(). Throws if that takes far longer than the load
  /// should.
  void run();
  void stop() { io_.stop(); }
  [[nodiscard]] boost::asio::io_context& io() { return io_; }

 private:
  void log_in(const Credentials& user);

  const std::chrono::milliseconds longest_;
  boost::asio::io_context io_{1};
  std::vector<std::unique_ptr<Connection>> all_;
};

/// Runs the load on the calling thread. Of operations with one answer; others: kv_streams.hpp.
[[nodiscard]] LoadResult run_load(const LoadOptions& options);

/// Ten bytes and more: "key-" and six digits at least.
[[nodiscard]] std::string key_name(std::uint64_t number);

}  // namespace raftkit::bench
