#include "bench/kv_streams.hpp"

#include <algorithm>
#include <cstring>
#include <stdexcept>

#include "bench/kv_values.hpp"
#include "proto/rpc.pb.h"

namespace raftkit::bench {

namespace {

using std::chrono::steady_clock;

// The last one that is put.
const std::string kLastKey = "key-last";

/// The beginning of a value: when it was put.
std::string stamp(RandomValues& values, std::size_t value_bytes) {
  const auto now = steady_clock::now();
  std::string value = values.next(std::max(value_bytes, sizeof now));
  std::memcpy(value.data(), &now, sizeof now);
  return value;
}
steady_clock::time_point stamped(const std::string& value) {
  steady_clock::time_point then;
  if (value.size() < sizeof then)
    throw std::runtime_error("a value that was not put by this program");
  std::memcpy(&then, value.data(), sizeof then);
  return then;
}

LoadResult finished(LoadResult result, steady_clock::time_point begin) {
  result.seconds = std::chrono::duration<double>(steady_clock::now() - begin).count();
  std::sort(result.microseconds.begin(), result.microseconds.end());
  return result;
}

/// Gets a lease, and renews it as soon as the renewal before is answered.
class Renewer final : public Call {
 public:
  Renewer(Connection& connection, LoadResult& result, std::function<bool()> is_over)
      : connection_(connection), result_(result), is_over_(std::move(is_over)) {
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(600);
    connection_.begin(*this, "/etcdserverpb.Lease/LeaseGrant", framed(request));
  }

  void received(std::string_view message) override {
    if (!is_granted_) {
      renewal_.set_id(parsed<etcdserverpb::LeaseGrantResponse>(message).id());
      return;
    }
    result_.succeeded(begin_);
    if (!is_over_()) connection_.send(*this, next());
  }
  void ended(const std::string& failure) override {
    if (!failure.empty()) return result_.failed(failure);
    is_granted_ = true;
    connection_.begin(*this, "/etcdserverpb.Lease/LeaseKeepAlive", next(), false);
  }

 private:
  std::string next() {
    begin_ = steady_clock::now();
    return framed(renewal_);
  }

  Connection& connection_;
  LoadResult& result_;
  std::function<bool()> is_over_;
  bool is_granted_ = false;
  etcdserverpb::LeaseKeepAliveRequest renewal_;
  steady_clock::time_point begin_;
};

/// Hears of all keys, up to the last one.
class Watcher final : public Call {
 public:
  Watcher(Connection& connection, LoadResult& result, std::function<void(bool)> on_progress)
      : connection_(connection), result_(result), on_progress_(std::move(on_progress)) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(key_name(0));
    request.mutable_create_request()->set_range_end("key.");  // behind all that begins with "key-"
    connection_.begin(*this, "/etcdserverpb.Watch/Watch", framed(request), false);
  }

  void received(std::string_view message) override {
    const auto response = parsed<etcdserverpb::WatchResponse>(message);
    if (response.created()) on_progress_(false);
    for (const auto& event : response.events()) {
      result_.succeeded(stamped(event.kv().value()));
      if (event.kv().key() == kLastKey) on_progress_(true);
    }
  }
  void ended(const std::string& failure) override { result_.failed("a watcher: " + failure); }

 private:
  Connection& connection_;
  LoadResult& result_;
  std::function<void(bool)> on_progress_;  // true: it has heard everything
};

/// Puts one key after the other.
class Writer final : public Call {
 public:
  /// `next` gives keys; "" when there are no more.
  Writer(Connection& connection,
         std::size_t value_bytes,
         LoadResult& result,
         std::function<std::string()> next)
      : connection_(connection),
        value_bytes_(value_bytes),
        result_(result),
        next_(std::move(next)) {}

  void put() {
    etcdserverpb::PutRequest request;
    request.set_key(next_());
    if (request.key().empty()) return;
    request.set_value(stamp(values_, value_bytes_));
    connection_.begin(*this, "/etcdserverpb.KV/Put", framed(request));
  }
  void received(std::string_view /*message*/) override {}
  void ended(const std::string& failure) override {
    if (!failure.empty()) result_.failed(failure);
    put();
  }

 private:
  Connection& connection_;
  std::size_t value_bytes_;
  RandomValues values_;
  LoadResult& result_;
  std::function<std::string()> next_;
};

/// Clients that put, and watchers of everything that they put.
class Audience {
 public:
  explicit Audience(const LoadOptions& options) : options_(options), connections_(options) {
    for (std::size_t i = 0; i < options.clients; ++i) {
      writers_.push_back(std::make_unique<Writer>(
          connections_.of(i), options.value_bytes, result_, [this] { return next_key(); }));
    }
    for (std::size_t i = 0; i < options.watchers; ++i) {
      watchers_.push_back(std::make_unique<Watcher>(
          connections_.of(i), result_, [this](bool is_over) { count(is_over); }));
    }
  }

  LoadResult run() {
    connections_.run();
    return finished(std::move(result_), begin_);
  }

 private:
  /// The writers begin when all watchers are there.
  void count(bool is_over) {
    if (++(is_over ? over_ : ready_) < options_.watchers) return;
    if (is_over) return connections_.stop();
    begin_ = steady_clock::now();
    for (const auto& writer : writers_)
      writer->put();
    for (std::size_t i = 0; i < options_.clients; ++i)
      connections_.of(i).flush();
  }

  std::string next_key() {
    const bool has_more = options_.requests > 0 ? written_ < options_.requests
                                                : steady_clock::now() < begin_ + options_.duration;
    if (has_more) return key_name(written_++ % options_.keys);
    return ++finished_ == options_.clients ? kLastKey : "";
  }

  const LoadOptions& options_;
  LoadResult result_;
  Connections connections_;
  std::vector<std::unique_ptr<Watcher>> watchers_;
  std::vector<std::unique_ptr<Writer>> writers_;
  std::size_t ready_ = 0, over_ = 0, finished_ = 0;
  std::uint64_t written_ = 0;
  steady_clock::time_point begin_;
};

}  // namespace

LoadResult renew_leases(const LoadOptions& options) {
  Connections connections(options);
  LoadResult result;
  const auto begin = steady_clock::now();
  std::size_t over = 0;
  const auto is_over = [&] {
    if (steady_clock::now() < begin + options.duration) return false;
    if (++over == options.clients) connections.stop();
    return true;
  };
  std::vector<std::unique_ptr<Renewer>> renewers;
  for (std::size_t i = 0; i < options.clients; ++i)
    renewers.push_back(std::make_unique<Renewer>(connections.of(i), result, is_over));
  connections.run();
  return finished(std::move(result), begin);
}

LoadResult watch_puts(const LoadOptions& options) {
  return Audience(options).run();
}

}  // namespace raftkit::bench
