#include "bench/kv_registry.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <functional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/steady_timer.hpp>

#include "bench/kv_values.hpp"
#include "proto/rpc.pb.h"

namespace raftkit::bench {

namespace {

constexpr std::size_t kPerConnection = 10;
constexpr std::size_t kSecondsPerReplacement = 20;
constexpr std::int64_t kLeaseSeconds = 60;

/// Any failure ends the benchmark, because the load would no longer be the stated one.
class StrictCall final : public Call {
 public:
  void received(std::string_view message) override {
    if (on_message) on_message(message);
  }
  void ended(const std::string& failure) override {
    if (!failure.empty() || !on_end) throw std::runtime_error("a call has ended: " + failure);
    std::exchange(on_end, {})();
  }

  std::function<void(std::string_view)> on_message;
  std::function<void()> on_end;
};

/// What all registrants share.
struct Registry {
  const LoadOptions& options;
  Connections connections{options};
  RandomValues values = {};
  LoadResult result = {};
  std::vector<std::chrono::steady_clock::time_point> replaced_at{
      options.connections};                                    ///< by service
  std::size_t unready = options.connections * kPerConnection;  ///< watchers
  std::function<void()> on_ready = {};
};

/// A client that registers the instances of one service, and watches the next ten services.
class Registrant {
 public:
  Registrant(Registry& registry, std::size_t service)
      : registry_(registry),
        service_(service),
        connection_(registry.connections.of(service)),
        timer_(registry.connections.io()) {
    add_from(0);
  }

  void run_from(std::chrono::steady_clock::time_point time) {
    timer_.expires_at(time);
    timer_.async_wait([this, time](boost::system::error_code cancelled) {
      if (cancelled) return;
      seconds_ == 0
          ? connection_.begin(renewals_, "/etcdserverpb.Lease/LeaseKeepAlive", renewal(), false)
          : connection_.send(renewals_, renewal());
      if ((service_ + ++seconds_) % kSecondsPerReplacement == 0 && !change_.on_end)
        replace(seconds_ / kSecondsPerReplacement % kPerConnection);
      connection_.flush();
      run_from(time + std::chrono::seconds(1));
    });
  }

 private:
  void change(std::string_view path,
              const google::protobuf::MessageLite& request,
              std::function<void()> then) {
    change_.on_end = std::move(then);
    connection_.begin(change_, path, framed(request));
  }

  void add(std::size_t instance, const std::function<void()>& then) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_ttl(kLeaseSeconds);
    change_.on_message = [this, instance](std::string_view message) {
      leases_.at(instance) = parsed<etcdserverpb::LeaseGrantResponse>(message).id();
    };
    change("/etcdserverpb.Lease/LeaseGrant", grant, [this, instance, then] {
      change_.on_message = {};
      etcdserverpb::PutRequest put;
      put.set_lease(leases_.at(instance));
      put.set_key(key_name(service_) + "/" + std::to_string(put.lease()));
      put.set_value(registry_.values.next(registry_.options.value_bytes));
      change("/etcdserverpb.KV/Put", put, then);
    });
  }

  void add_from(std::size_t instance) {
    if (instance < kPerConnection)
      return add(instance, [this, instance] { add_from(instance + 1); });

    watch();
  }

  void replace(std::size_t instance) {
    registry_.replaced_at[service_] = std::chrono::steady_clock::now();
    etcdserverpb::LeaseRevokeRequest revoke;
    revoke.set_id(leases_.at(instance));
    change("/etcdserverpb.Lease/LeaseRevoke", revoke, [this, instance] { add(instance, [] {}); });
  }

  [[nodiscard]] std::string renewal() const {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(leases_.at(seconds_ % kPerConnection));
    return framed(request);
  }

  [[nodiscard]] std::size_t watched_by(std::size_t watcher) const {
    return (service_ + 1 + watcher) % registry_.replaced_at.size();
  }

  void watch() {
    std::string requests;
    for (std::size_t watcher = 0; watcher < kPerConnection; ++watcher) {
      etcdserverpb::WatchRequest request;
      request.mutable_create_request()->set_key(key_name(watched_by(watcher)));
      request.mutable_create_request()->set_range_end(key_name(watched_by(watcher) + 1));
      request.mutable_create_request()->set_prev_kv(true);
      requests += framed(request);
    }
    watches_.on_message = [this](std::string_view message) {
      hear(parsed<etcdserverpb::WatchResponse>(message));
    };
    connection_.begin(watches_, "/etcdserverpb.Watch/Watch", std::move(requests), false);
  }

  void hear(const etcdserverpb::WatchResponse& response) {
    if (response.canceled())
      throw std::runtime_error("a watcher has ended: " + response.cancel_reason());
    if (response.created() && --registry_.unready == 0) registry_.on_ready();
    const auto begin =
        registry_.replaced_at[watched_by(static_cast<std::size_t>(response.watch_id()))];
    if (begin == std::chrono::steady_clock::time_point()) return;  // a first registration
    for (int event = 0; event < response.events_size(); ++event)
      registry_.result.succeeded(begin);
  }

  Registry& registry_;
  std::size_t service_;
  Connection& connection_;
  boost::asio::steady_timer timer_;
  std::array<std::int64_t, kPerConnection> leases_ = {};
  std::size_t seconds_ = 0;
  StrictCall change_;
  StrictCall renewals_;
  StrictCall watches_;
};

}  // namespace

LoadResult serve_registry(const LoadOptions& options) {
  LoadOptions sized = options;
  sized.connections = std::max<std::size_t>(options.watchers / kPerConnection, 1);
  Registry registry{sized};
  std::deque<Registrant> registrants;
  while (registrants.size() < sized.connections)
    registrants.emplace_back(registry, registrants.size());

  boost::asio::steady_timer end(registry.connections.io());
  registry.on_ready = [&] {
    options.on_begin();
    const auto spacing =
        std::chrono::nanoseconds(std::chrono::seconds(1)) / std::ssize(registrants);
    auto time = std::chrono::steady_clock::now();
    for (Registrant& each : registrants)
      each.run_from(time += spacing);
    end.expires_after(options.duration);
    end.async_wait([&](boost::system::error_code) { registry.connections.stop(); });
  };
  registry.connections.run();
  options.on_end();
  registry.result.seconds = std::chrono::duration<double>(options.duration).count();
  std::ranges::sort(registry.result.microseconds);
  return std::move(registry.result);
}

}  // namespace raftkit::bench
